import { createHash } from 'node:crypto';
import path from 'node:path';
import {
  BUNDLE_BYTES_MAX,
  type JobSettings,
  parseSettings,
  resolveOutput,
  unknownSource,
  withSideFiles,
} from '@synod/engine';
import { isS3, resolvePlace } from '@synod/files';
import {
  collectionOf,
  isOrderedKey,
  KEY_BYTES_MAX,
  type mapreduceV1,
  Namespace,
  NAMESPACE_HEADER,
} from '@synod/messages';
import { lossIn, recordsPrefix } from '@synod/records';
import { SynodError } from '@synod/runtime';
import {
  type Base64,
  BUILT_IN_PROGRAMS,
  bytesOf,
  type JobSpec,
  type Place,
  type Program,
  type Source,
  sourcesOf,
} from '../job';
import { mergeAndReplace, mergeWithoutStore } from '../outputs';
import { PARTITIONS_MAX } from '../planning/sizes';

const NAME_LENGTH_MAX = 255;
const SETTINGS_LENGTH_MAX = 16_384;
export const GLOBS_MAX = 256;
export const INPUTS_MAX = 32;
/** Settings that only a user program can obey. */
const USER_SETTINGS = ['inputs', 'params', 'sideFiles', 'lookups', 'outputTable'] as const;
/** Maximum length of a path or glob, as in Linux. */
const PATH_LENGTH_MAX = 4_096;

/**
 * Checks a job request and converts it.
 * @throws {SynodError} `invalid-argument` if a field is invalid; the message names the field
 */
export function jobSpecOf(spec: mapreduceV1.JobSpec__Output | null, bundle = bundleOf(spec?.user)): JobSpec {
  if (spec === null) throw invalid('spec is missing');
  const sizes = sizesOf(spec);
  const program = programOf(spec, bundle);
  const given = givenSettings(spec);
  if (given.pipeline !== undefined) throw invalid('settings.pipeline is set, but stages is empty');
  const input: JobSpec['input'] =
    spec.inputs.length === 0
      ? inputOf(spec, given)
      : { kind: 'named', places: namedInputsOf(spec, (each) => inputOf(each, given)) };
  const settings = settingsOf(spec, given, program, input.kind === 'named' ? Object.keys(input.places) : []);
  const job: JobSpec = {
    program,
    input,
    output: outputOf(spec, settings),
    settings: { ...settings, ...(isS3(spec.output) && { outputInS3: true }) },
    ...sizes,
  };
  for (const source of sourcesOf(job)) checkCondition(source);
  return job;
}

export function sizesOf(spec: mapreduceV1.JobSpec__Output): Pick<JobSpec, 'reducers' | 'splitBytes'> {
  const splitBytes = Number(spec.splitBytes);
  if (splitBytes > 2 ** 40) throw invalid(`the split size of ${spec.splitBytes} bytes is above 1 TiB`);
  if (spec.reducers > PARTITIONS_MAX) throw invalid(`reducers ${spec.reducers} is above ${PARTITIONS_MAX}`);
  return { reducers: spec.reducers || undefined, splitBytes: splitBytes || undefined };
}

/**
 * Moves a job into the namespace of its call's header. Without a header, the settings alone name the namespace.
 * @throws {SynodError} `invalid-argument` if the settings or a stored prefix name another namespace
 */
export function specIn(namespace: Namespace, spec: mapreduceV1.JobSpec__Output): mapreduceV1.JobSpec__Output {
  if (namespace.isDefault) return spec;
  const { name } = namespace;
  const settings = givenSettings(spec);
  const outside = (field: string, advice: string): SynodError =>
    invalid(`${field} lies outside the namespace ${name} of the header ${NAMESPACE_HEADER}; ${advice}`);
  const isOutside = (place?: { readonly prefix: Buffer } | null): boolean =>
    !!place && Namespace.ofKey(place.prefix, isOrderedKey(place.prefix) ? 'collections' : 'keys').name !== name;
  if ((settings.namespace ?? name) !== name) throw outside('settings.namespace', 'leave one of them out');
  if ([spec, ...spec.inputs].some(({ store }) => isOutside(store))) throw outside('store.prefix', 'set input_prefix');
  if (isOutside(spec.storeOutput)) throw outside('store_output.prefix', 'set output_prefix');
  const collection = settings.outputCollection && Namespace.split(settings.outputCollection.collection);
  if (collection && collection.namespace.name !== name)
    throw outside('settings.outputCollection', `name the collection ${namespace.qualify(collection.name)}`);
  const stages = spec.stages.map((stage) => ({ ...stage, spec: stage.spec && specIn(namespace, stage.spec) }));
  return { ...spec, stages, settings: JSON.stringify({ ...settings, namespace: name }) };
}

