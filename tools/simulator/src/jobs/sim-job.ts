import type { AttemptId, FenceRow, JobOutcome, JobPlan, JobView, TaskKind } from '@synod/mapreduce';
import { type JobWorld, promise } from './job-world';

const SPLIT_RECORDS = 3;
/** Time for the messages and the transaction that one record may need. */
const RECORD_OVERHEAD_MS = 40;
/**
 * Index of the input split whose map task can get stuck. The test needs the scheduler to queue tasks on workers, which it does only after
 * it has timed the first tasks. The stuck split is therefore not among the first.
 */
const STUCK_SPLIT = 8;
const LASTING_SPLITS_MAX = 16;

/** Progress of a task. */
export interface Checkpoint {
  readonly cursor: number;
  readonly emitted: number;
  readonly skipped: readonly number[];
}

/**
 * Simulated bug in the user's code.
 * - `throw`: the code throws on one record.
 * - `hiccup`: like `throw`, but only once in the whole job.
 * - `crash`: the executor crashes on one record. The attempt can report which record only in careful mode, where it notes each record
 *   before processing it.
 */
interface Bug {
  readonly kind: 'throw' | 'crash' | 'hiccup';
  readonly task: TaskKind;
  readonly record: number;
}

/**
 * Simulated job, from the user's point of view. The input records are numbers, and map and reduce pass them through unchanged. The output
 * must therefore contain each record exactly once.
 */
export class SimJob {
  readonly plan: JobPlan;
  readonly target: 'files' | 'store';
  /**
   * Whether each attempt of a map task partitions its records differently. In such a job, all reduce tasks must read the output of the same
   * attempt. Otherwise, records are lost or duplicated.
   */
  readonly nondeterministic: boolean;
  /** Maximum time that a healthy worker needs to process one record. */
  readonly recordMsMax: number;
  bug: Bug | undefined;
  /** Files in the staging folder. */
  readonly staged = new Map<AttemptId, readonly number[]>();
  readonly fences = new Map<string, FenceRow<Checkpoint>>();
  /** Whether a master has prepared the job's output for writing. */
  prepared = false;
  open = true;
  accepted = false;
  cancelled = false;
  outcome: JobOutcome | undefined;
  private readonly output: number[] = [];
  private committedParts: string | undefined;
  private executions = 0;
  private flawless: boolean;

  /**
   * @param climate `gentle` if only masters, sessions and mounts fail, so that no task may run twice; `lasting` for a larger job
   *   without bugs, which meets a fault that stays
   */
  constructor(
    private readonly world: JobWorld,
    readonly id: string,
    readonly climate: 'gentle' | 'harsh' | 'lasting',
    readonly role: 'job' | 'scratch-stage' | 'final-stage' = 'job',
  ) {
    const { random } = world;
    const harsh = climate === 'harsh';
    const lasting = climate === 'lasting';
    // Stages have fewer bugs, so that most pipelines reach their last stage.
    const rarity = role === 'job' ? 1 : 4;
    this.target = role === 'scratch-stage' ? 'files' : random.pick(['files', 'store']);
    const tiny = climate === 'gentle' && id === 'j0' && random.chance(1, 2);
    this.recordMsMax = lasting ? random.pick([10, 100, 1_000]) : tiny ? 2 : 100;
    const earlyReduce = !tiny && !lasting && this.target === 'files' && random.chance(1, 4);
    const splits = earlyReduce ? 1 : tiny ? 2 * STUCK_SPLIT : random.between(0, lasting ? LASTING_SPLITS_MAX : 6);
    const partitions = earlyReduce ? 1 : random.pick(lasting ? [0, 2, 4, 8] : [0, 2, 4]);
    this.nondeterministic = harsh && partitions > 1 && random.chance(1, 5 * rarity);
    if (harsh && splits > 0 && random.chance(1, 2 * rarity)) {
      const task = partitions > 0 && random.chance(1, 3) ? 'reduce' : 'map';
      this.bug = {
        kind: random.pick(['throw', 'crash', 'hiccup']),
        task,
        record: random.below(splits * SPLIT_RECORDS),
      };
    }
    this.flawless = this.bug === undefined;
    const toFiles = this.target === 'files';
    const backups = harsh || (lasting && random.chance(1, 2));
    this.plan = {
      input: id,
      splitBytes: new Array<number>(splits).fill(100),
      partitions,
      earlyReduce,
      reduceStarts: earlyReduce || random.chance(1, 2) ? 'by-size' : [0, 1],
      deterministic: true,
      backups: { map: backups && (toFiles || partitions > 0), reduce: backups && toFiles },
      skipsMax: !this.flawless && this.bug?.kind !== 'hiccup' && random.chance(3, 4) ? 1 : 0,
      mapsRunningMax: random.chance(1, 8) ? 1 : undefined,
    };
  }

