import { type Guard, guardedService } from '@synod/access';
import {
  ALL_KEYS,
  type Change,
  checkedKeysOf,
  checkMutations,
  checkWatchedKeys,
  cursorAfter,
  keyOfCursor,
  type KeyPrefix,
  mutationFromWire,
  Namespace,
  rangeAfter,
  rowToWire,
  SCAN_ROWS_MAX,
  type storageV1,
  writesOf,
} from '@synod/messages';
import type { GroupStatus } from '@synod/groups';
import {
  type DirectClient,
  isSuccessor,
  type Mutated,
  rangeOf,
  type RangeOptions,
  readTimestamp,
  type RecentReader,
  type Routing,
  scanShards,
  type ShardRouter,
  type TimestampClient,
} from '@synod/routing';
import type { CallContext, ServiceHandlers } from '@synod/rpc';
import { type Call, callWithin, originOfCall, SynodError, systemClock } from '@synod/runtime';
import { coversAllKeys, deleteKeys, type StoreWatches } from '@synod/store-client';
import type { ShardId } from '@synod/two-phase-commit';
import { authorizeWrites } from '../requests/dispatch';
import { authorizeWatch } from '../requests/kinds/changes';

/** The parts of a storage node that `storageService` uses. */
interface ServedNode {
  readonly nodeId: string;
  readonly routing: Routing;
  readonly router: ShardRouter;
  readonly direct: DirectClient;
  readonly recent: RecentReader;
  readonly timestamps: TimestampClient;
  readonly clientWatches: StoreWatches;
  statuses(): readonly { readonly shard: ShardId; readonly status: GroupStatus }[];
}

const SCAN_ROWS_DEFAULT = 1_000;
/** Upper limit on a unary call's timeout. It overrides longer client deadlines. */
const TIMEOUT_US_MAX = 10_000_000;

/**
 * Returns the storage node's unary gRPC handlers, for simple clients such as grpcurl. Any node accepts any key. Other clients use the
 * streaming API.
 */
export function storageService(
  node: ServedNode,
  guard: Guard,
  clock = systemClock,
): ServiceHandlers<'synod.storage.v1.Storage'> {
  const callFor = (context: CallContext, signal?: AbortSignal): Call =>
    callWithin(clock, Math.min(context.remainingMs * 1_000, TIMEOUT_US_MAX), signal, originOfCall(context));
  return guardedService(guard, 'synod.storage.v1.Storage', {
    Get: async ({ key: given, maxAgeMs }, context, permit) => {
      const own = Namespace.ofCall(context).keys;
      const key = own.add(given);
      permit.checkKey('read', key);
      own.checkAdded(key, 'key');
      const call = callFor(context);
      const { value, version, deadline } = await (maxAgeMs === 0
        ? node.direct.get(key, call)
        : node.recent.get(key, maxAgeMs, call));
      return { ...(value && { value }), ...timesToWire(version, deadline) };
    },
    Mutate: async (request, context, permit) => {
      const own = Namespace.ofCall(context).keys;
      const mutations = request.mutations.map((mutation, index) => mutationFromWire(withPrefix(own, mutation), index));
      for (const key of checkedKeysOf(mutations)) permit.checkKey('read', key);
      authorizeWrites(writesOf(mutations), permit);
      checkMutations(mutations);
      for (const key of checkedKeysOf(mutations)) own.checkAdded(key, 'a key');
      for (const { key } of writesOf(mutations)) own.checkAdded(key, 'a key');
      if (mutations.some(isSuccessor)) throw invalid('conditional.follows is set, but these mutations have no order');
      const call = callFor(context, context.signal);
      const running = mutations.map((mutation) => node.direct.mutate(mutation, call));
      return { results: (await Promise.allSettled(running)).map(mutationResult) };
    },
    Scan: async (request, context, permit) => {
      const { limit, reverse, keysOnly, readTs: asked } = request;
      const bounds = boundsOf(request);
      const order = { ...rangeOf(bounds), reverse, scope: bounds.prefix === undefined ? ALL_KEYS : undefined };
      const own = Namespace.ofCall(context).keys;
      const whole = own.range(order);
      permit.checkScan(whole.start, whole.end);
      own.checkRange(order, 'the range');
      if (request.cursor !== '' && request.after.length > 0) throw invalid('a scan takes a cursor or after, not both');
      const after = request.cursor === '' ? request.after : keyOfCursor(order, request.cursor, 'cursor');
      // The page never leaves the range, wherever `after` lies.
      const range = rangeOf({ ...bounds, reverse, ...(after.length > 0 && { after }) });
      const rowsMax = rowsMaxOf(limit);
      await node.routing.ready();
      const snapshot = (): Promise<bigint> =>
        readTimestamp(node.timestamps, asked === '0' ? undefined : BigInt(asked), 'read_ts');
      const options = {
        limit: rowsMax,
        readTs: snapshot,
        reverse,
        keysOnly,
        hidden: own.hidden,
        call: callFor(context),
      };
      const { rows, more, readTs } = await scanShards(node.router, own.range(range), options);
      const last = more ? rows.at(-1) : undefined;
      return {
        rows: rows.map((row) =>
          rowToWire({ ...row, key: own.remove(row.key), ...(keysOnly && { value: Buffer.alloc(0) }) }),
        ),
        more,
        readTs: readTs.toString(),
        cursor: last === undefined ? '' : cursorAfter(order, own.remove(last.key)),
      };
    },
    DeleteRange: async (request, context, permit) => {
      const order = { ...rangeOf(boundsOf(request)), reverse: false };
      const own = Namespace.ofCall(context).keys;
      const whole = own.range(order);
      permit.checkScan(whole.start, whole.end);
      own.checkRange(order, 'the range');
      if (coversAllKeys(order) && !request.all) throw invalid('the range covers all keys; set all to delete them');
      const range =
        request.cursor === '' ? order : rangeAfter(order, keyOfCursor(order, request.cursor, 'cursor'), order);
      const limit = rowsMaxOf(request.limit);
      const call = callFor(context, context.signal);
      await node.routing.ready();
      const readTs = (): Promise<bigint> => node.timestamps.nextFor(call);
      const { rows, more } = await scanShards(node.router, own.range(range), {
        limit,
        readTs,
        keysOnly: true,
        hidden: own.hidden,
        call,
      });
      for (const { key } of rows) permit.checkKey('write', key);
      await deleteKeys(node.direct, rows, call);
      const last = more ? rows.at(-1) : undefined;
      return { deleted: rows.length, cursor: last === undefined ? '' : cursorAfter(order, own.remove(last.key)) };
    },
    // The node watches the shards as any client does.
    Watch: async function* ({ prefix, key, cursor, afterTs, snapshot, keysOnly }, context, permit) {
      if (key !== undefined && prefix.length > 0) throw invalid('a watch takes a prefix or a key, not both');
      if (cursor !== '' && afterTs !== '0') throw invalid('a watch takes a cursor or after_ts, not both');
      const own = Namespace.ofCall(context).keys;
      const keys = { key: own.add(key ?? prefix), isPrefix: key === undefined };
      authorizeWatch(keys, permit);
      if (key === undefined) own.checkPrefix(prefix, 'prefix');
      else own.checkAdded(keys.key, 'key');
      checkWatchedKeys(keys);
      const after = cursor || BigInt(afterTs) || undefined;
      const { batches } = node.clientWatches.open(keys, {
        after,
        snapshot,
        keysOnly,
        hidden: own.hidden,
        progress: true,
        signal: context.signal,
      });
      for await (const { changes, cursor: next, ts, partial } of batches) {
        const shown = changes
          .filter((change) => !own.hides(change.key))
          .map((change) => changeToWire({ ...change, key: own.remove(change.key) }));
        yield { changes: shown, cursor: next, completeTs: ts.toString(), partial };
      }
      throw new SynodError('unavailable', 'the node is stopping; resume from the last cursor at another node');
    },
    Status: () => ({
      nodeId: node.nodeId,
      replicas: node.statuses().map(({ shard, status }) => replicaStatus(shard, status)),
    }),
  });
}

