import { type Probes, SynodError, type Timers, type Traced, type Tracer } from '@synod/runtime';
import type { Key, Timestamp } from '@synod/two-phase-commit';
import type { ShardCommand } from '../state/commands';
import type { ShardResult } from '../state/shard-state-machine';
import type { Leadership, Term } from './leadership';
import type { TimestampSource } from './ports';
import type { WriteFlow } from './write-flow';

/** Pending write. The sequencer assigns its timestamps before proposing it to the log. */
export interface UnstampedWrite {
  /** Keys that the write may change. */
  readonly keys: readonly Key[];
  readonly timestampCount: number;
  /** Total size of the keys and values. */
  readonly bytes: number;
  /**
   * Builds the command for the log.
   * @param firstTs first of the timestamps reserved for the command
   */
  stamp(firstTs: Timestamp): ShardCommand;
}

/** In-memory lock that blocks reads of a batch's keys until the batch finishes. */
export interface Latch {
  readonly keys: ReadonlySet<Key>;
  /**
   * Promise that resolves when the write batch has been applied, the batch has failed, or this replica has lost leadership (invariant
   * `latch-until-applied`).
   */
  readonly released: Promise<void>;
}

interface Queued extends Traced {
  readonly write: UnstampedWrite;
  readonly resolve: (result: ShardResult) => void;
  readonly reject: (error: unknown) => void;
}

/** Size limits of a batch. A batch is full when it reaches either limit. */
const BATCH_BYTES_MAX = 1 << 20;
const BATCH_TIMESTAMPS_MAX = 4_096;
/** Maximum number of timestamp requests per write. The write fails if the oracle keeps returning timestamps that are too low. */
const STAMPS_MAX = 3;

/**
 * Assigns timestamps to a shard's writes and proposes them, one batch at a time. Each batch needs one oracle request and one log entry. New
 * writes wait for the next batch, so log order equals timestamp order.
 */
export class Sequencer {
  private readonly queue: Queued[] = [];
  private busy = false;
  private held: (Latch & { readonly release: () => void }) | undefined;

  constructor(
    private readonly leadership: Leadership,
    private readonly timestamps: TimestampSource,
    private readonly flow: WriteFlow,
    private readonly ports: { readonly timers: Timers; readonly probes: Probes; readonly tracer?: Tracer | undefined },
  ) {}

  /**
   * Latch held by the in-flight write batch, if any. It blocks reads of the batch's keys. Queued writes need no latch, because they have
   * not requested timestamps yet.
   */
  get latch(): Latch | undefined {
    return this.held;
  }

  /**
   * Assigns timestamps to a write and proposes it. Returns the result once the write is applied.
   * @throws {SynodError} `outcome-unknown` if the write may take effect. Any other kind means that the write had no effect.
   */
  async submit(write: UnstampedWrite): Promise<ShardResult> {
    for (let stamps = 1; ; stamps++) {
      const result = await new Promise<ShardResult>((resolve, reject) => {
        this.queue.push({ write, resolve, reject, span: this.ports.tracer?.active() });
        this.runSoon();
      });
      if (result.kind !== 'stale-timestamp') return result;
      this.ports.probes.sometimes('write-stamped-again');
      if (stamps === STAMPS_MAX) throw oracleBehind(result.highestTs);
    }
  }

  /** Wakes the reads blocked by the in-flight batch. */
  releaseLatch(): void {
    this.held?.release();
    this.held = undefined;
  }

  private runSoon(): void {
    if (this.busy || this.queue.length === 0) return;
    this.busy = true;
    this.ports.timers.after(0, () => {
      const batch = this.takeBatch();
      const bytes = batch.reduce((sum, { write }) => sum + write.bytes, 0);
      // The batch waits before it latches its keys, so reads do not wait with it.
      this.flow.schedule(bytes, () => this.ports.tracer?.shared(batch, () => this.run(batch)) ?? this.run(batch));
    });
  }

  private takeBatch(): Queued[] {
    let [bytes, timestamps] = [0, 0];
    const last = this.queue.findIndex(({ write }) => {
      bytes += write.bytes;
      timestamps += write.timestampCount;
      return bytes >= BATCH_BYTES_MAX || timestamps >= BATCH_TIMESTAMPS_MAX;
    });
    return this.queue.splice(0, last < 0 ? this.queue.length : last + 1);
  }

  private async run(batch: readonly Queued[]): Promise<void> {
    try {
      const term = this.leadership.current();
      // Invariant `prep-ts-after-locks`: latch first. A read that finds no latch then has a lower timestamp than the batch.
      this.acquireLatch(batch);
      let ts = await this.timestamps.next(batch.reduce((sum, { write }) => sum + write.timestampCount, 0));
      const proposals: Promise<void>[] = [];
      for (const queued of batch) {
        const traced = this.ports.tracer?.within(queued.span, this.propose.bind(this, queued, ts, term));
        proposals.push(traced ?? this.propose(queued, ts, term));
        ts += BigInt(queued.write.timestampCount);
      }
      await Promise.all(proposals);
    } catch (error) {
      for (const { reject } of batch) reject(error);
    }
    this.releaseLatch();
    this.busy = false;
    this.runSoon();
  }

  private acquireLatch(batch: readonly Queued[]): void {
    const keys = new Set<Key>();
    for (const { write } of batch) for (const key of write.keys) keys.add(key);
    let release!: () => void;
    const released = new Promise<void>((resolve) => (release = resolve));
    this.held = { keys, released, release };
  }

  private async propose({ write, resolve, reject }: Queued, ts: Timestamp, term: Term): Promise<void> {
    try {
      // Invariant `proposed-in-its-term`: if another replica has led meanwhile, it may have served reads above this timestamp.
      this.leadership.assertStill(term);
      resolve(await this.leadership.propose(write.stamp(ts)));
    } catch (error) {
      reject(error);
    }
  }
}

export function oracleBehind(highestTs: Timestamp): SynodError {
  return new SynodError(
    'unavailable',
    `the oracle issues timestamps below ${highestTs}, which a shard has already used; ` +
      'if this lasts, check the clocks of the consensus members and whether their data comes from a backup',
  );
}
