import {
  checkTimestamp,
  definitionKeyOf,
  isJobRowKey,
  isOrderedKey,
  type Row,
  type ListRequest,
  type RequestOf,
  type ShardLead,
  type AnswerTo,
} from '@synod/messages';
import { linkedKey } from '@synod/records';
import { isTooLarge, prefixEnd, type Work } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import { type RangeRead, readPage } from '../../leader/reads/reads';
import type { RequestHost } from '../../leader/shard-host';
import { type NodeRequest, PAGE, type ShardRequest } from '../declaration';
import { checkPage } from './checks';

/** Maximum number of records that come along with one page of an index. */
const LINKED_MAX = 128;

export const list: NodeRequest<'list'> = {
  callers: ['store-user', 'txn-coordinator', 'storage-shard'],
  cost: PAGE,
  forUser(request, permit) {
    const prefix = request.withLinked && definitionKeyOf(request.start);
    if (prefix !== undefined) permit.checkScan(prefix, prefixEnd(prefix) as Buffer);
    return request;
  },
  runAtNode(node, request, work) {
    const host = node.hostOf(request.shard);
    host.checkHasSpan();
    host.load.record(request);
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
export async function listAtNode(
  hosts: ReadonlyMap<ShardId, RequestHost>,
  request: RequestOf<'list'>,
  work: Work,
): Promise<AnswerTo<'list'>> {
  const { shard, otherShards, start, readTs, limit, reverse, keysOnly } = request;
  const end = request.end.length === 0 ? undefined : request.end;
  const reads = new Map<ShardId, RangeRead>();
  const leads: ShardLead[] | undefined = request.attested && [];
  for (const [at, each] of [shard, ...otherShards].entries()) {
    const host = hosts.get(each);
    if (host !== undefined && (each === shard || host.serves))
      reads.set(each, host.reads.range(start, end, readTs, leads, request.epochs?.[at]));
  }
  const { entries, resume, behind } = await readPage(
    reads,
    { start, end, reverse },
    work,
    ([first, ...others], slice) =>
      first.pageWith(others, { start, end, timestamp: readTs, limit, reverse, keysOnly, slice }),
  );
  for (const each of otherShards) if (reads.has(each)) recordLoad(hosts.get(each) as RequestHost, request, entries);
  const showsAll = isJobRowKey(start) || (isOrderedKey(start) && isOrderedKey(request.end));
  const rows = showsAll ? entries : entries.filter(({ key }) => !isJobRowKey(key));
  const linked = request.withLinked && (await readLinked(hosts.get(shard), request, rows, work, leads));
  const skippedShards = otherShards.filter((each) => !reads.has(each));
  return { kind: 'listed', rows, linked, resume, behind, skippedShards, leads };
}

/** Counts a list as load of one of its `otherShards`. Most ordered ones are empty, so they count only if the page begins or ends in them. */
function recordLoad({ load, stateMachine }: RequestHost, request: RequestOf<'list'>, page: readonly Row[]): void {
  const holds = (row: Row | undefined): boolean => row !== undefined && stateMachine.ownership.holds(row.key);
  if (!isOrderedKey(request.start) || holds(page[0]) || holds(page.at(-1))) load.record(request);
}

/** Reads the rows for `ListRequest.withLinked`, as the client's next request would. That saves a page of an index a round trip. */
async function readLinked(
  host: RequestHost | undefined,
  { shard, start, readTs, attested }: ListRequest,
  entries: readonly Row[],
  work: Work,
  leads: ShardLead[] | undefined,
): Promise<Row[] | undefined> {
  const prefix = definitionKeyOf(start);
  if (host === undefined || prefix === undefined) return undefined;
  const keys = [prefix, ...entries.slice(0, LINKED_MAX).map((entry) => linkedKey(prefix, entry))].filter(
    (key): key is Buffer => key !== undefined && host.parts.owns(key) && host.stateMachine.ownership.holds(key),
  );
  try {
    const { values, lead } = await host.reads.read({ kind: 'read', shard, keys, readTs, attested }, work);
    if (lead !== undefined) leads?.push({ shard, ...lead });
    return values
      .map(({ value, version, deadline }, at) => value && { key: keys[at] as Buffer, value, version, deadline })
      .filter((row) => row !== undefined);
  } catch (error) {
    if (isTooLarge(error)) return undefined;
    throw error;
  }
}

export const scan: ShardRequest<'scan'> = {
  callers: ['store-user', 'txn-coordinator', 'storage-shard'],
  cost: PAGE,
  validate(request) {
    checkPage(request);
    checkTimestamp(request.readTs, 'readTs');
  },
  run: (host, request, work) => host.reads.scan(request, work),
};

export const survey: ShardRequest<'survey'> = {
  callers: ['store-user'],
  // A survey keeps up to 10,000 keys in memory.
  cost: { lane: 'long', bytes: 1 << 20 },
  validate: checkPage,
  run: (host, request, work) => host.reads.survey(request, work),
};
