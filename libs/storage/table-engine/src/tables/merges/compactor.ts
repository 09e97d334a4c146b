import { type Cancel, SynodError, type Timers } from '@synod/runtime';
import type { Bounds } from '../record';
import { WRITER_STEPS, type WriterContext } from '../run-writer';
import { Compaction, type Merge } from './compaction';
import { isLarge } from './compression-policy';
import { garbageOf } from './garbage-policy';
import { type Conditions, type Plan, Planner, SPARE_TABLES, WORKSPACE_TABLES } from './planner';
import { RangeMerge } from './range-merge';

/** Number of runs at which flushes wait for merges. A read may have to look into every run. */
const RUNS_MAX = 24;
/** Merges take this many steps in each turn of the event loop while there are this many runs, or too much garbage. */
const HURRY = { runs: 16, steps: 4 };
/** Work that merges must do for each flushed byte while they are behind with the garbage, in bytes. */
const WORK_PER_FLUSHED_BYTE = 16;
const ROOM_POLL_US = 50_000;
/** A store is quiet after it has gained less than this share of a table in garbage for this time, and idle if it has flushed as little. */
const QUIET = { tables: 1 / 4, us: 10_000_000 };

export interface CompactorOptions extends Omit<WriterContext, 'roomFor'> {
  readonly timers: Timers;
  readonly freeBytes: () => Promise<number>;
  readonly reserveBytes: number;
  readonly mayCompress: boolean;
  /** Called if the disk fails. */
  readonly failed: (error: unknown) => void;
}

/** Ends a merge that has to give way. The store stays as the merge's last commit has left it. */
class Interruption extends Error {}

/**
 * Runs the merges that the planner chooses, and shares the free space between merges and flushes. Merges of new, small runs go on beside
 * a long merge of old runs. A merge never waits for space: it gives up, and removes its unfinished tables.
 */
export class Compactor {
  /** Merges that hold runs, with the space that they claim. One that has met damage stays here, so that its runs are not tried again. */
  private readonly merges = new Map<Merge, number>();
  private readonly running = new Set<Promise<void>>();
  private readonly context: WriterContext;
  private readonly planner: Planner;
  private load: Conditions['load'] = 'busy';
  /** Garbage that flushes have added since `quietTimer` was set. */
  private recentBytes = 0;
  private quietTimer: Cancel | undefined;
  private writes: Conditions['writes'] = 'busy';
  /** Size of the flushes since `idleTimer` was set. */
  private flushedBytes = Infinity;
  private idleTimer: Cancel | undefined;
  private stepCount = 0;
  /** Value of `stepCount` at which the merges have done their work for the latest flush. */
  private dueStepCount = 0;
  /** Wakes the flush that waits for merges. */
  private advanced: (() => void) | undefined;
  private isDropping = false;
  private stopped = false;

  constructor(private readonly options: CompactorOptions) {
    const { folder, sizes, freeBytes, reserveBytes } = options;
    this.planner = new Planner(folder, sizes.tableBytes, reserveBytes);
    const pause = async (): Promise<void> => {
      this.stepCount++;
      this.advanced?.();
      const hurries = folder.runs.length >= HURRY.runs || this.planner.isBehind;
      if (!hurries || this.stepCount % HURRY.steps === 0) await options.pause();
      if (this.stopped || this.isDropping) throw new Interruption();
    };
    const roomFor = async (bytes: number): Promise<void> => {
      const fits = async (): Promise<boolean> => (await freeBytes()) >= bytes + SPARE_TABLES * sizes.tableBytes;
      if (!(await fits()) && !(await folder.settle().then(fits))) throw new Interruption();
    };
    this.context = { folder, sizes, pause, roomFor };
  }

  /** Starts the next merge that the store needs. */
  wake(): void {
    this.track(this.mergeOnce());
  }

  /** Takes note of a flush, or of the start of the store. */
  added(garbageBytes: number, flushedBytes = 0): void {
    const { folder, sizes, timers } = this.options;
    this.dueStepCount =
      this.stepCount + Math.floor((WORK_PER_FLUSHED_BYTE * flushedBytes * WRITER_STEPS) / sizes.stepBytes);
    const quietBytes = QUIET.tables * sizes.tableBytes;
    this.recentBytes += garbageBytes;
    if (this.recentBytes >= quietBytes && !this.stopped && garbageOf(folder.runs) >= quietBytes) {
      this.recentBytes = 0;
      this.load = 'busy';
      this.quietTimer?.();
      this.quietTimer = timers.after(QUIET.us, () => {
        this.load = 'quiet';
        this.wake();
      });
    }
    this.watchForIdleness(flushedBytes);
    this.wake();
  }

  /** Takes note that the release of a snapshot has freed tables. */
  released(): void {
    this.track(this.options.folder.settle().then(() => this.wake()));
  }

  foundTombstones(bounds: Bounds, count: number): void {
    if (this.planner.countTombstones(bounds, count)) this.wake();
  }

