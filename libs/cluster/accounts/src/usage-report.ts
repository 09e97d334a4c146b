import {
  type MessageShape,
  type MethodDefinition,
  serviceDefinition,
  type storageV1,
  type SubjectKind,
} from '@synod/messages';
import type { Quota, StoreState } from '@synod/metadata';
import { SynodError } from '@synod/runtime';
import { ACCOUNTS_SERVICE } from './report';
import { mergedLines, type UsageLine } from './usage';

/** Number of shards that a node measures for one request. */
export const USAGE_SHARDS_MAX = 4;
/** Time that a caller should give a node for one request. */
export const USAGE_DEADLINE_MS = 60_000;

/** Index that no query has used since `UsageReport.observedMs`. */
export interface UnusedIndex {
  readonly namespace: string;
  readonly collection: string;
  readonly index: string;
  readonly bytes: number;
}

/** Sizes of all data in the store. */
export interface UsageReport {
  readonly lines: readonly UsageLine[];
  /** Fullest first. */
  readonly quotas: readonly Quota[];
  /** Largest first; null if that is not known, because a node has not answered or has seen too many indexes. */
  readonly unusedIndexes: readonly UnusedIndex[] | null;
  /** Time for which all nodes have observed the use of indexes. */
  readonly observedMs: number;
  /** Whether the caller sees only the data that they may read. */
  readonly ownOnly: boolean;
  /** Shards whose data is left out. */
  readonly missing: readonly { readonly shard: number; readonly reason: string }[];
}

type StorageNode = StoreState['running'][number];

/** Way to call one node, such as the SDK's `NodeClient`. */
interface Nodes {
  call<Request extends MessageShape & { input: object }, Response extends MessageShape>(
    node: StorageNode,
    method: MethodDefinition<Request, Response>,
    request: Request['input'],
  ): Promise<Response['output']>;
}

/**
 * Asks one replica of each shard for its sizes, and every storage node for the indexes that it has used.
 * @param namespace the only namespace to measure; by default all
 * @throws {SynodError} `unavailable` if no shard is measured, because an empty table would say that the store is empty; `unauthenticated`
 * or `permission-denied` if a node refuses the caller
 */
export async function readUsage(client: Nodes, state: StoreState, namespace = ''): Promise<UsageReport> {
  const { answers, missing } = await measureShards(client, state, namespace);
  if (answers.length === 0)
    throw new SynodError('unavailable', `no shard was measured: ${missing[0]?.reason ?? 'the store has none yet'}`);
  const [uses, quotas] = await Promise.all([readIndexUses(client, state), readQuotas(client, state)]);
  const lines = mergedLines(answers.flatMap((answer) => answer.lines.map(lineFromWire)));
  return {
    lines,
    quotas,
    unusedIndexes:
      uses &&
      unusedAmong(
        answers.flatMap(({ indexes }) => indexes),
        uses,
        lines,
      ),
    observedMs: uses === null ? 0 : Math.min(...uses.map(({ observedMs }) => observedMs)),
    ownOnly: answers.some(({ ownOnly }) => ownOnly),
    missing,
  };
}

/**
 * Returns the quotas that the caller may see, fullest first.
 * @throws {SynodError} the error of the last node, if none answers
 */
export async function readQuotas(client: Nodes, { settings, running }: StoreState): Promise<Quota[]> {
  if (settings.hasQuotas !== true) return [];
  let reason = 'no storage node runs';
  for (const node of running) {
    try {
      const { quotas } = await client.call(node, serviceDefinition(ACCOUNTS_SERVICE).GetQuotas, {});
      return quotas.map((quota) => ({ ...quota })).sort(fullestFirst);
    } catch (error) {
      reason = reasonOf(error);
    }
  }
  throw new SynodError('unavailable', `the quotas could not be read: ${reason}`);
}

export function fullestFirst(a: Quota, b: Quota): number {
  return b.usedBytes / b.limitBytes - a.usedBytes / a.limitBytes;
}

export function lineToWire({ rows, bytes, ...labels }: UsageLine): storageV1.UsageLine {
  return { ...Object.fromEntries(Object.entries(labels).filter(([, value]) => value !== null)), rows, bytes };
}

function lineFromWire(wire: storageV1.UsageLine__Output): UsageLine {
  const { namespace = null, kind = null, name = null, index = null, rows, bytes } = wire;
  return { namespace, kind: kind as SubjectKind | null, name, index, rows, bytes };
}

