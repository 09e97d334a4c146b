import { invariant, unreachable } from '@synod/invariant';
import { type JobId, type PipelineEffect, type PipelineEvent, Pipelines, type StageJobs } from '@synod/mapreduce';
import { createJobToken } from '@synod/metadata';
import type { AcceptedJob } from '../../job';
import type { Submission } from '../admission';
import type { ResourcePorts } from '../../ports';
import type { Lifecycle } from '../lifecycle';
import type { Term } from '../../leadership/term';
import { type Graph, type PipelinePayloads, type PipelineSpec, stageJobOf } from '../../pipeline';
import type { FoundInput } from '../../planning/job-plan';
import { markRunning, pipelineEntriesIn, writeTo } from './pipeline-journal';
import { PipelineResources, preparePipeline } from './pipeline-resources';
import { withoutFinishedWork } from './pipeline-retry';
import { Scratch } from './scratch';
import { SharedFiles } from './shared-files';

/** Time after a pipeline's end in which the workers stop its attempts, and a deposed master learns of its successor. */
export const LATE_WRITES_MS = 10_000;
/** Interval between two further sweeps of the scratch place. They find what a frozen process has written after it woke up. */
export const SWEEP_MS = 300_000;

type Event = PipelineEvent<PipelinePayloads>;

/** Parts of the leader that pipelines share with jobs. */
export interface JobHost {
  readonly term: Term;
  readonly jobs: StageJobs<PipelinePayloads>;
  readonly lifecycle: Lifecycle;
  nowMs(): number;
  /** Passes an admitted job to the scheduler. */
  launch(id: JobId, job: AcceptedJob): void;
  cancel(id: JobId, reason: string): void;
  /** Makes the ticks frequent, because a pipeline has begun. */
  wake(): void;
  fail(error: unknown): void;
}

/** Host of the machine of pipelines for one term. Passes events to the machine and carries out its effects. */
export class PipelineHost {
  private readonly machine: Pipelines<PipelinePayloads>;
  private readonly scratch: Scratch;
  private readonly sharedFiles: SharedFiles;
  readonly running = new Map<JobId, PipelineResources>();
  /** Times of the next sweeps, in ascending order. */
  private sweepsMs: number[];
  private isSweeping = false;

  /** Resumes all pipelines from the entries of the journal. They go on at the first tick. */
  constructor(
    private readonly ports: ResourcePorts,
    private readonly host: JobHost,
    entries: ReadonlyMap<string, string>,
  ) {
    const nowMs = host.nowMs();
    this.machine = new Pipelines<PipelinePayloads>({ journal: pipelineEntriesIn(entries), jobs: host.jobs, nowMs });
    this.scratch = new Scratch(ports.fileSystem, ports.folders.scratch);
    this.sweepsMs = [nowMs, nowMs + LATE_WRITES_MS];
    for (const { pipeline: id, outcome, spec } of this.machine.views()) {
      const run = host.lifecycle.inherit(id, spec, outcome);
      if (run === undefined) continue;
      this.running.set(id, new PipelineResources(ports, run, this.machine.graph(id)!, false));
      markRunning(host.term.journal, id);
    }
    this.sharedFiles = new SharedFiles(host.term.journal, entries);
    this.sharedFiles.collect(this.running);
  }

  get state(): Omit<Pipelines<PipelinePayloads>, 'step'> {
    return this.machine;
  }

  /** Checks a pipeline and reserves its outputs. Returns the function that starts it. */
  async admit(id: JobId, given: Submission<PipelineSpec>): Promise<() => Promise<void>> {
    const { ports, host, scratch } = this;
    const submission = { ...given, spec: await withoutFinishedWork(ports, id, given, host.term.ended) };
    return host.lifecycle.admission.admit(id, submission, async (acceptance) => {
      const { graph, searched } = await preparePipeline(ports, id, submission, acceptance, scratch, host.term.ended);
      return () => {
        const run = host.lifecycle.begin(id, graph.spec);
        this.running.set(id, new PipelineResources(ports, run, graph, searched));
        this.step({ kind: 'submit', graph });
        host.wake();
        return run.accepted.promise;
      };
    });
  }

