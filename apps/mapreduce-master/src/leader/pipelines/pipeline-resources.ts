import type { JobId, PipelineEvent } from '@synod/mapreduce';
import type { Acceptance } from '../../job';
import {
  type AcceptedPipeline,
  earlierStagesOf,
  type Graph,
  graphOf,
  type PipelinePayloads,
  type PipelineSpec,
} from '../../pipeline';
import { briefly, type Submission } from '../admission';
import type { ResourcePorts } from '../../ports';
import type { Run } from '../run';
import { PipelineChecks } from './pipeline-checks';
import type { Scratch } from './scratch';
import type { SharedFiles } from './shared-files';

type Answer = Promise<PipelineEvent<PipelinePayloads>>;

/**
 * Checks the files of a submitted pipeline.
 * @returns the graph, and whether the search for the input files has ended
 * @throws {SynodError} the errors of a job; `failed-precondition` without a place for scratch data
 */
export async function preparePipeline(
  ports: ResourcePorts,
  id: JobId,
  { spec, owner, checkPath }: Submission<PipelineSpec>,
  acceptance: Acceptance,
  scratch: Scratch,
  termEnded: AbortSignal,
): Promise<{ graph: Graph; searched: boolean }> {
  const root = spec.stages.some(({ output }) => output === undefined) ? await scratch.probe(id) : undefined;
  const checks = new PipelineChecks(ports, id, owner, spec);
  const searched = await briefly(ports.timers, termEnded, (signal) =>
    checks.inputFiles(spec.stages, checkPath, signal).then(() => true),
  );
  await checks.outputFolders();
  const nonce = ports.random.bytes(6).toString('hex');
  return { graph: graphOf(id, { ...spec, ...acceptance }, nonce, root), searched: searched === true };
}

/** Inputs, outputs and scratch data of a running pipeline. Carries out the machine's effects `check` and `release`. */
export class PipelineResources {
  /** @param searched whether the admission has found the input files of all stages */
  constructor(
    private readonly ports: ResourcePorts,
    private readonly run: Run<AcceptedPipeline>,
    readonly graph: Graph,
    private readonly searched: boolean,
  ) {}

  async check(): Answer {
    const { ports, run } = this;
    const { pipeline, owner, spec } = this.graph;
    const signal = run.abandoned;
    const checks = new PipelineChecks(ports, pipeline, owner, spec);
    // The first stages start at once, and search for their own files. But they skip all output folders, also one that holds an input.
    const replaces = spec.stages.some(({ settings }) => settings.replace === true);
    const unsearched = this.searched ? [] : spec.stages.filter((it) => replaces || earlierStagesOf(it).length > 0);
    try {
      await run.persist(signal, () => checks.placesInStore(spec));
      if (unsearched.length > 0)
        await run.persist(signal, async () =>
          checks.inputFiles(unsearched, await ports.folders.checkFor(owner), signal),
        );
      run.checked.abort();
      return { kind: 'checked', pipeline };
    } catch (error) {
      return { kind: 'check-failed', pipeline, ...run.failure('read the input', error) };
    }
  }

  async release(scratch: Scratch, files: SharedFiles): Answer {
    const { pipeline, scratch: folder } = this.graph;
    if (folder !== undefined) await this.run.cleanUp('remove the scratch data', () => scratch.remove(folder));
    return { kind: 'released', pipeline, remains: { files: files.digestsOf(pipeline) } };
  }
}