/** Asks the leader of each shard, and then its other voters. A node gets one request at a time, and none after it has failed. */
async function measureShards(
  client: Nodes,
  { shards, running }: StoreState,
  namespace: string,
): Promise<{ answers: storageV1.GetUsageResponse__Output[]; missing: UsageReport['missing'] }> {
  const { GetUsage } = serviceDefinition(ACCOUNTS_SERVICE);
  const answers: storageV1.GetUsageResponse__Output[] = [];
  const failed = new Set<StorageNode>();
  const open = new Map(
    shards.map(({ report: { shard, leader, members } }) => {
      const voters = new Set([leader, ...members.filter(({ learner }) => !learner).map(({ nodeId }) => nodeId)]);
      const nodes = [...voters].flatMap((id) => running.find(({ nodeId }) => nodeId === id) ?? []);
      return [shard, { nodes, reason: 'none of its nodes runs' }];
    }),
  );
  const ask = async (node: StorageNode, wanted: number[]): Promise<void> => {
    let reason = `${node.nodeId} has no replica of it`;
    while (wanted.length > 0 && !failed.has(node)) {
      const some = wanted.splice(0, USAGE_SHARDS_MAX);
      try {
        answers.push(await client.call(node, GetUsage, { shards: some, namespace }));
        for (const shard of answers.at(-1)?.shards ?? []) open.delete(shard);
      } catch (error) {
        reason = reasonOf(error);
        failed.add(node);
      }
      for (const shard of [...some, ...wanted]) Object.assign(open.get(shard) ?? {}, { reason });
    }
  };
  while ([...open.values()].some(({ nodes }) => nodes.length > 0)) {
    const turns = [...open].map(([shard, { nodes }]) => ({ shard, node: nodes.shift() }));
    const shardsOf = (node: StorageNode): number[] => turns.flatMap((turn) => (turn.node === node ? turn.shard : []));
    await Promise.all(running.map((node) => ask(node, shardsOf(node))));
  }
  return { answers, missing: [...open].map(([shard, { reason }]) => ({ shard, reason })) };
}

/** Returns null unless every node tells all that it has seen. An index that is wrongly called unused might be dropped. */
async function readIndexUses(
  client: Nodes,
  { nodes, running }: StoreState,
): Promise<storageV1.GetUsedIndexesResponse__Output[] | null> {
  const { GetUsedIndexes } = serviceDefinition(ACCOUNTS_SERVICE);
  const isDown = ({ nodeId, state }: StoreState['nodes'][number]): boolean =>
    state !== 'removed' && !running.some((node) => node.nodeId === nodeId);
  if (nodes.some(isDown)) return null;
  try {
    const uses = await Promise.all(running.map((node) => client.call(node, GetUsedIndexes, {})));
    return uses.some(({ incomplete }) => incomplete) ? null : uses;
  } catch (error) {
    reasonOf(error);
    return null;
  }
}

function unusedAmong(
  declared: readonly storageV1.DeclaredIndex__Output[],
  uses: readonly storageV1.GetUsedIndexesResponse__Output[],
  lines: readonly UsageLine[],
): UnusedIndex[] {
  const keyOf = (...labels: unknown[]): string => JSON.stringify(labels);
  const idOf = ({ namespace, collection, id, name }: storageV1.UsedIndex__Output): string =>
    keyOf(namespace, collection, id, name);
  const used = new Set(uses.flatMap(({ indexes }) => indexes.map(idOf)));
  const sizes = new Map(lines.map(({ namespace, name, index, bytes }) => [keyOf(namespace, name, index), bytes]));
  return [...new Map(declared.map((index) => [idOf(index), index])).values()]
    .filter((index) => !used.has(idOf(index)) && !used.has(idOf({ ...index, name: '' })))
    .map(({ namespace, collection, name: index }) => ({
      namespace,
      collection,
      index,
      bytes: Math.round(sizes.get(keyOf(namespace, collection, index)) ?? 0),
    }))
    .sort((a, b) => b.bytes - a.bytes);
}

/** Returns why a node has not answered. @throws a refusal of the caller, which every node would repeat, and any bug */
function reasonOf(error: unknown): string {
  if (!(error instanceof SynodError) || error.kind === 'unauthenticated' || error.kind === 'permission-denied')
    throw error;
  return error.message;
}
