// Invariant `no-output-mixes-two-runs`: a job writes into a prefix or a collection that holds data only if that is its input, or if the
// submitter has chosen to merge or to replace.
import { isOrderedKey, Namespace } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import { type Acceptance, type AcceptedJob, bytesOf, type JobSpec, placeText, rewriteOf } from './job';
import { inputPrefixesOf, isPipeline, type Part, partsOf, type PipelineSpec } from './pipeline';

/** Prefix or collection that a job or a stage writes. */
export interface StoreOutput {
  readonly prefix: Buffer;
  /** True if the output must be empty at the start. */
  readonly isNew: boolean;
  /** True if the output is new or replaced, so that no other job may write it. */
  readonly isExclusive: boolean;
  /** Name of the stage, if the output belongs to a pipeline. */
  readonly stage?: string;
}

/** Returns the outputs in the store of a job or a pipeline. */
export function storeOutputsOf(spec: JobSpec | PipelineSpec, { guardsOutputs }: Guarded): StoreOutput[] {
  const inputs = inputPrefixesOf(spec);
  const writers = isPipeline(spec) ? spec.stages : [{ ...spec, name: undefined }];
  return writers.flatMap(({ name, output, settings: { replace = false } }) => {
    if (output?.kind !== 'store') return [];
    const prefix = bytesOf(output.prefix);
    const mayHoldData = replace || output.merge === true || inputs.some((input) => input.equals(prefix));
    const isNew = guardsOutputs === true && !mayHoldData;
    return { prefix, isNew, isExclusive: isNew || replace, ...(name !== undefined && { stage: name }) };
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

/** Reports whether two prefixes may hold the same key. A short prefix reaches neither other namespaces nor collections. */
export function overlap(
  { prefix: a }: Pick<StoreOutput, 'prefix'>,
  { prefix: b }: Pick<StoreOutput, 'prefix'>,
): boolean {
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
      `stages ${rival.stage} and ${later.stage} write the same prefix or collection, which the pipeline reads, merges into or replaces; join their rows with union, and write them once`,
    );
  }
}

/** Returns the folders that the submitter has chosen to replace. A stage leaves the check of its inputs against them to its pipeline. */
export function replacedFoldersOf(spec: (JobSpec | PipelineSpec) & Pick<AcceptedJob, 'parent'>): string[] {
  const replacing = spec.parent === undefined ? partsOf(spec).filter(({ settings }) => settings.replace === true) : [];
  return replacing.flatMap(({ output }) => (output?.kind === 'folder' ? [output.path] : []));
}

/**
 * Refuses to replace a place in the store that overlaps an input (invariant `replace-deletes-no-input`).
 * @throws {SynodError} `invalid-argument`
 */
export function checkReplacedOutputs(spec: JobSpec | PipelineSpec): void {
  for (const output of storeOutputsOf(spec, GUARDED).filter(({ isNew, isExclusive }) => isExclusive && !isNew)) {
    const input = inputPrefixesOf(spec).find((prefix) => overlap({ prefix }, output));
    if (input === undefined) continue;
    throw new SynodError(
      'invalid-argument',
      `the output ${placeText(output.prefix)} overlaps the input ${placeText(input)}, and replace would delete there; choose another output, or leave replace out to rewrite the input`,
    );
  }
}

/**
 * Returns a job or a pipeline that merges into all its outputs in the store.
 * @throws {SynodError} `invalid-argument` if it has none
 */
export function merging<Spec extends JobSpec | PipelineSpec>(spec: Spec): Spec {
  if (storeOutputsOf(spec, GUARDED).length === 0) throw mergeWithoutStore();
  return withWriters(spec, ({ output, settings }) =>
    output?.kind === 'store'
      ? { output: { ...output, merge: true }, settings: { ...settings, replace: undefined } }
      : {},
  );
}

/** Returns a job or a pipeline that replaces all its outputs. */
export function replacing<Spec extends JobSpec | PipelineSpec>(spec: Spec): Spec {
  return withWriters(spec, ({ output, settings }) => ({
    output: output?.kind === 'store' ? { kind: 'store', prefix: output.prefix } : output,
    settings: output === undefined ? settings : { ...settings, replace: true },
  }));
}

type Writer = Pick<Part, 'output' | 'settings'>;

function withWriters<Spec extends JobSpec | PipelineSpec>(
  spec: Spec,
  change: (writer: Writer) => Partial<Writer>,
): Spec {
  if (!isPipeline(spec)) return { ...spec, ...change(spec) };
  return { ...spec, stages: spec.stages.map((stage) => ({ ...stage, ...change(stage) })) };
}

export function mergeWithoutStore(): SynodError {
  return new SynodError(
    'invalid-argument',
    'merge is for an output into a prefix or a collection; a folder must be new, or be replaced',
  );
}

export function mergeAndReplace(): SynodError {
  return new SynodError('invalid-argument', 'merge and replace are both set; choose one');
}