  /** Longest time that one slot would need for all tasks, without faults. */
  get sequentialMs(): number {
    const phases = this.plan.partitions > 0 ? 2 : 1;
    return phases * this.plan.splitBytes.length * SPLIT_RECORDS * (this.recordMsMax + RECORD_OVERHEAD_MS);
  }

  split(index: number): number[] {
    return Array.from({ length: SPLIT_RECORDS }, (_, offset) => index * SPLIT_RECORDS + offset);
  }

  /** Makes the next map attempt on a split throw an error once. Does nothing if a bug has already been planted in this job. */
  addHiccup(split: number): void {
    if (this.flawless) this.bug = { kind: 'hiccup', task: 'map', record: split * SPLIT_RECORDS };
    this.flawless = false;
  }

  taskStarted(): void {
    this.executions++;
  }

  /**
   * Reports whether a split's map task is currently stuck. A stuck task continues only after all other map tasks have started.
   * The job therefore hangs if the scheduler queues another task behind the stuck one (invariant `no-task-waits-behind-a-stuck-one`).
   */
  isStuck(split: number): boolean {
    const { splitBytes, mapsRunningMax } = this.plan;
    return (
      this.climate === 'gentle' &&
      mapsRunningMax === undefined &&
      split === STUCK_SPLIT &&
      this.executions < splitBytes.length
    );
  }

  /** Adds records to the job's output, which makes them visible to the user. */
  publish(records: readonly number[]): void {
    promise(this.outcome === undefined, 'no-write-after-the-end', this.id);
    promise(!records.some((record) => this.output.includes(record)), 'results-are-written-once', [this.id, records]);
    this.output.push(...records);
  }

  /** Publishes the job's staged output files. The file system does not check a master's epoch, so even a deposed master can commit. */
  commit(parts: readonly AttemptId[]): void {
    promise(this.prepared, 'output-opens-before-use', this.id);
    if (this.target === 'store') return;
    if (this.committedParts === undefined) this.publish(parts.flatMap((part) => this.staged.get(part) ?? []));
    else this.world.probes.sometimes('commit-repeated');
    this.committedParts ??= parts.join();
    promise(this.committedParts === parts.join(), 'one-committed-attempt-per-task', [this.committedParts, parts]);
  }

  /** Closes the job's output. Keeps the tasks' fencing rows, because a real master also deletes them only later, in separate transactions. */
  release(): void {
    this.open = false;
    this.staged.clear();
  }

  /** Checks the final job status that a master has reported to the client. */
  ended(view: JobView, skipped: readonly unknown[]): void {
    const { outcome } = view;
    if (outcome === undefined) return;
    this.outcome ??= outcome;
    promise(JSON.stringify(outcome) === JSON.stringify(this.outcome), 'job-outcome-is-final', [this.outcome, outcome]);
    this.world.probes.sometimes(outcome.kind === 'failed' ? `job-failed-${outcome.cause}` : `job-${outcome.kind}`);
    if (outcome.kind === 'succeeded') return this.checkSuccess(view, skipped);
    promise(this.committedParts === undefined, 'only-success-has-files', view);
    promise(this.deserves(outcome), 'machine-faults-fail-no-job', outcome);
  }

  private deserves(outcome: JobOutcome): boolean {
    if (outcome.kind !== 'failed') return this.cancelled;
    if (outcome.cause === 'nondeterministic') return this.nondeterministic;
    return this.plan.skipsMax === 0 && this.bug !== undefined && outcome.record === this.bug.record;
  }

  private checkSuccess(view: JobView, skipped: readonly unknown[]): void {
    const { plan, bug } = this;
    const bad = bug !== undefined && plan.skipsMax > 0 ? [bug.record] : [];
    const records = plan.splitBytes.flatMap((_, index) => this.split(index));
    const expected = records.filter((record) => !bad.includes(record));
    const output = [...this.output].sort((a, b) => a - b);
    promise(output.join() === expected.join(), 'output-equals-sequential', { job: this.id, output, expected });
    const { map = 0, reduce = 0 } = view.counters;
    const exact = [
      (bug?.task === 'map' ? expected : records).length,
      plan.partitions > 0 ? expected.length : 0,
      bad.length,
      bad,
    ];
    promise(JSON.stringify([map, reduce, view.skippedCount, skipped]) === JSON.stringify(exact), 'counters-are-exact', [
      view,
      exact,
    ]);
    const repeats = this.executions - view.maps.total - view.reduces.total;
    promise(this.climate !== 'gentle' || repeats === 0, 'finished-work-is-kept', { job: this.id, repeats });
    if (view.backupCount > 0) this.world.probes.sometimes('backup-started');
    if (view.mapsRerun > 0) this.world.probes.sometimes('map-output-lost');
    if (bug?.kind === 'crash') this.world.probes.sometimes('crashing-record-skipped');
  }
}
