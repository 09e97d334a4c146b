import { checkTimestamp, isJobRowKey, type ListRequest, type StorageResponse } from '@synod/messages';
import { successor, SynodError, type Work } from '@synod/runtime';
import type { ScanPage } from '@synod/store';
import type { ShardId } from '@synod/two-phase-commit';
import type { RangeRead } from '../../leader/reads/reads';
import type { ShardHost } from '../../leader/shard-host';
import { type NodeRequest, PAGE } from '../declaration';
import { checkPage } from './checks';

export const list: NodeRequest<'list'> = {
  callers: ['store-user', 'storage-shard'],
  keys: { scans: (range) => [range] },
  cost: PAGE,
  runAtNode(node, request, work) {
    node.hostOf(request.shard);
    checkPage(request);
    checkTimestamp(request.readTs, 'readTs');
    return listAtNode(node.replicas.hosts, request, work);
  },
};

/**
 * Reads one page of a range from all the requested shards that this node leads. The shards share a store, so one merge reads just the
 * rows of the page. Each shard takes the same steps as for a scan (invariant `reads-see-stamped-writes`).
 * @throws {SynodError} `not-leader` if this node does not lead `request.shard`; the other errors of a scan
 */
async function listAtNode(
  hosts: ReadonlyMap<ShardId, ShardHost>,
  request: ListRequest,
  work: Work,
): Promise<StorageResponse> {
  const { shard, otherShards, start, readTs, limit, reverse, keysOnly } = request;
  const end = request.end.length === 0 ? undefined : request.end;
  const reads = new Map<ShardId, RangeRead>();
  for (const each of [shard, ...otherShards]) {
    const host = hosts.get(each);
    if (host !== undefined && (each === shard || host.leads)) reads.set(each, host.reads.range(start, end, readTs));
  }
  /** Runs a step at every shard. A shard other than the first is left out if it has lost its leader. */
  const atEach = (step: (read: RangeRead) => Promise<unknown>): Promise<unknown> =>
    Promise.all(
      [...reads].map(([each, read]) =>
        step(read).catch((error: unknown) => {
          if (each === shard || !(error instanceof SynodError) || error.kind !== 'not-leader') throw error;
          reads.delete(each);
        }),
      ),
    );
  await atEach((read) => read.catchUp());
  for (;;) {
    await work.slice();
    for (const [each, read] of reads) if (each !== shard && !read.isLed()) reads.delete(each);
    const readers = [...reads.values()];
    const [first, ...others] = readers.map((read) => read.begin());
    if (first === undefined) throw new Error(`shard ${shard} has no host`);
    const page: ScanPage = await first
      .pageWith(others, { start, end, timestamp: readTs, limit, reverse, keysOnly })
      .catch((error: unknown) => {
        // A disputed row may be unreadable.
        for (const read of readers) read.finish(start, end);
        throw error;
      });
    const { entries, resume } = page;
    const [from, to] = resume === undefined ? [start, end] : reverse ? [successor(resume), end] : [start, resume];
    if (readers.filter((read) => !read.finish(from, to)).length > 0) {
      await atEach((read) => read.awaitIntents());
      continue;
    }
    const rows = isJobRowKey(start) ? entries : entries.filter(({ key }) => !isJobRowKey(key));
    return { kind: 'listed', rows, resume, skippedShards: otherShards.filter((each) => !reads.has(each)) };
  }
}
