import {
  type CollectionOutput,
  type JobSettings,
  paramTexts,
  type PreparedProgram,
  prepareProgram,
  readSideFiles,
  unknownSource,
} from '@synod/engine';
import { resolvePlace } from '@synod/files';
import { escapeGlob } from '@synod/mapreduce';
import { collectionOf, collectionPrefix, type mapreduceV1, Namespace } from '@synod/messages';
import { checkName, recordsPrefix } from '@synod/records';
import { SynodError } from '@synod/runtime';

const BUILT_INS = {
  wordcount: 'BUILT_IN_PROGRAM_WORDCOUNT',
  index: 'BUILT_IN_PROGRAM_INDEX',
  grep: 'BUILT_IN_PROGRAM_GREP',
  sort: 'BUILT_IN_PROGRAM_SORT',
} as const;
const STORE = 'store:';
const COLLECTION = 'collection:';

type BuiltInProgram = keyof typeof BUILT_INS;

/**
 * Program, input and output of a job. A field that is set overrides the program's default. Relative paths are resolved against the current
 * working directory.
 */
export interface JobRequest {
  readonly program: BuiltInProgram | (Partial<PreparedProgram> & Pick<PreparedProgram, 'name' | 'bundle'>);
  /** Glob pattern for files, a folder, a list of those, `store:PREFIX` or `collection:NAME`. */
  readonly input?: string | readonly string[] | undefined;
  /** Places of the program's named inputs, in the form of `input`. */
  readonly inputs?: Readonly<Record<string, NonNullable<JobRequest['input']>>> | undefined;
  /** Conditions as JSON, by the name of the input; the only input has the empty name. Each narrows the program's own condition. */
  readonly conditions?: Readonly<Record<string, string>> | undefined;
  /** Values of the program's parameters. A string is read as the parameter's type. */
  readonly params?: Readonly<Record<string, unknown>> | undefined;
  /** Paths of the program's side files. */
  readonly sideFiles?: Readonly<Record<string, string>> | undefined;
  /** Output location: a folder that does not exist yet, `store:PREFIX` or `collection:NAME`. */
  readonly output?: string | CollectionOutput | undefined;
  /** Number of output partitions. By default, the number depends on the size of the map outputs. */
  readonly reducers?: number | undefined;
  /** Size of the input of one map task. By default, the size depends on the input and on the workers' number of task slots. */
  readonly splitBytes?: number | undefined;
  readonly settings?: Partial<JobSettings>;
}

/**
 * Returns the built-in program with the given name, or bundles the file with that name.
 * @throws {SynodError} `invalid-argument` if there is no such program, or if the file is not a valid job
 */
export async function loadProgram(name: string): Promise<JobRequest['program']> {
  if (Object.hasOwn(BUILT_INS, name)) return name as BuiltInProgram;
  if (/\.[cm]?[jt]sx?$/.test(name)) return prepareProgram(name);
  const builtIns = Object.keys(BUILT_INS).join(', ');
  throw new SynodError('invalid-argument', `unknown program ${name}; one of ${builtIns}, or a TypeScript file`);
}

/**
 * Converts a request into the message for the master. Makes paths absolute, because workers run in another folder.
 * @throws {SynodError} `invalid-argument` if the job has no input or no output
 */
export function jobSpec(request: JobRequest, namespace: Namespace = Namespace.DEFAULT): mapreduceV1.JobSpec {
  const { program, reducers = 0, splitBytes = 0 } = request;
  const own = typeof program === 'string' ? undefined : program;
  const input = inputFields(request, own, namespace);
  const output = request.output ? outputIn(request.output, own?.output) : own?.output;
  // An empty text is usually an unset variable, and must not select the program's own choice.
  if (output === undefined || request.output === '')
    throw new SynodError(
      'invalid-argument',
      'the job has no output; name a new folder, store:PREFIX or collection:NAME',
    );
  if (request.output === STORE)
    throw new SynodError(
      'invalid-argument',
      "the output store: has no prefix and could overwrite any key; name a prefix, or set output: { store: '' } in the job",
    );
  if (reducers >>> 0 !== reducers)
    throw new SynodError('invalid-argument', `${reducers} is not a valid number of reducers`);
  if (!Number.isSafeInteger(splitBytes) || splitBytes < 0)
    throw new SynodError('invalid-argument', `${splitBytes} is not a valid size of a split`);
  const params = paramTexts(own?.params ?? {}, request.params ?? {});
  const sideFiles = readSideFiles(own?.sideFiles ?? {}, request.sideFiles ?? {});
  // A master of an earlier release refuses these settings, so they are absent unless the job needs them.
  const extras = {
    ...(Object.keys(params).length > 0 && { params }),
    ...(sideFiles.length > 0 && { sideFiles: true }),
    ...(!namespace.isDefault && { namespace: namespace.name }),
    ...('collection' in output && {
      outputCollection: { ...output, collection: qualified(namespace, output.collection) },
    }),
    ...conditionSettings(request.conditions ?? {}, own?.settings),
  };
  return {
    ...(typeof program === 'string'
      ? { builtIn: BUILT_INS[program] }
      : { user: { name: program.name, bundle: program.bundle, sideFiles } }),
    ...input,
    ...('folder' in output
      ? { output: resolvePlace(output.folder) }
      : {
          storeOutput: {
            prefix: storedPrefix(namespace, 'store' in output ? output.store : recordsPrefix(output.collection)),
          },
        }),
    reducers,
    splitBytes,
    settings: JSON.stringify({ ...own?.settings, ...request.settings, ...extras }),
  };
}

