import type { JobOutcome, PipelineGraph, PipelinePayloads, PipelineView } from '@synod/mapreduce';
import { type JobWorld, promise } from './job-world';
import { SimJob } from './sim-job';

const STAGES_MAX = 6;

/** Rare states that the simulations of pipelines must reach. */
export const PIPELINE_STATES: readonly string[] = [
  'pipeline-succeeded',
  'pipeline-failed',
  'pipeline-cancelled',
  'pipeline-cancelled-too-late',
  'stage-deferred',
  'stage-cancelled',
  'stage-evicted',
  'stage-ended-before-takeover',
  'scratch-came-back',
];

export interface SimPayloads extends PipelinePayloads {
  readonly pipeline: { readonly readTs: number };
}

export type SimGraph = PipelineGraph<SimPayloads>;

/** Shared file system. Each scratch folder holds the rows of the stages that have committed, by stage name. */
export type SimScratch = Map<string, Map<string, string>>;

/**
 * Simulated pipeline, from the user's point of view. The rows of a stage are a text that names the stage, the snapshot that it has read and
 * the rows of its inputs. So the output shows any stage that has read too early, too late or from another snapshot.
 */
export class SimPipeline {
  readonly stages: readonly { readonly name: string; readonly job: SimJob; readonly after: readonly number[] }[];
  /** Whether the check before the first stage finds a mistake. */
  readonly mistaken: boolean;
  accepted = false;
  cancelled = false;
  outcome: JobOutcome | undefined;
  /** Graph in the journal. Each repeat of the submission proposes another snapshot and another scratch folder. */
  private graph: SimGraph | undefined;
  private snapshotHeld = true;
  private readonly started = new Set<string>();
  private readonly inputs = new Map<number, string>();
  private readonly committed = new Set<number>();
  private readonly outputs = new Map<string, string>();

  constructor(
    private readonly world: JobWorld,
    readonly id: string,
    climate: SimJob['climate'],
    private readonly scratch: SimScratch,
  ) {
    const { random } = world;
    const afters = Array.from({ length: random.between(1, STAGES_MAX) }, (_, index) =>
      Array.from({ length: index }, (_, earlier) => earlier).filter(() => random.chance(2, 5)),
    );
    this.stages = afters.map((after, index) => {
      const role = afters.some((other) => other.includes(index)) ? 'scratch-stage' : 'final-stage';
      return { name: `s${index}`, job: new SimJob(world, `${id}-s${index}`, climate, role), after };
    });
    this.mistaken = random.chance(1, 20);
  }

  propose(): SimGraph {
    const { id: pipeline, world } = this;
    const stages = this.stages.map(({ name, job, after }) => ({ name, job: job.id, after }));
    return { pipeline, owner: 'ann', spec: { readTs: world.events }, stages, scratch: `${pipeline}-${world.events}` };
  }

  /** Notes that the journal has taken the pipeline. */
  journaled(graph: SimGraph): void {
    promise(this.graph === undefined, 'one-snapshot', [this.graph, graph]);
    this.graph = graph;
  }

  /** Notes that the journal has taken the job of a stage. The attempts of a deposed master to do so have no effect. */
  stageJournaled(job: string): void {
    promise(!this.started.has(job), 'finished-stage-runs-once', job);
    promise(this.graph !== undefined && this.outcome === undefined && !this.mistaken, 'stages-run-in-their-time', job);
    this.started.add(job);
  }

  /** Creates the staging folder of a stage, as even a deposed master can. The stage's tasks begin to read afterwards. */
  open(index: number, graph: SimGraph): void {
    if (!this.inputs.has(index)) this.inputs.set(index, this.read(index, graph));
    if (this.stages[index]!.job.role !== 'scratch-stage' || this.scratch.has(graph.scratch!)) return;
    if (this.outcome !== undefined) this.world.probes.sometimes('scratch-came-back');
    this.scratch.set(graph.scratch!, new Map());
  }

  /** Publishes the rows of a stage. Its inputs must have stayed the same while its tasks ran. */
  commit(index: number, graph: SimGraph): void {
    if (this.committed.has(index)) return;
    this.committed.add(index);
    const { name, job } = this.stages[index]!;
    const rows = this.read(index, graph) === this.inputs.get(index) ? this.inputs.get(index)! : 'changed';
    (job.role === 'scratch-stage' ? this.scratch.get(graph.scratch!) : this.outputs)?.set(name, rows);
  }

  release(graph: SimGraph): void {
    this.snapshotHeld = false;
    this.scratch.delete(graph.scratch!);
  }

  /** Checks the final state that a master has reported to the client. */
  ended(view: PipelineView<SimPayloads>): void {
    const { outcome, jobs } = view;
    if (outcome === undefined) return;
    this.outcome ??= outcome;
    promise(JSON.stringify(outcome) === JSON.stringify(this.outcome), 'job-outcome-is-final', [this.outcome, outcome]);
    const shown = jobs.map((job) => job?.outcome);
    const real = this.stages.map(({ job }) => (this.started.has(job.id) ? (job.outcome ?? 'running') : undefined));
    promise(JSON.stringify(shown) === JSON.stringify(real), 'stages-end-with-their-pipeline', [shown, real]);
    // A late `open` of a deposed master can leave an empty folder, which a sweep removes.
    promise(!this.scratch.get(view.scratch!)?.size, 'no-scratch-outlives-the-end', view.scratch);
    this.world.probes.sometimes(`pipeline-${outcome.kind}`);
    if (outcome.kind === 'succeeded') return this.checkOutputs(view.spec.readTs);
    const deserved = this.deserves(outcome) && !shown.every((each) => each?.kind === 'succeeded');
    promise(deserved, 'machine-faults-fail-no-job', [outcome, shown]);
  }

  private deserves(outcome: JobOutcome): boolean {
    if (outcome.kind !== 'failed') return this.cancelled;
    const blames = ({ name, job }: SimPipeline['stages'][number]): boolean =>
      job.outcome?.kind === 'failed' &&
      outcome.reason === `stage ${name}: ${job.outcome.reason}` &&
      outcome.record === job.outcome.record;
    return this.mistaken || this.stages.some(blames);
  }

  private checkOutputs(readTs: number): void {
    const rowsOf = (index: number): string => rows(index, readTs, this.stages[index]!.after.map(rowsOf));
    const expected = this.stages.flatMap(({ name, job }, index) =>
      job.role === 'final-stage' ? [[name, rowsOf(index)]] : [],
    );
    const output = [...this.outputs].sort();
    promise(output.join() === expected.join(), 'output-equals-sequential', { pipeline: this.id, output, expected });
    promise(readTs === this.graph?.spec.readTs, 'one-snapshot', [readTs, this.graph]);
    if (this.cancelled) this.world.probes.sometimes('pipeline-cancelled-too-late');
  }

  private read(index: number, { spec, scratch }: SimGraph): string {
    const earlier = this.stages[index]!.after.map((each) => this.scratch.get(scratch!)?.get(`s${each}`) ?? 'missing');
    return rows(index, this.snapshotHeld ? spec.readTs : 'expired', earlier);
  }
}

function rows(stage: number, snapshot: number | string, inputs: readonly string[]): string {
  return `s${stage}@${snapshot}(${inputs.join(' ')})`;
}