export function checkCondition({ name, input, settings }: Source): void {
  if (settings.condition === undefined) return;
  const prefix = input.kind === 'store' ? bytesOf(input.prefix) : Buffer.alloc(0);
  const collection = collectionOf(prefix);
  if (collection === undefined || prefix.toString() !== recordsPrefix(collection))
    throw invalid(`the input${name && ` ${name}`} has a condition, so it must be a collection`);
}

/**
 * Returns the code of a user program together with its side files.
 * @throws {SynodError} `invalid-argument` if either is too large
 */
export function bundleOf(user: mapreduceV1.UserProgram__Output | null | undefined): Buffer | undefined {
  if (!user) return undefined;
  const { bundle, sideFiles } = user;
  if (bundle.length === 0) throw invalid('user.bundle is empty');
  if (bundle.length > BUNDLE_BYTES_MAX)
    throw invalid(`user.bundle has ${bundle.length} bytes, more than ${BUNDLE_BYTES_MAX}; leave large data out of it`);
  for (const { fileName } of sideFiles) {
    if (!/^[^/\0]+$/.test(fileName) || /^\.\.?$/.test(fileName) || Buffer.byteLength(fileName) > NAME_LENGTH_MAX)
      throw invalid(`user.side_files: ${JSON.stringify(fileName.slice(0, NAME_LENGTH_MAX))} is not the name of a file`);
  }
  return withSideFiles(bundle, sideFiles);
}

export function givenSettings(spec: mapreduceV1.JobSpec__Output): JobSettings {
  if (spec.settings.length > SETTINGS_LENGTH_MAX)
    throw invalid(
      `settings is longer than ${SETTINGS_LENGTH_MAX} characters; put a large parameter into a side file, or shorten the condition`,
    );
  const settings = parseSettings(spec.settings);
  const loss = lossIn(spec.settings);
  if (loss !== undefined) throw invalid(`in settings, ${loss}`);
  return settings;
}

/** @param names names of the job's inputs */
export function settingsOf(
  spec: mapreduceV1.JobSpec__Output,
  settings: JobSettings,
  program: Program,
  names: readonly string[],
): JobSettings {
  const unknown = Object.keys(settings.inputs ?? {}).find((name) => !names.includes(name));
  if (unknown !== undefined) throw unknownSource(unknown, names);
  if (program.kind === 'user') {
    const sideFiles = spec.user?.sideFiles.length === 0 ? undefined : true;
    const inputs =
      names.length === 0 ? undefined : { ...Object.fromEntries(names.map((name) => [name, {}])), ...settings.inputs };
    return parseSettings(JSON.stringify({ ...settings, sideFiles, inputs }));
  }
  if (settings.outputCollection !== undefined)
    throw invalid('a built-in program emits no records, so it cannot write a collection');
  const unusable = names.length > 0 ? 'inputs' : USER_SETTINGS.find((name) => name in settings);
  if (unusable !== undefined) throw invalid(`a built-in program takes no ${unusable}`);
  if (program.name === 'grep' && settings.pattern === undefined) throw invalid('grep needs a pattern');
  return { ...settings, mapOnly: program.name === 'grep' };
}

export function programOf(spec: mapreduceV1.JobSpec__Output, bundle: Buffer | undefined): Program {
  if (spec.program === 'user' && spec.user && bundle) {
    const { name } = spec.user;
    return {
      kind: 'user',
      name: name === '' ? 'user' : name.slice(0, NAME_LENGTH_MAX),
      sha256: createHash('sha256').update(bundle).digest('hex'),
    };
  }
  for (const [name, builtIn] of Object.entries(BUILT_IN_PROGRAMS)) {
    if (spec.builtIn === builtIn) return { kind: 'built-in', name: name as keyof typeof BUILT_IN_PROGRAMS };
  }
  throw invalid('program is missing: built_in or user');
}

export function namedInputsOf<T>(
  spec: mapreduceV1.JobSpec__Output,
  convert: (input: mapreduceV1.NamedInput__Output) => T,
): Record<string, T> {
  const { inputs } = spec;
  if (spec.inputPrefix !== undefined) throw invalid('inputs and input_prefix are both set; choose one');
  if (spec.input !== undefined) throw invalid(`inputs and ${spec.input} are both set; choose one`);
  if (inputs.length > INPUTS_MAX) throw invalid(`a job may have at most ${INPUTS_MAX} inputs`);
  const places = Object.fromEntries(inputs.map((input) => [input.name, convert(input)]));
  if (Object.keys(places).length < inputs.length) throw invalid('two inputs have the same name');
  return places;
}

