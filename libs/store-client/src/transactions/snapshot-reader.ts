import {
  type AnswerTo,
  BATCH_OPERATIONS_MAX,
  collectionOf,
  type RequestOf,
  type Row,
  type ScanRange,
} from '@synod/messages';
import {
  type ScanLimits,
  scanShards,
  type ShardRequestOptions,
  type ShardRouter,
  type VersionedValue,
} from '@synod/routing';
import { isTooLarge, prefixEnd, UNLIMITED } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';

interface StepAt extends Pick<RequestOf<'query'>, 'step' | 'hidesOverdue'> {
  /** Snapshot: a timestamp, a function that takes one after the wait in the client's queue, or the choice of the leader. */
  readonly at: Timestamp | (() => Promise<Timestamp>) | 'newest';
  /** With `newest`: a timestamp that the oracle has issued. It lets the leader choose for a collection that has split. */
  readonly floorTs?: Timestamp;
}

/** Reads keys from all shards at one timestamp. The result includes every transaction that committed at or below this timestamp. */
export class SnapshotReader {
  constructor(private readonly router: ShardRouter) {}

  /**
   * Reads several keys.
   * @param admit called with the answer of each shard; if it throws, the answer is dropped, and the read fails
   * @returns the values in the order of `keys`
   * @throws {SynodError} `unavailable`, `overloaded`
   */
  async read(
    keys: readonly Buffer[],
    readTs: Timestamp,
    options: ShardRequestOptions,
    admit?: (values: readonly VersionedValue[]) => void,
  ): Promise<VersionedValue[]> {
    const { router } = this;
    await router.ready(options);
    const { values } = await router.divider.byKeys(keys, options, (shard, own) => {
      const asked = router.send({ kind: 'read', shard, keys: own, readTs }, options);
      if (admit === undefined) return asked;
      return asked.then((answer) => {
        admit(answer.values);
        return answer;
      });
    });
    return values;
  }

  /** Reports whether one leader can probably choose the snapshot for a query of the collection with a prefix. */
  hasOneLeader(prefix: Buffer): boolean {
    const { routing } = this.router;
    if (routing.cluster === undefined) return false;
    return (
      !routing.map.hasSplits || routing.map.shardsOf({ start: prefix, end: prefixEnd(prefix) as Buffer }).length === 1
    );
  }

  /** Reports whether a node may lack the newest forms of a query's step. */
  isUpgrading(): boolean {
    const { routing } = this.router;
    return routing.cluster === undefined || !routing.store.supports('ranked-queries');
  }

  /** Reports whether two keys probably lie on the same shard. */
  isOneShard(a: Buffer, b: Buffer): boolean {
    const { routing } = this.router;
    return routing.cluster !== undefined && routing.shardOf(a) === routing.shardOf(b);
  }

  /** Has the node that holds `key` run a step of a query. */
  async query(
    key: Buffer,
    { step, hidesOverdue, at, floorTs = 0n }: StepAt,
    options: ShardRequestOptions,
  ): Promise<AnswerTo<'query'>> {
    const { router } = this;
    const collection = collectionOf(key) ?? '';
    await router.ready(options);
    return router.pages.run(options.call ?? UNLIMITED, async () => {
      const newest = at === 'newest' || undefined;
      const readTs = at === 'newest' ? floorTs : typeof at === 'bigint' ? at : await at();
      // The node follows splits itself, so an outdated map costs only time.
      const shard = router.routing.shardOf(key);
      return router.send(
        { kind: 'query', shard, collection, readTs, newest, step, hidesOverdue, attested: undefined },
        options,
      );
    });
  }

  /** Reads the first `limit` rows of a range, or fewer if the rows are large. */
  async scan(
    range: ScanRange,
    limit: number,
    readTs: Timestamp,
    options: Omit<ScanLimits, 'limit' | 'readTs'>,
  ): Promise<{ rows: Row[]; more: boolean }> {
    await this.router.ready(options);
    return scanShards(this.router, range, { ...options, limit, readTs });
  }
}

/** Reads keys together. A shard refuses a read whose answer is too large, so such a read is repeated in halves. */
export async function readInParts<T>(
  keys: readonly Buffer[],
  read: (keys: readonly Buffer[]) => Promise<T[]>,
): Promise<T[]> {
  if (keys.length === 0) return [];
  try {
    if (keys.length <= BATCH_OPERATIONS_MAX) return await read(keys);
  } catch (error) {
    if (!isTooLarge(error) || keys.length < 2) throw error;
  }
  const half = keys.length >> 1;
  return [...(await readInParts(keys.slice(0, half), read)), ...(await readInParts(keys.slice(half), read))];
}