  /** Returns the failure of a pipeline that has failed before any stage ran. */
  failedCheck(id: JobId): { cause: string; reason: string } | undefined {
    const { outcome, jobs = [] } = this.machine.view(id) ?? {};
    return outcome?.kind === 'failed' && jobs.every((job) => job === null) ? outcome : undefined;
  }

  /** Refuses the files that a job has found, if it is a stage and another stage has found others for the same input. */
  checkFiles(job: AcceptedJob, inputs: readonly FoundInput[]): void {
    const running = job.parent && this.running.get(job.parent.pipeline);
    if (running !== undefined) this.sharedFiles.check(running.graph, job, inputs);
  }

  cancel(pipeline: JobId, reason: string): void {
    this.step({ kind: 'cancel', pipeline, reason });
  }

  jobEnded(job: JobId): void {
    this.step({ kind: 'job-ended', job });
  }

  tick(): void {
    this.step({ kind: 'tick' });
    const nowMs = this.host.nowMs();
    if (this.isSweeping || nowMs < this.sweepsMs[0]!) return;
    this.sweepsMs = this.sweepsMs.filter((atMs) => atMs > nowMs);
    if (this.sweepsMs.length === 0) this.sweepsMs.push(nowMs + SWEEP_MS);
    void this.sweep();
  }

  private step(event: Event): void {
    const { term } = this.host;
    if (term.ended.aborted) return;
    const effects = this.machine.step(event, this.host.nowMs());
    for (const effect of effects) this.obey(effect);
    const position = effects.findLast((effect) => effect.kind === 'journal')?.position;
    if (position !== undefined) this.answer(term.journal.flush().then(() => ({ kind: 'journaled', position })));
  }

  private obey(effect: PipelineEffect<PipelinePayloads>): void {
    const { term, lifecycle } = this.host;
    if (effect.kind === 'journal') return writeTo(term.journal, effect.write);
    const id = effect.pipeline;
    if (effect.kind === 'evicted') return lifecycle.evict(id);
    const running = this.running.get(id);
    invariant(running !== undefined, 'effects-name-running-jobs', () => id);
    switch (effect.kind) {
      case 'accepted':
        return lifecycle.accept(id);
      case 'check':
        return this.answer(running.check());
      case 'start-stage':
        return this.startStage(running.graph, effect.index, effect.job);
      case 'cancel-stage':
        return this.host.cancel(effect.job, effect.reason);
      case 'release':
        return this.answer(lifecycle.release(id, () => running.release(this.scratch, this.sharedFiles)));
      case 'ended':
        return this.end(running.graph);
      default:
        return unreachable(effect);
    }
  }

  private startStage(graph: Graph, index: number, id: JobId): void {
    if (!this.host.lifecycle.admission.admitStage(id, graph.owner)) return;
    const token = graph.owner === '' ? undefined : createJobToken(this.ports.random);
    this.host.launch(id, { ...stageJobOf(graph, index), token });
  }

  private end({ pipeline: id, scratch }: Graph): void {
    this.running.delete(id);
    this.sharedFiles.collect(this.running);
    if (scratch !== undefined) this.sweepAfterLateWrites();
    this.host.lifecycle.end(id, this.machine.view(id)?.outcome);
  }

  /** Plans a sweep. The time is rounded up, so that pipelines that end together share a sweep. */
  private sweepAfterLateWrites(): void {
    const atMs = (Math.ceil(this.host.nowMs() / LATE_WRITES_MS) + 1) * LATE_WRITES_MS;
    this.sweepsMs = [...new Set([...this.sweepsMs, atMs])].sort((a, b) => a - b);
  }

  private async sweep(): Promise<void> {
    this.isSweeping = true;
    try {
      await this.scratch.sweep(this.machine.abandonedScratch());
    } catch (error) {
      this.ports.log.warn('old scratch data stays until a later sweep', { error: String(error) });
    } finally {
      this.isSweeping = false;
    }
  }

  private answer(work: Promise<Event>): void {
    work.then((event) => this.step(event)).catch((error: unknown) => this.host.fail(error));
  }
}
