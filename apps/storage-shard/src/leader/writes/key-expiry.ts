// A key ends only by a logged deletion, so that snapshots and watches agree. A request that meets a due key does not wait for the sweep
// (invariant `writes-miss-expired-keys`):
//
//   write that depends on a key of `kv`  the deletion is logged directly before the write     `submitAfterDeletion`
//   conditional write of a record        answered as locked; its repeat awaits the deletion   mutations.ts
//   transaction that has read the key    conflict; the deletion starts                        prepares.ts
//   get                                  awaits the deletion, and reads again                 reads.ts
//   read at a timestamp                  shows the key, because the deletion comes later
import { VALUE_BYTES_MAX } from '@synod/messages';
import { callWithin, type Clock, type Log, type Probes, SynodError, type Timers, waitFor } from '@synod/runtime';
import type { Key, Timestamp } from '@synod/two-phase-commit';
import type { Gate } from '../gate/gate';
import type { TimestampSource } from '../ports';
import type { UnstampedWrite, WritePipeline } from '../pipeline/write-pipeline';
import { keyText } from '../../state/rows/key-text';
import type { ShardResult, ShardStateMachine } from '../../state/shard-state-machine';
import { DueKeys } from './due-keys';

/** Number of keys at which an `expire` command is full. */
const COMMAND_KEYS = 1_024;

/** Finds expired keys on a shard's leader, and proposes their deletion. Does no I/O until a key is due to expire. */
export class KeyExpiry {
  readonly due: DueKeys;
  private running = false;
  /** Latest search for the earliest deadline. */
  private search: Promise<void> | undefined;
  /** Deletions that requests have started, by key. */
  private readonly deletions = new Map<Key, Promise<void>>();

  constructor(
    private readonly state: ShardStateMachine,
    private readonly pipeline: WritePipeline,
    private readonly gate: Gate,
    private readonly node: {
      readonly timestamps: TimestampSource;
      readonly expireSpread: (keys: readonly Buffer[]) => Promise<void>;
    },
    private readonly ports: {
      readonly clock: Clock;
      readonly timers: Timers;
      readonly log: Log;
      readonly probes: Probes;
    },
  ) {
    this.due = new DueKeys(state, ports.clock);
  }

  /** Deletes all keys whose deadline has passed. After a failure, the next sweep tries again. */
  async sweep(): Promise<void> {
    if (this.running || !this.due.mayExist()) return;
    this.running = true;
    try {
      const { keys, store } = this.state.rows;
      await (this.search = keys.deadlines.findEarliest(store, this.state));
      if (!this.due.mayExist()) return;
      const now = await this.readTime();
      const { rows } = this.state;
      for await (const due of rows.keys.deadlines.due(rows.store, now)) await this.delete(due);
    } catch (error) {
      this.leaveToSweep(error);
    } finally {
      this.running = false;
    }
  }

  /** Starts a sweep, and waits only until it knows the earliest deadline. A new leader knows just a lower bound. Never rejects. */
  async learnEarliest(): Promise<void> {
    void this.sweep();
    await this.search?.catch(() => undefined);
  }

  /**
   * Submits a write, and logs the deletion of the keys that are due by then directly before it. Both share one round of Paxos.
   * @param expiring keys with a deadline on which the write depends. They must have no dependents.
   */
  submitAfterDeletion(expiring: readonly Buffer[], write: UnstampedWrite): Promise<ShardResult> {
    if (expiring.length === 0) return this.pipeline.submit(write);
    return this.pipeline.submit({
      keys: [...write.keys, ...expiring.map(keyText)],
      timestampCount: 1 + write.timestampCount,
      bytes: write.bytes,
      stampBefore: (ts) => {
        const keys = expiring.filter((key) => this.due.has(key, ts) || this.due.hasExpiringIntent(key));
        return keys.length === 0 ? undefined : { kind: 'expire', keys, ts };
      },
      stamp: (ts) => write.stamp(ts + 1n),
    });
  }

