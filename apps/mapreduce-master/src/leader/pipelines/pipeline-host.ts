import { invariant, unreachable } from '@synod/invariant';
import { type JobId, type PipelineEffect, type PipelineEvent, Pipelines, type StageJobs } from '@synod/mapreduce';
import { createJobToken } from '@synod/metadata';
import { type ErrorKind, SynodError } from '@synod/runtime';
import type { AcceptedJob, Program } from '../../job';
import type { Admission, Submission } from '../admission';
import type { Bundles } from '../bundles';
import type { ResourcePorts } from '../job-resources';
import type { JobTokens } from '../job-tokens';
import type { Term } from '../../leadership/term';
import { Deferred, pause, sharedController } from '../../waiting';
import { type Graph, type PipelinePayloads, type PipelineSpec, stageJobOf } from '../../pipeline';
import type { FoundInput } from '../../planning/job-plan';
import { PipelineAdmission } from './pipeline-admission';
import { markRunning, pipelineEntriesIn, writeTo } from './pipeline-journal';
import { PipelineResources } from './pipeline-resources';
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
  readonly admission: Admission;
  readonly bundles: Bundles;
  readonly tokens: JobTokens;
  nowMs(): number;
  /** Passes an admitted job to the scheduler. */
  launch(id: JobId, job: AcceptedJob): void;
  cancel(id: JobId, reason: string): void;
  /** Called when a pipeline has begun or ended. */
  changed(): void;
  fail(error: unknown): void;
}

interface RunningPipeline {
  readonly graph: Graph;
  readonly resources: PipelineResources;
  readonly accepted: Deferred;
  /** Controller that aborts at the end of the pipeline or the term. */
  readonly over: AbortController;
}

/** Host of the machine of pipelines for one term. Passes events to the machine and carries out its effects. */
export class PipelineHost {
  private readonly machine: Pipelines<PipelinePayloads>;
  private readonly scratch: Scratch;
  private readonly sharedFiles: SharedFiles;
  private readonly admission: PipelineAdmission;
  readonly running = new Map<JobId, RunningPipeline>();
  /** Programs of the failed and cancelled pipelines in the history. */
  readonly retryable = new Map<JobId, Program>();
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
    this.admission = new PipelineAdmission(ports, host.admission, host.bundles, this.scratch, host.term.ended);
    this.sweepsMs = [nowMs, nowMs + LATE_WRITES_MS];
    for (const { pipeline: id, outcome, spec } of this.machine.views()) {
      if (outcome === undefined) this.inherit(this.machine.graph(id)!);
      else if (outcome.kind !== 'succeeded') this.retryable.set(id, spec.program);
    }
    this.sharedFiles = new SharedFiles(host.term.journal, entries);
    this.sharedFiles.collect(this.running);
  }

  get state(): Omit<Pipelines<PipelinePayloads>, 'step'> {
    return this.machine;
  }

  /** Checks a pipeline and reserves its outputs. The caller then either starts the pipeline or drops it. */
  async admit(id: JobId, submission: Submission<PipelineSpec>) {
    const { graph, searched } = await this.admission.admit(id, submission);
    const start = async (): Promise<void> => {
      this.host.tokens.grant(id, graph.spec);
      const { accepted } = this.track(graph, new PipelineResources(this.ports, graph, searched));
      this.step({ kind: 'submit', graph });
      this.host.changed();
      await accepted.promise;
    };
    return { start, drop: () => this.admission.release(id) };
  }

  /** Waits for the check of a pipeline's inputs and outputs, but at most `timeoutUs`. @throws {SynodError} the mistake that it has found */
  async refuseMistake(id: JobId, timeoutUs: number): Promise<void> {
    const running = this.running.get(id);
    if (running !== undefined && timeoutUs > 0 && this.machine.view(id)?.phase !== 'running')
      await pause(this.ports.timers, timeoutUs, running.resources.underway.signal, running.over.signal);
    const { outcome, jobs = [] } = this.machine.view(id) ?? {};
    if (outcome?.kind === 'failed' && jobs.every((job) => job === null))
      throw new SynodError(
        outcome.cause as ErrorKind,
        outcome.reason,
        outcome.cause === 'already-exists' ? { reason: 'output-exists' } : {},
      );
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

  /** @param unknown error for the clients that wait for their submissions */
  stop(unknown: SynodError): void {
    for (const { resources, accepted, over } of this.running.values()) {
      resources.abandon();
      accepted.reject(unknown);
      over.abort();
    }
  }

  private inherit(graph: Graph): void {
    this.track(graph, new PipelineResources(this.ports, graph, false));
    this.admission.inherit(graph);
    markRunning(this.host.term.journal, graph.pipeline);
    this.host.tokens.watch(graph.pipeline, graph.spec);
  }

  private track(graph: Graph, resources: PipelineResources): RunningPipeline {
    const running = { graph, resources, accepted: new Deferred(), over: sharedController() };
    this.running.set(graph.pipeline, running);
    return running;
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
    const { term, tokens } = this.host;
    if (effect.kind === 'journal') return writeTo(term.journal, effect.write);
    const id = effect.pipeline;
    if (effect.kind === 'evicted') {
      this.retryable.delete(id);
      return;
    }
    const running = this.running.get(id);
    invariant(running !== undefined, 'effects-name-running-jobs', () => id);
    switch (effect.kind) {
      case 'accepted':
        tokens.watch(id, running.graph.spec);
        return running.accepted.resolve();
      case 'check':
        return this.answer(running.resources.check());
      case 'start-stage':
        return this.startStage(running.graph, effect.index, effect.job);
      case 'cancel-stage':
        return this.host.cancel(effect.job, effect.reason);
      case 'release':
        return this.answer(running.resources.release(this.scratch, tokens, term.ended));
      case 'ended':
        return this.end(running);
      default:
        return unreachable(effect);
    }
  }

  private startStage(graph: Graph, index: number, id: JobId): void {
    if (!this.host.admission.admitStage(id, graph.owner)) return;
    const token = graph.owner === '' ? undefined : createJobToken(this.ports.random);
    this.host.launch(id, { ...stageJobOf(graph, index), token });
  }

  private end({ graph: { pipeline: id, spec, scratch }, over }: RunningPipeline): void {
    const outcome = this.machine.view(id)?.outcome?.kind;
    this.ports.log.info('a pipeline ended', { job: id, outcome });
    this.running.delete(id);
    this.sharedFiles.collect(this.running);
    this.admission.release(id);
    if (outcome !== 'succeeded') this.retryable.set(id, spec.program);
    if (scratch !== undefined) this.sweepAfterLateWrites();
    this.host.changed();
    over.abort();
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
