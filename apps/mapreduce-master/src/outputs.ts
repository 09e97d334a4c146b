// Invariant `no-output-mixes-two-runs`: a job writes into a prefix or a collection that holds data only if that is its input, or if the
// submitter has chosen to merge.
import { isOrderedKey, Namespace } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import { type Acceptance, type AcceptedJob, bytesOf, inputPrefixes, type JobSpec, rewriteOf } from './job';
import { allInputPrefixes, isPipeline, type PipelineSpec } from './pipeline';

/** Prefix or collection that a job or a stage writes. */
export interface StoreOutput {
  readonly prefix: Buffer;
  /** True if the output must be empty at the start, and has no other writer. */
  readonly isNew: boolean;
  /** Name of the stage, if the output belongs to a pipeline. */
  readonly stage?: string;
}

/** Returns the outputs in the store of a job or a pipeline. */
export function storeOutputsOf(spec: JobSpec | PipelineSpec, { guardsOutputs }: Guarded): StoreOutput[] {
  const inputs = isPipeline(spec) ? allInputPrefixes(spec) : inputPrefixes(spec);
  const writers = isPipeline(spec) ? spec.stages : [{ name: undefined, output: spec.output }];
  return writers.flatMap(({ name, output }) => {
    if (output?.kind !== 'store') return [];
    const prefix = bytesOf(output.prefix);
    const isNew = guardsOutputs === true && output.merge !== true && !inputs.some((input) => input.equals(prefix));
    return { prefix, isNew, ...(name !== undefined && { stage: name }) };
  });
}

type Guarded = Pick<Acceptance, 'guardsOutputs'>;

/** Acceptance that every new submission will get. */
export const GUARDED: Guarded = { guardsOutputs: true };

/** Reports whether the output of a job or a stage is a new prefix or collection. A stage may rewrite the input of any other stage. */
export function hasNewOutput(job: AcceptedJob): boolean {
  const { output } = job;
  if (output.kind !== 'store' || rewriteOf(job)?.prefixes.includes(output.prefix) === true) return false;
  return storeOutputsOf(job, job).some(({ isNew }) => isNew);
}

/** Reports whether two outputs may get the same key. A short prefix reaches neither other namespaces nor collections. */
export function overlap({ prefix: a }: StoreOutput, { prefix: b }: StoreOutput): boolean {
  if (!a.subarray(0, b.length).equals(b.subarray(0, a.length))) return false;
  return isOrderedKey(a) === isOrderedKey(b) && Namespace.ofKey(a).name === Namespace.ofKey(b).name;
}

/**
 * Refuses two stages that write one place, unless it is new. Each stage lists only its own keys, so nothing would find a repeat.
 * @throws {SynodError} `invalid-argument`
 */
export function checkSharedOutputs(spec: JobSpec | PipelineSpec): void {
  const outputs = storeOutputsOf(spec, GUARDED);
  for (const [index, later] of outputs.entries()) {
    const rival = outputs.slice(0, index).find((other) => !(other.isNew && later.isNew) && overlap(other, later));
    if (rival === undefined) continue;
    throw new SynodError(
      'invalid-argument',
      `stages ${rival.stage} and ${later.stage} write the same prefix or collection, which the pipeline reads or merges into; join their rows with union, and write them once`,
    );
  }
}

/**
 * Returns a job or a pipeline that merges into all its outputs in the store.
 * @throws {SynodError} `invalid-argument` if it has none
 */
export function merging<Spec extends JobSpec | PipelineSpec>(spec: Spec): Spec {
  if (storeOutputsOf(spec, GUARDED).length === 0) throw mergeWithoutStore();
  const merged = <Writer extends { readonly output?: JobSpec['output'] | undefined }>(writer: Writer): Writer =>
    writer.output?.kind === 'store' ? { ...writer, output: { ...writer.output, merge: true } } : writer;
  return isPipeline(spec) ? { ...spec, stages: spec.stages.map(merged) } : (merged<JobSpec>(spec) as Spec);
}

export function mergeWithoutStore(): SynodError {
  return new SynodError(
    'invalid-argument',
    'merge is for an output into a prefix or a collection; a folder must be new',
  );
}
