import type { JobId } from '../ids';
import type { JobOutcome } from '../scheduler/model';
import { SkipTally } from '../scheduler/policies/skip-tally';
import { type JobView, SKIPPED_LISTED_MAX } from '../scheduler/views';
import type {
  JobsOf,
  PipelineEffect,
  PipelineEntry,
  PipelineGraph,
  PipelinePayloads,
  PipelineView,
  StageJobs,
  StageView,
} from './model';

/** Maximum number of stages of one pipeline that run at a time, so that a few wide pipelines cannot take the room of all jobs. */
export const STAGES_RUNNING_MAX = 16;

/** Parts of the machine that all pipelines share. */
export interface Context<P extends PipelinePayloads> {
  readonly jobs: StageJobs<P>;
  readonly emit: (effect: PipelineEffect<P>) => void;
  /** Writes an entry to the journal, and returns its position. */
  readonly put: (entry: PipelineEntry<P>) => number;
  /** Position up to which the journal is durable. */
  durable: number;
  nowMs: number;
}

/**
 * State machine of an unfinished pipeline. It acts only while all its entries are durable, so the next master never contradicts it.
 *
 *   checking → running → releasing
 *       └── failed, cancelled: the running stages end first ──┘
 */
export class Pipeline<P extends PipelinePayloads> {
  private readonly results = new Map<number, PipelineEntry<P> & { kind: 'stage' }>();
  private decision: JobOutcome<JobsOf<P>> | undefined;
  private check: 'due' | 'running' | 'passed' = 'due';
  private releasing = false;
  /** Whether a client waits for `accepted`. */
  private awaited = false;
  /** Position of the pipeline's latest journal write. */
  private written = 0;
  private readonly cancelled = new Set<JobId>();

  constructor(
    readonly graph: PipelineGraph<P>,
    private readonly submittedMs: number,
    private readonly context: Context<P>,
  ) {}

  get isReleasing(): boolean {
    return this.releasing;
  }

  /** Applies a journal entry. The live path and the replay share this method. */
  apply(entry: PipelineEntry<P>): void {
    if (entry.kind === 'stage') this.results.set(entry.index, entry);
    if (entry.kind === 'decided') this.decision = entry.outcome;
  }

  record(entry: PipelineEntry<P>): void {
    this.apply(entry);
    this.written = this.context.put(entry);
  }

  awaitAcceptance(): void {
    this.awaited = true;
  }

  /** Catches up with the scheduler after a takeover. The previous master may have stopped between a job's end and the stage's entry. */
  resume(): void {
    for (const index of this.graph.stages.keys()) this.noteEnd(index);
    if (this.graph.stages.some((_, index) => this.hasStarted(index))) this.check = 'passed';
  }

  checked(): void {
    this.check = 'passed';
  }

  /** Stops the pipeline early. The first reason stays. */
  decide(outcome: JobOutcome<JobsOf<P>>): void {
    if (this.decision === undefined && !this.hasSucceeded())
      this.record({ kind: 'decided', pipeline: this.graph.pipeline, outcome });
  }

  /** Records the result of a stage if its job has ended, and stops the pipeline if the job did not succeed. */
  noteEnd(index: number): void {
    const { jobs } = this.context;
    const { pipeline, stages } = this.graph;
    const { name, job } = stages[index]!;
    const view = this.results.has(index) ? undefined : jobs.view(job);
    if (view?.outcome !== undefined) {
      const room = SKIPPED_LISTED_MAX - [...this.results.values()].flatMap(({ skipped }) => skipped).length;
      const own = this.withoutRepeats(view, this.recordedSkips());
      this.record({ kind: 'stage', pipeline, index, view: own.view, skipped: own.skipped.slice(0, room) });
    }
    const outcome = this.results.get(index)?.view.outcome;
    if (outcome?.kind === 'failed') this.decide({ ...outcome, reason: `stage ${name}: ${outcome.reason}` });
    if (outcome?.kind === 'cancelled') this.decide(outcome);
  }

