import { unreachable } from '@synod/invariant';
import {
  type PipelineEffect,
  type PipelineEntry,
  type PipelineEvent,
  Pipelines,
  type PipelineWrite,
  type Scheduler,
  type SchedulerEvent,
  type JournalWrite,
} from '@synod/mapreduce';
import { promise, type SimProcess } from './job-world';
import type { SimGraph, SimPayloads, SimPipeline } from './sim-pipeline';
import type { Site } from './sim-worker';

/** Write of the scheduler or of the machine of pipelines. Each of them numbers its own writes. */
export type Unwritten = { readonly position: number } & (
  | { readonly of: 'scheduler'; readonly write: JournalWrite }
  | { readonly of: 'pipelines'; readonly write: PipelineWrite<SimPayloads> }
);

/** Parts of a simulated master that its pipelines use. */
interface JobHost {
  readonly process: SimProcess;
  readonly scheduler: Scheduler;
  step(event: SchedulerEvent): void;
  queue(write: Unwritten): void;
  write(): void;
  call(action: () => void, answer: () => void): void;
}

/** Model of the host around the production `Pipelines`, for one epoch of a simulated master. */
export class SimPipelineHost {
  readonly machine: Pipelines<SimPayloads>;

  /** @param entries entries of pipelines in the journal, as JSON */
  constructor(
    private readonly site: Site,
    private readonly master: JobHost,
    entries: readonly string[],
  ) {
    const { world } = site;
    const journal = world.random.shuffled(entries).map((json) => JSON.parse(json) as PipelineEntry<SimPayloads>);
    this.machine = new Pipelines({ journal, jobs: master.scheduler, nowMs: world.nowMs });
  }

  step(event: PipelineEvent<SimPayloads>): void {
    const { world } = this.site;
    const { node } = this.master.process;
    if (event.kind !== 'tick' && event.kind !== 'job-ended') world.log(node, 'pipeline-event', event);
    const effects = this.machine.step(event, world.nowMs);
    for (const effect of effects) {
      world.log(node, 'pipeline-effect', effect);
      if (effect.kind === 'journal' && effect.write.kind === 'put' && effect.write.entry.kind === 'stage')
        if (event.kind === 'tick') world.probes.sometimes('stage-ended-before-takeover');
      this.obey(effect);
    }
    this.master.write();
  }

  tick(): void {
    this.step({ kind: 'tick' });
    for (const folder of this.machine.abandonedScratch()) this.site.scratch.delete(folder);
  }

  /** Reports the final state of a pipeline to the simulated client. Does nothing if the pipeline is still running. */
  show(id: string): void {
    const view = this.machine.view(id);
    if (view !== undefined) this.pipeline(id).ended(view);
  }

  /** Returns the stage that a job runs, with the graph as this master knows it. */
  stageOf(job: string): { pipeline: SimPipeline; index: number; graph: SimGraph } | undefined {
    const place = this.machine.placeOf(job);
    if (place === undefined) return undefined;
    return { pipeline: this.pipeline(place.pipeline), index: place.index, graph: this.machine.graph(place.pipeline)! };
  }

  /**
   * Sometimes lets the creation of a stage's staging folder hang. Another master takes over, and the call takes effect only after the
   * pipeline's end.
   */
  hangsInOpen(job: string): boolean {
    const { world } = this.site;
    const stage = this.stageOf(job);
    if (stage === undefined || this.site.job(job).climate === 'gentle' || !world.strikes(8)) return false;
    const { pipeline, index, graph } = stage;
    const land = (): void => (pipeline.outcome === undefined ? world.later(500, land) : pipeline.open(index, graph));
    land();
    this.site.depose();
    return true;
  }

  private pipeline(id: string): SimPipeline {
    return this.site.pipelines.find((each) => each.id === id)!;
  }

  private obey(effect: PipelineEffect<SimPayloads>): void {
    const { master } = this;
    const { world } = this.site;
    if (effect.kind === 'journal') return master.queue({ ...effect, of: 'pipelines' });
    const pipeline = this.pipeline(effect.pipeline);
    const { id } = pipeline;
    switch (effect.kind) {
      case 'accepted':
        pipeline.accepted = true;
        return;
      case 'check':
        return this.call(
          () => undefined,
          pipeline.mistaken
            ? { kind: 'check-failed', pipeline: id, cause: 'not-found', reason: 'no such collection' }
            : { kind: 'checked', pipeline: id },
        );
      case 'start-stage':
        if (world.strikes(4)) return world.probes.sometimes('stage-deferred');
        return master.step({ kind: 'submit', job: effect.job, owner: 'ann', spec: effect.job });
      case 'cancel-stage': {
        const failed = pipeline.stages.some(({ job }) => job.outcome?.kind === 'failed');
        promise(failed || pipeline.cancelled, 'machine-faults-fail-no-job', effect);
        world.probes.sometimes('stage-cancelled');
        this.site.job(effect.job).cancelled = true;
        return master.step({ kind: 'cancel', job: effect.job, reason: effect.reason });
      }
      case 'release': {
        const graph = this.machine.graph(id)!;
        if (world.strikes(3)) this.site.depose();
        return this.call(() => pipeline.release(graph), { kind: 'released', pipeline: id });
      }
      case 'ended':
        return this.show(id);
      case 'evicted':
        return;
      default:
        return unreachable(effect);
    }
  }

  private call(action: () => void, answer: PipelineEvent<SimPayloads>): void {
    this.master.call(action, () => this.step(answer));
  }
}