  /**
   * Holds a flush back while running merges are behind. With too much garbage, it waits only for work in proportion to the previous flush, so
   * that a large deletion does not stop the writers. Calls must not overlap.
   */
  async waitForMerges(): Promise<void> {
    const { folder } = this.options;
    const mustWait = (): boolean =>
      folder.runs.length >= RUNS_MAX || (this.planner.isBehind && this.stepCount < this.dueStepCount);
    while (this.running.size > 0 && mustWait()) await new Promise<void>((resolve) => (this.advanced = resolve));
  }

  /** Waits until a table fits on the disk. The table takes the workspace of the merges only if none of them can make room, now or later. */
  async waitForSpace(bytes: number): Promise<void> {
    const { freeBytes, sizes, timers } = this.options;
    const leaves = async (tables: number): Promise<boolean> => (await freeBytes()) >= bytes + tables * sizes.tableBytes;
    while (!(await leaves(WORKSPACE_TABLES)) && !this.stopped) {
      this.wake();
      const polled = new Promise<void>((resolve) => timers.after(ROOM_POLL_US, resolve));
      await Promise.race([polled, this.settle()]);
      const isNeeded = this.running.size > 0 || (this.planner.awaitsSnapshot && !this.isDropping);
      if (!isNeeded && (await leaves(SPARE_TABLES))) return;
      await polled;
    }
  }

  /** Cuts a range out of all runs. Interrupts the running merges. Calls must not overlap. */
  async drop(bounds: Bounds): Promise<void> {
    const { folder, sizes, pause } = this.options;
    const context = { folder, sizes, pause, roomFor: (bytes: number) => this.waitForSpace(bytes) };
    this.isDropping = true;
    try {
      await this.settle();
      // The oldest run goes first, so that no replaced value shows again. A commit for each run keeps the need for space small.
      for (const run of folder.runs.toReversed()) await this.execute(new RangeMerge(context, [run], bounds, 'dropped'));
    } finally {
      this.isDropping = false;
      this.released();
    }
  }

  /** Waits until no merge is running or needed. */
  async settle(): Promise<void> {
    while (this.running.size > 0) await Promise.all(this.running);
  }

  /** Aborts all merges, and waits for their last writes. */
  stop(): Promise<void> {
    this.stopped = true;
    this.quietTimer?.();
    this.idleTimer?.();
    return this.settle();
  }

  private watchForIdleness(flushedBytes: number): void {
    const { folder, sizes, timers, mayCompress } = this.options;
    this.flushedBytes += flushedBytes;
    if (this.flushedBytes < QUIET.tables * sizes.tableBytes || this.stopped) return;
    if (!mayCompress || !isLarge(folder.runs, sizes)) return;
    this.flushedBytes = 0;
    this.writes = 'busy';
    this.idleTimer?.();
    this.idleTimer = timers.after(QUIET.us, () => {
      this.writes = 'idle';
      this.wake();
    });
  }

  private track(work: Promise<void>): void {
    const tracked = work.finally(() => {
      this.running.delete(tracked);
      this.advanced?.();
    });
    this.running.add(tracked);
  }

  private async mergeOnce(): Promise<void> {
    let merge: Merge | undefined;
    try {
      const plan = this.choose(await this.options.freeBytes());
      if (plan === undefined) return;
      merge = this.mergeFor(plan);
      this.merges.set(merge, plan.bytes);
      await this.execute(merge);
      this.merges.delete(merge);
      this.released();
    } catch (error) {
      // Damage is reported already. The store goes on, because its owner may need it until the data is replaced.
      if (merge !== undefined && isDamage(error)) this.merges.set(merge, 0);
      else if (merge !== undefined && error instanceof Interruption) this.merges.delete(merge);
      else if (!this.stopped) this.options.failed(error);
    }
  }

  private choose(freeBytes: number): Plan | undefined {
    if (this.stopped || this.isDropping) return undefined;
    const merges = [...this.merges];
    return this.planner.next({
      // The space of tables that are being removed is no reason for haste.
      freeBytes: merges.reduce((left, [, claimed]) => left - claimed, freeBytes + this.options.folder.leavingBytes),
      load: this.load,
      writes: this.writes,
      mayCompress: this.options.mayCompress,
      isHeld: (run) => merges.some(([merge]) => merge.holds(run)),
    });
  }

  private mergeFor(plan: Plan): Merge {
    if (plan.bounds !== undefined) return new RangeMerge(this.context, plan.inputs, plan.bounds, 'merged');
    return new Compaction(this.context, plan.inputs, plan.form, async (rest) =>
      this.planner.mayReplace({ inputs: rest }, await this.options.freeBytes()),
    );
  }

  private async execute(merge: Merge): Promise<void> {
    try {
      await merge.run();
    } catch (error) {
      for (const writer of merge.writers) await writer.settle();
      // After any other error, the manifest on disk may name the new tables.
      if (error instanceof Interruption || isDamage(error)) for (const writer of merge.writers) await writer.discard();
      throw error;
    }
  }
}

export function isDamage(error: unknown): boolean {
  return error instanceof SynodError && error.kind === 'corrupt';
}