  /** Starts to delete those of the keys that the oracle finds due, ahead of the sweep. */
  startDeletion(keys: readonly Buffer[]): void {
    const fresh = new Map(keys.map((key) => [keyText(key), key]));
    for (const name of fresh.keys()) if (this.deletions.has(name)) fresh.delete(name);
    if (fresh.size === 0) return;
    const deletion = this.readTime()
      .then((now) => this.delete([...fresh.values()].filter((key) => this.due.has(key, now))))
      .finally(() => fresh.forEach((_, name) => this.deletions.delete(name)));
    for (const name of fresh.keys()) this.deletions.set(name, deletion);
    deletion.catch((error: unknown) => this.leaveToSweep(error));
  }

  /**
   * Acts as `startDeletion`, and waits for the end. A key that stays locked is not deleted.
   * @returns false if the deletion has failed, or takes longer than `waitUs`
   */
  async awaitDeletion(keys: readonly Buffer[], waitUs: number): Promise<boolean> {
    const { clock, timers } = this.ports;
    this.startDeletion(keys);
    const deleted = Promise.all(keys.flatMap((key) => this.deletions.get(keyText(key)) ?? []));
    try {
      await waitFor({ clock, timers }, callWithin(clock, waitUs), deleted, 'the deletion of expired keys');
      return true;
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      return false;
    }
  }

  /** Asks the oracle for the time, and corrects the estimate. */
  async readTime(): Promise<Timestamp> {
    const now = await this.node.timestamps.next(1);
    this.due.setTime(now);
    return now;
  }

  private leaveToSweep(error: unknown): void {
    if (!(error instanceof SynodError)) throw error;
    this.ports.log.debug('expired keys stay until the next sweep', { reason: error.message });
  }

  private async delete(due: Buffer[]): Promise<void> {
    const { local, spread } = this.sortOut(due);
    for (const keys of this.withDependents(local)) {
      for (const locked of this.withDependents(await this.propose(keys))) {
        // Without a place in the lock queue, overlapping readers could keep a key alive for ever.
        this.ports.probes.sometimes('expiry-met-lock');
        await this.gate.afterLocks(locked.map(keyText), () => this.propose(locked));
      }
    }
    // The entries of these keys leave the index of deadlines at the next sweep.
    for (const keys of spread) {
      await this.node.expireSpread(keys);
      this.ports.probes.sometimes('expiry-across-shards');
    }
  }

  /** Separates the keys that have dependents on other shards, in groups that fit into a transaction. Leaves out keys that have moved. */
  private sortOut(due: Buffer[]): { local: Buffer[]; spread: Buffer[][] } {
    const { ownership, rows } = this.state;
    if (ownership.row === undefined) return { local: due, spread: [] };
    const [local, spread]: [Buffer[], Buffer[][]] = [[], []];
    let share = Infinity;
    for (const key of due.filter((each) => ownership.owns(each))) {
      const dependents = rows.dependents(key);
      if (dependents.every((each) => ownership.owns(each))) {
        local.push(key);
        continue;
      }
      const own = (1 + dependents.length) / COMMAND_KEYS + (rows.newest(key)?.value?.length ?? 0) / VALUE_BYTES_MAX;
      if (share + own > 1) {
        spread.push([]);
        share = 0;
      }
      share += own;
      spread.at(-1)?.push(key);
    }
    return { local, spread };
  }

  /** Yields the keys of one command after another. A key and its dependents are in the same command. */
  private *withDependents(due: readonly Buffer[]): Generator<Buffer[]> {
    let keys: Buffer[] = [];
    for (const key of due) {
      if (keys.push(key, ...this.state.rows.dependents(key)) < COMMAND_KEYS) continue;
      yield keys;
      keys = [];
    }
    if (keys.length > 0) yield keys;
  }

  /** Proposes to delete expired keys. Returns the keys that were not deleted because they are locked. */
  private async propose(keys: readonly Buffer[]): Promise<readonly Buffer[]> {
    const result = await this.pipeline.submit({
      keys: keys.map(keyText),
      timestampCount: 1,
      bytes: keys.reduce((sum, key) => sum + key.length, 0),
      stamp: (ts) => ({ kind: 'expire', keys, ts }),
    });
    if (result.kind !== 'keys-expired') throw new Error(`an expire was answered as ${result.kind}`);
    return result.locked;
  }
}
