import { type Clock, type Log, type Probes, SynodError } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import type { Gate } from '../gate/gate';
import type { TimestampSource } from '../ports';
import type { WritePipeline } from '../pipeline/write-pipeline';
import { keyText } from '../../state/rows/key-text';
import type { ShardStateMachine } from '../../state/shard-state-machine';
import { NEVER } from '../../state/rows/deadline-index';
import { spanOf } from '../../state/rows/timestamps';

/** Finds expired keys on a shard's leader, and proposes their deletion. Does no I/O until a key is due to expire. */
export class KeyExpiry {
  private running = false;
  /** Recent timestamp of the oracle, and the local time at which this node saw the timestamp. */
  private seen: { readonly ts: Timestamp; readonly atUs: number } | undefined;

  constructor(
    private readonly state: ShardStateMachine,
    private readonly pipeline: WritePipeline,
    private readonly gate: Gate,
    private readonly timestamps: TimestampSource,
    private readonly ports: { readonly clock: Clock; readonly log: Log; readonly probes: Probes },
  ) {}

  /** Deletes all keys whose deadline has passed. After a failure, the next sweep tries again. */
  async sweep(): Promise<void> {
    if (this.running || !this.mayBeDue()) return;
    this.running = true;
    try {
      const { keys, store } = this.state.rows;
      await keys.deadlines.findEarliest(store);
      if (this.mayBeDue()) await this.deleteDue(await this.timestamps.next(1));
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
    for await (const keys of this.state.rows.keys.deadlines.due(this.state.rows.store, now)) {
      const locked = await this.propose(keys);
      if (locked.length === 0) continue;
      // Without a place in the lock queue, overlapping readers could keep a key alive for ever.
      this.ports.probes.sometimes('expiry-met-lock');
      await this.gate.afterLocks(locked.map(keyText), () => this.propose(locked));
    }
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