/** Gives all keys of a mutation the prefix of a namespace. */
function withPrefix(own: KeyPrefix, mutation: storageV1.Mutation__Output): storageV1.Mutation__Output {
  const stored = <Item extends { readonly key: Buffer }>(item: Item): Item => ({ ...item, key: own.add(item.key) });
  const { conditional } = mutation;
  if (!conditional) return stored(mutation);
  const [checks, writes] = [conditional.checks.map(stored), conditional.writes.map(stored)];
  return { ...stored(mutation), conditional: { ...conditional, checks, writes } };
}

function boundsOf({ prefix, start, end }: Record<'prefix' | 'start' | 'end', Buffer>): RangeOptions {
  return { ...(prefix.length > 0 && { prefix }), ...(start.length + end.length > 0 && { start, end }) };
}

function rowsMaxOf(limit: number): number {
  if (limit > SCAN_ROWS_MAX) throw invalid(`limit is ${limit}: at most ${SCAN_ROWS_MAX}`);
  return limit === 0 ? SCAN_ROWS_DEFAULT : limit;
}

function mutationResult(settled: PromiseSettledResult<Mutated>): storageV1.MutationResult {
  if (settled.status === 'fulfilled') {
    const { outcome, ts, number, deadline } = settled.value;
    if (outcome === 'spread')
      return {
        written: false,
        error: { kind: 'wrong-shard', message: 'the keys lie on several shards; use a transaction' },
      };
    return outcome === 'written'
      ? { written: true, ...timesToWire(ts, deadline), number }
      : { written: false, ...(number > 0 && { number }) };
  }
  const error: unknown = settled.reason;
  if (!(error instanceof SynodError)) throw error;
  const { reason = '', namespace = '' } = error.details;
  return {
    written: false,
    error: { kind: error.kind, message: error.message, ...(namespace && { reason, namespace }) },
  };
}

function replicaStatus(shard: ShardId, status: GroupStatus): storageV1.ReplicaStatus {
  return {
    shard,
    replicaId: status.replicaId,
    role: status.role,
    leaderNodeId: status.leader ?? '',
    ballotRound: status.promised.round,
    chosenThrough: status.chosenThrough,
    appliedThrough: status.appliedThrough,
    memberNodeIds: status.members.map(({ nodeId }) => nodeId),
  };
}

function changeToWire({ key, value, version, deadline }: Change): storageV1.Change {
  return { key, ...(value === undefined ? { deleted: true } : { value }), ...timesToWire(version, deadline) };
}

function timesToWire(version: bigint, deadline: bigint | undefined): { version: string; deadline?: string } {
  return { version: version.toString(), ...(deadline !== undefined && { deadline: deadline.toString() }) };
}

function invalid(message: string): SynodError {
  return new SynodError('invalid-argument', message);
}
