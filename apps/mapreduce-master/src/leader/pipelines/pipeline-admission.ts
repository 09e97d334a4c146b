import type { JobId } from '@synod/mapreduce';
import { SynodError } from '@synod/runtime';
import { acceptanceOf, type Admission, briefly, refusalOf, type Submission } from '../admission';
import type { Bundles } from '../bundles';
import type { ResourcePorts } from '../job-resources';
import { checkParams } from '../value-format';
import { allInputPrefixes, type Graph, graphOf, type PipelineSpec } from '../../pipeline';
import { PipelineChecks } from './pipeline-checks';
import type { Scratch } from './scratch';

/**
 * Limits on all unfinished pipelines together. A pipeline frees its room only after its stages have run, so pipelines have a budget of
 * their own, and can never take the room that their stages need.
 */
export const PIPELINES_MAX = 200;
const JOURNAL_BYTES_MAX = 128 * 2 ** 20;
/** Estimated size of a finished stage's journal entry. */
const STAGE_BYTES = 4_096;

/** Validates submitted pipelines before they start. Reserves the outputs of all stages, and some journal space. */
export class PipelineAdmission {
  private readonly bytes = new Map<JobId, number>();

  constructor(
    private readonly ports: ResourcePorts,
    private readonly jobs: Admission,
    private readonly bundles: Bundles,
    private readonly scratch: Scratch,
    private readonly termEnded: AbortSignal,
  ) {}

  /**
   * Prepares a pipeline for the machine.
   * @returns the graph, and whether the search for the input files has ended
   * @throws {SynodError} the errors of a job; `failed-precondition` without a place for scratch data
   */
  async admit(id: JobId, submission: Submission<PipelineSpec>): Promise<{ graph: Graph; searched: boolean }> {
    await this.jobs.claim(id, submission);
    try {
      this.reserve(id, submission.spec);
      await this.jobs.refuseUnfitOutputs(submission);
      return await this.prepare(id, submission);
    } catch (cause) {
      this.release(id);
      throw refusalOf(this.ports, id, cause);
    }
  }

  /** Takes over a pipeline from a previous leader. */
  inherit({ pipeline, spec }: Graph): void {
    this.jobs.inherit(pipeline, spec);
    this.bytes.set(pipeline, this.bytesOf(spec));
  }

  release(id: JobId): void {
    this.jobs.release(id);
    this.bytes.delete(id);
  }

  private reserve(id: JobId, spec: PipelineSpec): void {
    if (this.bytes.size >= PIPELINES_MAX)
      throw new SynodError('overloaded', `${PIPELINES_MAX} pipelines are running or waiting; try again later`);
    const used = [...this.bytes.values()].reduce((sum, bytes) => sum + bytes, 0);
    const own = this.bytesOf(spec);
    if (used > 0 && used + own + this.bundles.bytes > JOURNAL_BYTES_MAX)
      throw new SynodError('overloaded', 'other pipelines fill the journal; wait until some have ended');
    this.bytes.set(id, own);
  }

  private bytesOf(spec: PipelineSpec): number {
    return JSON.stringify(spec).length + spec.stages.length * STAGE_BYTES;
  }

  private async prepare(id: JobId, submission: Submission<PipelineSpec>) {
    const { ports } = this;
    const { spec, checkPath } = submission;
    const { program, settings, stages } = spec;
    await checkParams([settings, ...stages.map((stage) => stage.settings)], ports.store);
    const root = stages.some(({ output }) => output === undefined) ? await this.scratch.probe(id) : undefined;
    const readsStore = allInputPrefixes(spec).length > 0 || stages.some((stage) => stage.settings.lookups === true);
    const readTs = readsStore ? String(await ports.store.openSnapshot()) : undefined;
    const checks = new PipelineChecks(ports, id, submission.owner);
    const searched = await briefly(ports.timers, this.termEnded, (signal) =>
      checks.inputFiles(stages, checkPath, signal).then(() => true),
    );
    await checks.outputFolders(spec);
    const accepted = { program, settings, stages, ...acceptanceOf(ports, submission, readTs) };
    return { graph: graphOf(id, accepted, ports.random.bytes(6).toString('hex'), root), searched: searched === true };
  }
}