/** Converts the submitter's output. Another collection gets the same fields as the program's own. */
function outputIn(given: string | CollectionOutput, own: PreparedProgram['output']): PreparedProgram['output'] {
  if (typeof given === 'string' && !given.startsWith(COLLECTION)) return storeIn(given) ?? { folder: given };
  const output = typeof given === 'string' ? { collection: given.slice(COLLECTION.length) } : given;
  const fields = output.fields ?? (own && 'collection' in own ? own.fields : undefined);
  return { ...output, ...(fields && { fields }) };
}

/** Returns the settings that add the submitter's conditions to those of the program. */
function conditionSettings(
  given: Readonly<Record<string, string>>,
  own: Partial<JobSettings> = {},
): Partial<JobSettings> {
  const both = (first: string | undefined, second: string): string =>
    first === undefined ? second : `{"$allOf":[${first},${second}]}`;
  let settings: Partial<JobSettings> = {};
  for (const [name, text] of Object.entries(given)) {
    const inputs = { ...own.inputs, ...settings.inputs };
    if (name === '' && own.inputs === undefined) settings = { condition: both(own.condition, text) };
    else if (!Object.hasOwn(inputs, name)) throw unknownSource(name, Object.keys(inputs));
    else
      settings = { inputs: { ...inputs, [name]: { ...inputs[name], condition: both(inputs[name]?.condition, text) } } };
  }
  return settings;
}

function inputFields(
  { input, inputs = {} }: JobRequest,
  own: Partial<PreparedProgram> | undefined,
  namespace: Namespace,
): Pick<mapreduceV1.JobSpec, 'files' | 'store' | 'inputs'> {
  const names = Object.keys(own?.inputs ?? {});
  const unknown = Object.keys(inputs).find((name) => !names.includes(name));
  if (unknown !== undefined) throw unknownSource(unknown, names);
  if (names.length === 0) return inputMessage(input, own?.input, namespace);
  if (input !== undefined)
    throw new SynodError('invalid-argument', `the job has the named inputs ${names.join(', ')}; set inputs, not input`);
  return { inputs: names.map((name) => ({ name, ...inputMessage(inputs[name], own?.inputs?.[name], namespace) })) };
}

/** Converts one input. The submitter's choice overrides the program's. */
function inputMessage(
  given: JobRequest['input'],
  own: PreparedProgram['input'],
  namespace: Namespace,
): Pick<mapreduceV1.JobSpec, 'files' | 'store'> {
  const input = given === undefined ? own : inputIn([given].flat());
  if (input === undefined)
    throw new SynodError('invalid-argument', 'the job has no input; name files, a folder or store:PREFIX');
  return 'store' in input
    ? { store: { prefix: storedPrefix(namespace, input.store) } }
    : { files: fileInput(input.files) };
}

/** Moves a prefix of keys, or the prefix of a collection's records, into a namespace. */
function storedPrefix(namespace: Namespace, text: string): Buffer {
  const prefix = Buffer.from(text);
  const collection = collectionOf(prefix);
  if (collection === undefined) return namespace.keys.add(prefix);
  const rest = prefix.subarray(collectionPrefix(collection).length);
  return Buffer.concat([collectionPrefix(qualified(namespace, collection)), rest]);
}

function qualified(namespace: Namespace, collection: string): string {
  checkName(collection, 'a collection');
  return namespace.qualify(collection);
}

function inputIn(places: readonly string[]): PreparedProgram['input'] {
  if (places.length === 0 || places.includes('')) return undefined;
  const store = places.map(storeIn).find((it) => it !== undefined);
  if (store !== undefined && places.length > 1)
    throw new SynodError(
      'invalid-argument',
      'a list of inputs takes only files; for the store, give the job named inputs',
    );
  return store ?? { files: places };
}

/** With several paths, `glob` stays empty. A master of 0.2.0 then refuses the job, instead of reading only one of them. */
function fileInput(files: string | readonly string[]): mapreduceV1.FileInput {
  const globs = [files].flat().map((glob) => resolvePlace(glob, escapeGlob(process.cwd())));
  return globs.length === 1 ? { glob: globs[0]! } : { globs };
}

function storeIn(place: string): { store: string } | undefined {
  if (place.startsWith(COLLECTION)) return { store: recordsPrefix(place.slice(COLLECTION.length)) };
  return place.startsWith(STORE) ? { store: place.slice(STORE.length) } : undefined;
}