  /** Emits the work that is due. */
  proceed(): void {
    const { emit, durable } = this.context;
    const { pipeline, stages } = this.graph;
    if (this.written > durable) return;
    if (this.awaited) emit({ kind: 'accepted', pipeline });
    this.awaited = false;
    const running = stages.filter((_, index) => this.hasStarted(index) && !this.results.has(index));
    if (this.decision !== undefined || this.hasSucceeded()) return this.finish(running.map(({ job }) => job));
    if (this.check === 'passed') return this.startReadyStages(STAGES_RUNNING_MAX - running.length);
    if (this.check === 'due') emit({ kind: 'check', pipeline });
    this.check = 'running';
  }

  view(): PipelineView<P> {
    const { graph, submittedMs, context } = this;
    const tally = this.recordedSkips();
    const jobs = graph.stages.map(({ job }, index) => {
      const live = this.results.has(index) ? undefined : context.jobs.view(job);
      return live === undefined ? (this.results.get(index)?.view ?? null) : this.withoutRepeats(live, tally).view;
    });
    const phase = this.releasing ? 'releasing' : this.check === 'passed' ? 'running' : 'checking';
    return { ...graph, phase, submittedMs, elapsedMs: Math.max(0, Math.round(context.nowMs - submittedMs)), jobs };
  }

  /** Returns the last view. A cancellation that came while the last stages committed has had no effect. */
  endedView(remains: P['remains'] | undefined): PipelineView<P> {
    const outcome = this.hasSucceeded() ? ({ kind: 'succeeded' } as const) : this.decision;
    return { ...this.view(), phase: 'ended', outcome, ...(outcome?.kind !== 'succeeded' && { remains }) };
  }

  skipped(): P['record'][] {
    const reported = this.graph.stages.flatMap(
      ({ job }, index) => this.results.get(index)?.skipped ?? this.context.jobs.skipped(job),
    );
    return new SkipTally().firstOf(reported).slice(0, SKIPPED_LISTED_MAX);
  }

  /** Returns a tally of the records that the ended stages have skipped. */
  private recordedSkips(): SkipTally {
    const tally = new SkipTally();
    for (const { skipped } of this.results.values()) tally.firstOf(skipped);
    return tally;
  }

  /** Returns the view and the skipped records of a stage, without the records that another stage has counted. Adds them to the tally. */
  private withoutRepeats(view: JobView<JobsOf<P>>, tally: SkipTally): { view: StageView<P>; skipped: P['record'][] } {
    const listed = this.context.jobs.skipped(view.job);
    const skipped = tally.firstOf(listed);
    const skippedCount = view.skippedCount - (listed.length - skipped.length);
    return { view: { ...withoutSpec(view), skippedCount }, skipped };
  }

  private startReadyStages(room: number): void {
    const { pipeline, stages } = this.graph;
    const ready = [...stages.entries()].filter(
      ([index, { after }]) => !this.hasStarted(index) && after.every((earlier) => this.stageSucceeded(earlier)),
    );
    for (const [index, { job }] of ready.slice(0, room))
      this.context.emit({ kind: 'start-stage', pipeline, index, job });
  }

  /** Invariant `no-scratch-outlives-the-end`: the scratch data is removed only after the last stage that could write it has ended. */
  private finish(running: readonly JobId[]): void {
    const { emit } = this.context;
    const { pipeline } = this.graph;
    const reason = this.decision?.kind === 'cancelled' ? this.decision.reason : 'another stage of the pipeline failed';
    for (const job of running) {
      if (!this.cancelled.has(job)) emit({ kind: 'cancel-stage', pipeline, job, reason });
      this.cancelled.add(job);
    }
    if (running.length > 0 || this.releasing) return;
    this.releasing = true;
    emit({ kind: 'release', pipeline });
  }

  private hasStarted(index: number): boolean {
    return this.results.has(index) || this.context.jobs.spec(this.graph.stages[index]!.job) !== undefined;
  }

  private stageSucceeded(index: number): boolean {
    return this.results.get(index)?.view.outcome?.kind === 'succeeded';
  }

  private hasSucceeded(): boolean {
    return this.graph.stages.every((_, index) => this.stageSucceeded(index));
  }
}

function withoutSpec<P extends PipelinePayloads>({ spec: _, ...view }: JobView<JobsOf<P>>): StageView<P> {
  return view;
}
