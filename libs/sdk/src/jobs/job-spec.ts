import {
  type JobSettings,
  paramTexts,
  type PreparedProgram,
  readSideFiles,
  type StageDescription,
  unknownSource,
} from '@synod/engine';
import { type mapreduceV1, Namespace } from '@synod/messages';
import { invalid } from '../arguments';
import {
  type Input,
  inputIn,
  inputMessage,
  type Output,
  outputIn,
  outputMessage,
  qualified,
  STORE,
} from './job-places';
import { BUILT_INS, checkChoice, type JobRequest, type OutputChoice, withTime } from './job-request';

/** Job or stage without its program, after the submitter's choices have been applied. */
interface Work extends OutputChoice {
  readonly input?: Input;
  readonly inputs?: StageDescription['inputs'];
  /** Absent in a stage that writes scratch data. */
  readonly output?: Output | undefined;
  readonly reducers: number;
  readonly splitBytes: number;
  readonly settings: Partial<JobSettings>;
}

/**
 * Converts a request into the message for the master. Makes paths absolute, because workers run in another folder.
 * @throws {SynodError} `invalid-argument` if a job has no input or no output, or if an option does not suit the program
 */
export function jobSpec(given: JobRequest, namespace: Namespace = Namespace.DEFAULT): mapreduceV1.JobSpec {
  const request = withTime(given);
  checkChoice(request);
  const { program, merge, replace, reducers = 0, splitBytes = 0 } = request;
  const own = typeof program === 'string' ? undefined : program;
  if (own?.stages !== undefined) checkPipelineOptions(request, own.name);
  const places = own?.stages === undefined ? { ...inputsOf(request, own), output: outputOf(request, own) } : {};
  if (reducers >>> 0 !== reducers) throw invalid(`${reducers} is not a valid number of reducers`);
  if (!Number.isSafeInteger(splitBytes) || splitBytes < 0)
    throw invalid(`${splitBytes} is not a valid size of a split`);
  const params = paramTexts(own?.params ?? {}, request.params ?? {});
  const sideFiles = readSideFiles(own?.sideFiles ?? {}, request.sideFiles ?? {});
  const extras = {
    ...(Object.keys(params).length > 0 && { params }),
    ...(sideFiles.length > 0 && { sideFiles: true }),
    ...(!namespace.isDefault && { namespace: namespace.name }),
  };
  const conditions = conditionSettings(request, own?.settings);
  const settings = { ...own?.settings, ...request.settings, ...extras, ...conditions };
  const code =
    typeof program === 'string'
      ? { builtIn: BUILT_INS[program] }
      : { user: { name: program.name, bundle: program.bundle, sideFiles } };
  if (own?.stages === undefined)
    return { ...code, ...specOf({ ...places, merge, replace, reducers, splitBytes, settings }, namespace) };
  const stages = own.stages.map((stage) => ({
    name: stage.name,
    spec: specOf(workOf(stage, { merge, replace, reducers, splitBytes, settings: extras }), namespace),
  }));
  return { ...code, settings: JSON.stringify(settings), stages, ...(merge === true && { merge }) };
}

function workOf({ inputs, output, settings, reducers }: StageDescription, submitted: Work): Work {
  return {
    inputs,
    output,
    merge: output === undefined || 'folder' in output ? undefined : submitted.merge,
    replace: output && submitted.replace,
    reducers: reducers ?? (settings.mapOnly ? 0 : submitted.reducers),
    splitBytes: submitted.splitBytes,
    settings: { ...settings, ...submitted.settings },
  };
}

