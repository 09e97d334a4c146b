import { type Change, overlapOf, type ScanRange, type ShardDrop } from '@synod/messages';
import { type Probes, SynodError } from '@synod/runtime';
import { visitWrites } from '@synod/table-engine';
import type { Key, Lock, ShardId, Timestamp } from '@synod/two-phase-commit';
import type { Gate } from '../gate/gate';
import { type RangeRead, keysIn } from './reads';
import { keyBytes, keyText } from '../../state/rows/key-text';
import type { ShardStateMachine } from '../../state/shard-state-machine';
import { byTimestamp, bytesOfEntry, type ChangeId, ChangeLog } from './change-log';

/** Range of keys. An undefined `end` sets no upper limit. */
export interface Bounds {
  readonly start: Buffer;
  readonly end: Buffer | undefined;
}

/** Interface from a replica to the watches of its node. */
export interface WatchHooks {
  written(shard: ShardId, key: Uint8Array, ts: Timestamp, leads: boolean): void;
  dropped(range: ScanRange, ts: Timestamp, leads: boolean): void;
  /** Called when the replica's rows have changed without `written`. */
  replaced(shard: ShardId, highestTs: Timestamp): void;
  /** Called when the replica has become the leader. */
  elected(): void;
  /** Reports whether a watch waits for one of the keys. */
  awaitsAny(keys: readonly Key[]): boolean;
}

/** Part of one replica in watches. */
export class ShardChanges {
  constructor(
    readonly shard: ShardId,
    private readonly state: ShardStateMachine,
    private readonly gate: Gate,
    private readonly probes: Probes,
  ) {}

  get highestTs(): Timestamp {
    return this.state.highestTs;
  }

  /**
   * Returns the resolved timestamp, at most `throughTs`: this replica has applied all changes of the range up to it. Invariant
   * `resolved-ts-is-final`: no change at or below the result is applied later.
   * Source: the resolved timestamp of CockroachDB's rangefeeds.
   * @param throughTs timestamp that the oracle has issued. Every commit up to it has its latch or its intents by now.
   * @throws {SynodError} `not-leader`, `overloaded`
   */
  async resolvedTs(read: RangeRead, bounds: Bounds, throughTs: Timestamp): Promise<Timestamp> {
    // The shard rejects every write at or below its highest timestamp.
    if (this.highestTs < throughTs) await read.catchUp();
    const undecided = this.intentsIn(bounds, throughTs);
    if (undecided.length === 0) return throughTs;
    this.probes.sometimes('watch-met-intent');
    await Promise.all(undecided.map((lock) => this.gate.waits.wait(lock)));
    const held = undecided.filter((lock) => this.state.locks.prepared(lock.txn)?.lock.attempt === lock.attempt);
    return below(held, throughTs);
  }

  /** Reports whether this shard reports a change. Its logs also name keys that have moved since, and its copy of a definition. */
  owns({ key }: ChangeId): boolean {
    const { ownership } = this.state;
    return ownership.row === undefined || ownership.owns(keyBytes(key));
  }

  /** Returns the drops in `(afterTs, throughTs]`, cut to a range. They need no log: the shard keeps each until the safe point passes it. */
  drops(range: ScanRange, afterTs: Timestamp, throughTs: Timestamp): ShardDrop[] {
    return this.state.rows.keys.versions.drops.all.flatMap((drop) => {
      const overlap = afterTs < drop.ts && drop.ts <= throughTs ? overlapOf(drop, range) : undefined;
      return overlap === undefined ? [] : { ...overlap, upTo: drop.upTo, version: drop.ts, shard: this.shard };
    });
  }

  /** Returns the change that a log names. */
  change({ key: text, ts }: ChangeId, keysOnly: boolean): Change {
    const key = keyBytes(text);
    const { keys, store } = this.state.rows;
    const found = keys.versions.writtenAt(store, key, ts, keysOnly);
    if (found === undefined)
      throw new SynodError('unavailable', `shard ${this.shard} has replaced its rows; try again`);
    return { key, value: found.value, version: ts, deadline: found.deadline };
  }

  /**
   * Reads the oldest changes after `afterTs` from the history. Visits every key of the range. The end of the log depends on no request, so
   * a client with a wrong timestamp cannot spoil the log for others.
   * @param bytesMax size of the log; it is larger only if its first commit is
   */
  async history(bounds: Bounds, afterTs: Timestamp, bytesMax: number): Promise<ChangeLog> {
    let throughTs = below(this.intentsIn(bounds, this.highestTs), this.highestTs);
    if (throughTs <= afterTs) return new ChangeLog(afterTs, [], afterTs);
    this.probes.sometimes('watch-read-history');
    let [ids, bytes, limit] = [[] as ChangeId[], 0, 2 * bytesMax];
    const keepOldest = (): void => {
      bytes = 0;
      ids = ids.sort(byTimestamp).filter((id) => {
        if (id.ts > throughTs) return false;
        bytes += bytesOfEntry(id);
        if (bytes >= bytesMax) throughTs = id.ts;
        return true;
      });
      limit = 2 * Math.max(bytes, bytesMax);
    };
    const { keys, store } = this.state.rows;
    await visitWrites(keys.versions, store, { ...bounds, afterTs, throughTs }, (key, ts) => {
      if (ts > throughTs) return;
      const id = { key: keyText(key), ts };
      ids.push(id);
      bytes += bytesOfEntry(id);
      if (bytes > limit) keepOldest();
    });
    keepOldest();
    return new ChangeLog(afterTs, ids, throughTs);
  }

  /** Returns the locks of the transactions that write into the range, and may commit at or below `ts`. */
  private intentsIn({ start, end }: Bounds, ts: Timestamp): Lock[] {
    const { locks } = this.state;
    if (locks.isEmpty) return [];
    return [...locks.all()]
      .filter(({ lock }) => lock.prepTs <= ts)
      .filter(({ exclusive }) => keysIn(exclusive, start, end).length > 0)
      .map(({ lock }) => lock);
  }
}

/** Returns the highest timestamp up to `ts` at which none of the transactions can commit. */
function below(locks: readonly Lock[], ts: Timestamp): Timestamp {
  return locks.reduce((lowest, { prepTs }) => (prepTs <= lowest ? prepTs - 1n : lowest), ts);
}
