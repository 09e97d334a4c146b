import { VALUE_BYTES_MAX } from '@synod/messages';
import { type Clock, type Log, type Probes, SynodError } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import type { Gate } from '../gate/gate';
import type { TimestampSource } from '../ports';
import type { WritePipeline } from '../pipeline/write-pipeline';
import { keyText } from '../../state/rows/key-text';
import type { ShardStateMachine } from '../../state/shard-state-machine';
import { NEVER } from '../../state/rows/deadline-index';
import { spanOf } from '../../state/rows/timestamps';

/** Number of keys at which an `expire` command is full. */
const COMMAND_KEYS = 1_024;

/** Finds expired keys on a shard's leader, and proposes their deletion. Does no I/O until a key is due to expire. */
export class KeyExpiry {
  private running = false;
  /** Recent timestamp of the oracle, and the local time at which this node saw the timestamp. */
  private seen: { readonly ts: Timestamp; readonly atUs: number } | undefined;

  constructor(
    private readonly state: ShardStateMachine,
    private readonly pipeline: WritePipeline,
    private readonly gate: Gate,
    private readonly node: {
      readonly timestamps: TimestampSource;
      readonly expireSpread: (keys: readonly Buffer[]) => Promise<void>;
    },
    private readonly ports: { readonly clock: Clock; readonly log: Log; readonly probes: Probes },
  ) {}

  /** Deletes all keys whose deadline has passed. After a failure, the next sweep tries again. */
  async sweep(): Promise<void> {
    if (this.running || !this.mayBeDue()) return;
    this.running = true;
    try {
      const { keys, store } = this.state.rows;
      await keys.deadlines.findEarliest(store);
      if (this.mayBeDue()) await this.deleteDue(await this.node.timestamps.next(1));
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      this.ports.log.debug('expired keys stay until the next sweep', { reason: error.message });
    } finally {
      this.running = false;
    }
  }

  /**
   * Estimates from the local clock whether any key has expired, without asking the timestamp oracle. The estimate alone never causes a
   * deletion.
   * @param withinUs time from now within which an expiry counts too
   */
  mayBeDue(withinUs = 0): boolean {
    const { highestTs } = this.state;
    const { earliest } = this.state.rows.keys.deadlines;
    if (earliest === NEVER) return false;
    if (this.seen === undefined) return true;
    const nowUs = this.ports.clock.monotonicUs();
    const estimate = this.seen.ts + spanOf(Math.floor((nowUs - this.seen.atUs) / 1_000));
    const ahead = spanOf(Math.floor(withinUs / 1_000));
    if (highestTs <= estimate) return earliest <= estimate + ahead;
    this.seen = { ts: highestTs, atUs: nowUs };
    return earliest <= highestTs + ahead;
  }

  private async deleteDue(now: Timestamp): Promise<void> {
    this.seen = { ts: now, atUs: this.ports.clock.monotonicUs() };
    for await (const due of this.state.rows.keys.deadlines.due(this.state.rows.store, now)) {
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
