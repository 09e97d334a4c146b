import type { MapCall } from '../api/job';
import { PROGRESS_MS } from '../attempt/progress';
import { PairSpool } from '../output/pair-spool';
import { Call } from './call';
import type { Encoded } from '../values/encoding';
import { type MapRun, settleMap } from './map';
import { Pacer } from './pacer';
import { LazyRecord } from './record';
import { STRAY_WAIT_MS } from '../attempt/stray-work';
import { Records, type RecordSpan } from './subjects';

/**
 * Maximum number of running or buffered calls, as a multiple of the concurrency. A higher number lets work continue past a slow call, but
 * repeats more calls after a crash.
 */
const WINDOW_PER_CONCURRENCY = 16;
/** Memory limit for the records and pairs of running or buffered calls. At the limit, no further call starts. */
const WINDOW_BYTES_MAX = 64 * 1024 * 1024;

/**
 * Runs an asynchronous `map` with limited concurrency and rate. Calls end in any order, but their results are applied in input order. The
 * output therefore does not depend on timing, and a checkpoint needs only one input position.
 */
export class AsyncMap {
  /** Started calls whose results are not yet applied, in input order. */
  private readonly window: WaitingCall[] = [];
  private windowBytes = 0;
  private running = 0;
  /** True once a call has caused the attempt to fail. No further calls start. */
  private failing = false;
  private wake: (() => void) | undefined;
  private readonly concurrency: number;
  private readonly pacer: Pacer;

  constructor(
    private readonly map: (record: MapCall) => unknown,
    private readonly context: MapRun,
  ) {
    const { settings, placeFile } = context.stage.attempt;
    this.concurrency = placeFile === undefined ? settings.concurrency : 1;
    this.pacer = new Pacer(settings.rate ?? Infinity, performance.now());
  }

  async run(): Promise<void> {
    try {
      await this.mapAll();
    } finally {
      if (this.running > 0) await this.context.stage.attempt.progress.during(this.drain());
      for (const call of this.window) call.pairs.clear();
    }
  }

  /** Waits briefly for the running calls of a failed attempt. Needed for `runLocal`, which cannot stop the calls by killing an executor. */
  private async drain(): Promise<void> {
    let timer: NodeJS.Timeout | undefined;
    await new Promise<void>((resolve) => {
      timer = setTimeout(resolve, STRAY_WAIT_MS);
      this.wake = () => {
        if (this.running === 0) resolve();
      };
    });
    clearTimeout(timer);
  }

  private async mapAll(): Promise<void> {
    const { input, stage } = this.context;
    const untilStartMs = (): number => (this.hasRoom() ? this.pacer.acquire(performance.now()) : Infinity);
    for await (const blocks of input) {
      for (const block of blocks) {
        // Calls outlive the reader's buffer.
        const records = new Records({ ...block, bytes: Buffer.from(block.bytes) });
        for (let span; (span = records.next()) !== undefined;) {
          if (!stage.admits(span)) continue;
          // Each promise costs a call of the hook in `StrayWork`, so the usual record needs no `await` here or in `settleUntil`.
          if (this.window[0]?.open === false || untilStartMs() !== 0) await this.settleUntil(untilStartMs);
          this.start(span);
        }
      }
    }
    await this.settleUntil(() => (this.window.length === 0 ? 0 : Infinity));
  }

  private hasRoom(): boolean {
    if (this.failing || this.running === this.concurrency) return false;
    return this.window.length < WINDOW_PER_CONCURRENCY * this.concurrency && this.windowBytes < WINDOW_BYTES_MAX;
  }

  private start(span: RecordSpan): void {
    const call = new WaitingCall(span, this.context.stage);
    this.context.stage.enter(call);
    this.window.push(call);
    this.windowBytes += span.end - span.start;
    this.running++;
    void this.perform(call);
  }

  private async perform(call: WaitingCall): Promise<void> {
    const { settings } = this.context.stage.attempt;
    try {
      this.context.stage.noteReturned(call, await this.begin(new LazyRecord(call.subject, call, settings)));
    } catch (error) {
      call.thrown = { error };
      if (settings.skippedMax === 0 || call.attempt.lookups.fault !== undefined) this.failing = true;
    }
    call.open = false;
    this.running--;
    this.windowBytes += call.pairs.bytes;
    this.wake?.();
  }

  /** Runs `map` up to its first `await`. */
  private begin(record: MapCall): unknown {
    const { strayWork } = this.context.stage.attempt;
    strayWork.enter();
    try {
      return this.map(record);
    } finally {
      strayWork.leave();
    }
  }

  /**
   * Applies the results of finished calls in input order, and keeps doing so until `delayMs` returns 0.
   * @param delayMs returns the remaining time to wait; Infinity means waiting until another call finishes
   */
  private async settleUntil(delayMs: () => number): Promise<void> {
    for (;;) {
      while (this.window[0]?.open === false) {
        const saving = this.settle(this.window.shift() as WaitingCall);
        if (saving !== undefined) await saving;
      }
      const ms = delayMs();
      if (ms === 0) return;
      let timer: NodeJS.Timeout | undefined;
      const { running } = this;
      await new Promise<void>((resolve) => {
        this.wake = resolve;
        if (ms < Infinity) timer = setTimeout(resolve, Math.min(ms, PROGRESS_MS));
      });
      clearTimeout(timer);
      // The attempt is not stuck if a call has ended, or if only the rate limit delays the next call.
      if (this.running < running || running === 0) this.context.stage.attempt.progress.report();
    }
  }

  /** Applies the outcome of a call. Returns a promise if a checkpoint is being saved. */
  private settle(call: WaitingCall): Promise<void> | undefined {
    const { stage, results } = this.context;
    const span = call.subject;
    this.windowBytes -= span.end - span.start + call.pairs.bytes;
    const hasFailed = call.thrown !== undefined;
    if (!hasFailed) call.deliver();
    call.pairs.clear();
    stage.leave(call);
    // Save the work before the failed record, so that the next attempt does not repeat those calls.
    if (hasFailed && this.failing && results !== undefined)
      return results.save(String(span.block.position + span.start)).then(() => this.apply(call));
    return this.apply(call);
  }

  private apply(call: WaitingCall): Promise<void> | undefined {
    const { stage, results } = this.context;
    if (settleMap(stage, call.subject, call)) stage.attempt.counters['map-input-records']++;
    return results?.due ? results.save(String(call.subject.endPosition)) : undefined;
  }
}

/** Call that buffers its pairs until the results of all earlier calls are applied. */
class WaitingCall extends Call {
  declare readonly subject: RecordSpan;
  readonly pairs = new PairSpool<string | Uint8Array, Encoded>(
    () => `${this.attempt.scratchPrefix}.call-${this.subject.endPosition}`,
  );

  /** Moves the call's buffered pairs into the outbox. If the outbox rejects a pair, the call fails. */
  deliver(): void {
    for (const pairs of this.pairs.groups()) {
      try {
        for (const [key, value] of pairs) super.add(key, value);
      } catch (error) {
        this.thrown = { error };
        return;
      }
      this.attempt.progress.report();
    }
  }

  protected override add(key: string | Uint8Array, value: Encoded): void {
    this.pairs.add(key, value);
  }
}