function specOf(work: Work, namespace: Namespace): mapreduceV1.JobSpec {
  const { input, inputs, output, reducers, splitBytes, settings } = work;
  const named = Object.entries(inputs ?? {}).map(([name, place]) => ({
    name,
    ...('stage' in place ? { stage: place.stage } : inputMessage(place, namespace)),
  }));
  const outputCollection =
    output && 'collection' in output
      ? {
          collection: qualified(namespace, output.collection),
          fields: output.fields,
          dropFields: output.dropFields,
          raw: output.raw,
        }
      : undefined;
  const merge = work.merge ?? (work.replace !== true && output && 'merge' in output && output.merge);
  const replace = work.replace ?? (work.merge !== true && output?.replace);
  return {
    ...(input === undefined ? { inputs: named } : inputMessage(input, namespace)),
    ...(output && outputMessage(output, namespace)),
    ...(merge === true && { merge }),
    reducers,
    splitBytes,
    settings: JSON.stringify({
      ...settings,
      ...(outputCollection && { outputCollection }),
      ...(replace === true && { replace }),
    }),
  };
}

/** Refuses the options that belong to one input or output. A pipeline may have many, and names them in its code. */
function checkPipelineOptions(request: JobRequest, name: string): void {
  const { input, inputs, conditions, output, sideFiles, settings } = request;
  const filled = (values: object | undefined): object | undefined =>
    Object.keys(values ?? {}).length > 0 ? values : undefined;
  const options = {
    input,
    inputs: filled(inputs),
    where: filled(conditions),
    output,
    'side files': filled(sideFiles),
    ...settings,
  };
  const [option] = Object.entries(options).find(([, value]) => value !== undefined) ?? [];
  if (option !== undefined)
    throw invalid(`${name} is a pipeline, which takes no ${option}; declare a parameter in it, and pass that instead`);
}

function inputsOf(
  { input, inputs = {} }: JobRequest,
  own: Partial<PreparedProgram> | undefined,
): Pick<Work, 'input' | 'inputs'> {
  const names = Object.keys(own?.inputs ?? {});
  const unknown = Object.keys(inputs).find((name) => !names.includes(name));
  if (unknown !== undefined) throw unknownSource(unknown, names);
  if (names.length === 0) return { input: inputOf(input, own?.input) };
  if (input !== undefined) throw invalid(`the job has the named inputs ${names.join(', ')}; set inputs, not input`);
  return { inputs: Object.fromEntries(names.map((name) => [name, inputOf(inputs[name], own?.inputs?.[name])])) };
}

/** Returns the submitter's input, or else the program's. */
function inputOf(given: JobRequest['input'], own: Input | undefined): Input {
  const input = given === undefined ? own : inputIn([given].flat());
  if (input === undefined) throw invalid('the job has no input; name files, a folder or store:PREFIX');
  return input;
}

function outputOf({ output: given }: JobRequest, own: Partial<PreparedProgram> | undefined): Output {
  const output = given ? outputIn(given, own?.output) : own?.output;
  // An empty text is usually an unset variable, and must not select the program's own choice.
  if (output === undefined || given === '')
    throw invalid('the job has no output; name a new folder, store:PREFIX or collection:NAME');
  if (given === STORE)
    throw invalid(
      "the output store: has no prefix and could overwrite any key; name a prefix, or set output: { store: '' } in the job",
    );
  return output;
}

/** Returns the settings that add the submitter's conditions to those of the program. */
function conditionSettings(
  { conditions = {}, unchecked = {} }: JobRequest,
  own: Partial<JobSettings> = {},
): Partial<JobSettings> {
  let settings: Partial<JobSettings> = {};
  for (const [name, text] of Object.entries(conditions)) {
    const both = (first: Partial<JobSettings> = {}): Partial<JobSettings> => ({
      condition: first.condition === undefined ? text : `{"$allOf":[${first.condition},${text}]}`,
      ...(Array.isArray(unchecked[name]) && { unchecked: (first.unchecked ?? []).concat(unchecked[name]) }),
    });
    const inputs = { ...own.inputs, ...settings.inputs };
    if (name === '' && own.inputs === undefined) settings = both(own);
    else if (!Object.hasOwn(inputs, name)) throw unknownSource(name, Object.keys(inputs));
    else settings = { inputs: { ...inputs, [name]: { ...inputs[name], ...both(inputs[name]) } } };
  }
  return settings;
}