export function inputOf(spec: Omit<mapreduceV1.NamedInput__Output, 'name'>, settings: JobSettings): Place {
  const namespace = Namespace.of(settings.namespace);
  if (spec.inputPrefix !== undefined) {
    if (spec.input !== undefined) throw invalid(`input_prefix and ${spec.input} are both set; choose one`);
    return {
      kind: 'store',
      prefix: prefixOf('input_prefix', namespace.keys.add(Buffer.from(spec.inputPrefix)), namespace),
    };
  }
  if (spec.input === 'stage') throw invalid('only a stage of a pipeline can read a stage');
  if (spec.input === 'store' && spec.store)
    return { kind: 'store', prefix: inputPrefixOf(spec.store.prefix, namespace) };
  if (spec.input !== 'files' || !spec.files) throw invalid('input is missing: input_prefix, files or store');
  return { kind: 'files', glob: globOf(spec.files) };
}

function globOf({ glob, globs }: mapreduceV1.FileInput__Output): string | string[] {
  if (globs.length === 0) checkPath('files.glob', glob);
  else if (glob !== '') throw invalid('files.glob and files.globs are both set; choose one');
  if (globs.length > GLOBS_MAX)
    throw invalid(`files.globs has more than ${GLOBS_MAX} paths; use a folder or a pattern`);
  for (const each of globs) checkPath('files.globs', each);
  return globs.length === 0 ? glob : globs;
}

export function outputOf(spec: mapreduceV1.JobSpec__Output, settings: JobSettings): JobSpec['output'] {
  const output = outputPlaceOf(spec, settings);
  if (!spec.merge) return output;
  if (settings.replace === true) throw mergeAndReplace();
  if (output.kind !== 'store') throw mergeWithoutStore();
  return { ...output, merge: true };
}

function outputPlaceOf(
  { output, storeOutput, outputPrefix }: mapreduceV1.JobSpec__Output,
  { outputCollection, namespace: name }: JobSettings,
): JobSpec['output'] {
  const namespace = Namespace.of(name);
  if (outputPrefix !== undefined) {
    if (output !== '' || storeOutput || outputCollection !== undefined)
      throw invalid('output_prefix and another output are both set; choose one');
    // An empty text is usually an unset variable.
    if (outputPrefix === '') throw invalid('output_prefix is empty, so the job could overwrite any key; name a prefix');
    const prefix = namespace.keys.add(Buffer.from(outputPrefix));
    return { kind: 'store', prefix: prefixOf('output_prefix', prefix, namespace) };
  }
  if (outputCollection !== undefined) {
    const prefix = Buffer.from(recordsPrefix(outputCollection.collection));
    if (output !== '' || storeOutput?.prefix.equals(prefix) === false)
      throw invalid('settings.outputCollection and another output are both set; choose one');
    checkInside('settings.outputCollection', prefix, namespace);
    return { kind: 'store', prefix: prefix.toString('base64') };
  }
  if (storeOutput && output !== '') throw invalid('output and store_output are both set; choose one');
  if (storeOutput) return { kind: 'store', prefix: prefixOf('store_output.prefix', storeOutput.prefix, namespace) };
  if (output === '') throw invalid('output is missing: output_prefix, output or store_output');
  checkPath('output', output);
  return { kind: 'folder', path: resolveOutput(output) };
}

/** Checks the stored prefix of an input, which may also be that of a collection. */
function inputPrefixOf(prefix: Buffer, namespace: Namespace): Base64 {
  const collection = collectionOf(prefix);
  if (collection === undefined || prefix.indexOf(recordsPrefix(collection)) !== 0)
    return prefixOf('store.prefix', prefix, namespace);
  checkInside('store.prefix', prefix, namespace);
  return prefix.toString('base64');
}

/** Checks a stored prefix of keys. */
function prefixOf(field: string, prefix: Buffer, namespace: Namespace): Base64 {
  const { keys } = namespace;
  if (!namespace.isDefault) checkInside(field, prefix, namespace, 'keys');
  keys.checkPrefix(keys.remove(prefix), field);
  checkLength(field, prefix);
  return prefix.toString('base64');
}

/** Refuses a stored prefix of another namespace than the job's. A drop of that namespace would not know of the job. */
function checkInside(
  field: string,
  prefix: Buffer,
  { name }: Namespace,
  part: 'keys' | 'collections' = 'collections',
): void {
  checkLength(field, prefix);
  if (Namespace.ofKey(prefix, part).name === name) return;
  throw invalid(`${field} lies outside the namespace of the job; submit the job in the namespace of its data`);
}

function checkLength(field: string, prefix: Buffer): void {
  if (prefix.length > KEY_BYTES_MAX) throw invalid(`${field} is longer than ${KEY_BYTES_MAX} bytes`);
}

function checkPath(field: string, text: string): void {
  if (text.length > PATH_LENGTH_MAX) throw invalid(`${field} is longer than ${PATH_LENGTH_MAX} characters`);
  if (text.includes('\0')) throw invalid(`${field} contains a NUL character`);
  resolvePlace(text); // Refuses an unknown or invalid URL.
  if (!path.isAbsolute(text) && !isS3(text)) throw invalid(`${field} ${JSON.stringify(text)} is not an absolute path`);
}

export function invalid(message: string): SynodError {
  return new SynodError('invalid-argument', message);
}
