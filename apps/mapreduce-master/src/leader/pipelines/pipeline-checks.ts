import { jobOutput, type PathCheck } from '@synod/engine';
import { confinedFiles, S3Error } from '@synod/files';
import type { JobId } from '@synod/mapreduce';
import { SynodError } from '@synod/runtime';
import { bytesOf, placeText, sourcesOf } from '../../job';
import { jobError } from '../job-error';
import type { ResourcePorts } from '../../ports';
import { replacedFoldersOf, storeOutputsOf } from '../../outputs';
import { findInputs } from '../../planning/job-plan';
import { holdsRows } from './pipeline-retry';
import {
  type AcceptedPipeline,
  keptStagesOf,
  outputFoldersOf,
  type PipelineSpec,
  type StageSpec,
  withoutScratch,
} from '../../pipeline';

/** Looks for mistakes in all stages of a pipeline before any stage runs. Each error names its stage. */
export class PipelineChecks {
  constructor(
    private readonly ports: ResourcePorts,
    private readonly id: JobId,
    private readonly owner: string,
    private readonly spec: PipelineSpec,
  ) {}

  /** @throws {SynodError} `already-exists` if an output folder exists; `failed-precondition` if it cannot be created */
  outputFolders(): Promise<void> {
    const allowed = this.ports.folders.allowedFor(this.owner);
    return this.each(this.spec.stages, 'create the output', async ({ output, settings: { replace = false } }) => {
      if (output?.kind === 'folder')
        await jobOutput(this.ports.fileSystem, output.path, this.id, { allowed, replace }).probe();
    });
  }

  /** @throws {SynodError} `not-found` if a glob matches nothing; `permission-denied` */
  inputFiles(stages: readonly StageSpec[], checkPath: PathCheck, signal: AbortSignal): Promise<void> {
    const replaced = replacedFoldersOf(this.spec);
    const parent = { outputFolders: outputFoldersOf(this.spec).filter((folder) => !replaced.includes(folder)) };
    return this.each(stages, 'read the input', async (stage) => {
      const files = await confinedFiles(this.ports.fileSystem, this.ports.folders.allowedFor(this.owner));
      await findInputs({ ...withoutScratch(stage), parent }, files, checkPath, { signal, replaced });
    });
  }

  /** Checks the places in the store that the stages read and write. Needs the token of an accepted pipeline. */
  async placesInStore(pipeline: AcceptedPipeline): Promise<void> {
    const { stages, readTs = '0', token } = pipeline;
    const outputs = storeOutputsOf(pipeline, pipeline);
    const { store } = this.ports;
    await this.each(keptStagesOf(pipeline), 'read the store', async ({ output, finished }) => {
      if (output?.kind !== 'store' || finished.rows === 0 || (await holdsRows(store, bytesOf(output.prefix), token)))
        return;
      const place = placeText(bytesOf(output.prefix));
      throw new SynodError(
        'failed-precondition',
        `the finished output ${place} is empty now; submit the pipeline again, with --replace or replace: true`,
      );
    });
    await this.each(stages, 'read the store', async (stage) => {
      for (const { input, settings } of sourcesOf(withoutScratch(stage))) {
        if (input.kind !== 'store') continue;
        const { condition, unchecked } = settings;
        await store.checkInput({ prefix: bytesOf(input.prefix), condition, unchecked, readTs: BigInt(readTs), token });
      }
      if (stage.output?.kind === 'store') await store.checkOutput({ token, settings: stage.settings });
      const output = outputs.find((each) => each.stage === stage.name);
      if (output?.isNew === true) await store.checkEmpty(output.prefix, token);
    });
  }

  private async each<Stage extends StageSpec>(
    stages: readonly Stage[],
    action: string,
    check: (stage: Stage) => Promise<void>,
  ): Promise<void> {
    for (const stage of stages) {
      try {
        await check(stage);
      } catch (cause) {
        const error = jobError(this.ports.log, this.id, action, cause);
        // The caller tells a fault of S3 from a fault of this master by the class.
        throw error instanceof S3Error && error.kind === 'unavailable' ? error : inStage(stage.name, error);
      }
    }
  }
}

/** Returns an error with the name of a stage before its message. */
export function inStage(name: string, { kind, message, details }: SynodError): SynodError {
  return new SynodError(kind, `stage ${name}: ${message}`, details);
}
