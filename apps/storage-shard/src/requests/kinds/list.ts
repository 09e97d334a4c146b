import { checkTimestamp, isJobRowKey, type ListRequest, type StorageResponse } from '@synod/messages';
import type { Work } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import { type RangeRead, readPage } from '../../leader/reads/reads';
import type { ShardHost } from '../../leader/shard-host';
import { type NodeRequest, PAGE, type ShardRequest } from '../declaration';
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
 * rows of the page. Each shard takes the same steps as for a scan.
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
  const { entries, resume } = await readPage(reads, { start, end, reverse }, work, ([first, ...others]) =>
    first.pageWith(others, { start, end, timestamp: readTs, limit, reverse, keysOnly }),
  );
  const rows = isJobRowKey(start) ? entries : entries.filter(({ key }) => !isJobRowKey(key));
  return { kind: 'listed', rows, resume, skippedShards: otherShards.filter((each) => !reads.has(each)) };
}

export const scan: ShardRequest<'scan'> = {
  callers: ['store-user', 'storage-shard'],
  keys: { scans: (range) => [range] },
  cost: PAGE,
  validate(request) {
    checkPage(request);
    checkTimestamp(request.readTs, 'readTs');
  },
  run: (host, request, work) => host.reads.scan(request, work).finally(() => host.reads.checkNotRetired()),
};

export const survey: ShardRequest<'survey'> = {
  callers: ['store-user'],
  keys: { scans: (range) => [range] },
  // A survey keeps up to 10,000 keys in memory.
  cost: { lane: 'long', bytes: 1 << 20 },
  validate: checkPage,
  run: (host, request, work) => host.reads.survey(request, work),
};
