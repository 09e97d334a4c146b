import { UsageError } from '@synod/service-kit';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { conditionText, conditionOf, parseOperators } from '@synod/records';
import { checkTimeIsUsed, isPipeline, type JobRequest, loadProgram } from '@synod/sdk';
import { repeated } from '../security/repeated';
import { parseSize } from '../units';

/** Flags that describe a job. */
export interface JobFlags {
  readonly input?: readonly string[];
  readonly where?: readonly string[];
  readonly param?: readonly string[];
  readonly sideFile?: readonly string[];
  readonly encoding?: string;
  readonly invalidUtf8?: 'fail' | 'replace';
  readonly output?: string;
  readonly merge?: boolean;
  readonly replace?: boolean;
  readonly raw?: true;
  readonly unchecked?: readonly string[];
  readonly reducers?: number;
  readonly splitSize?: number;
  readonly pattern?: string;
  readonly words?: 'unicode' | 'whitespace';
  readonly time?: Date;
  readonly requestId?: string;
}

const NOT_FOR_PIPELINES = [
  'input',
  'where',
  'unchecked',
  'output',
  'raw',
  'sideFile',
  'pattern',
  'words',
  'encoding',
  'invalidUtf8',
] as const;
/** A day, or a day with a time and its zone. */
const TIME = /^(\d{4}-\d\d-\d\d)(T\d\d:\d\d(:\d\d(\.\d{1,3})?)?(Z|[+-]\d\d:\d\d))?$/;

/** Adds the choices for an output that holds data. */
export function withOutputChoice(command: Command): Command {
  return command
    .option('--merge', 'write into a prefix or a collection that holds data; results replace equal keys')
    .addOption(new Option('--replace', 'replace an earlier output, and leave none of its rows').conflicts('merge'));
}

/** Adds the arguments that `run` and `submit` share. */
export function withJobArguments(command: Command): Command {
  command
    .argument(
      '<program>',
      'wordcount, index, grep, sort, or a TypeScript file that default-exports a job or a pipeline',
    )
    .allowExcessArguments()
    .hook('preAction', ({ args }) => {
      if (args.length > 1)
        throw new UsageError(`unexpected argument ${args[1]}; put a glob in quotes, as in --input '*.txt'`);
    })
    .option(
      '--input <glob>',
      "files or a folder (may be repeated), store:PREFIX or collection:NAME; NAME=… for a named input (default: the job's own)",
      repeated,
    )
    .option(
      '--where <json>',
      'condition on an input collection, such as {"n":{"$gt":1}}; NAME=… for a named input',
      repeated,
    )
    .option(
      '--unchecked <field>',
      "field of --where that the collection's shape need not allow; may be repeated",
      repeated,
    )
    .option('--encoding <name>', 'encoding of the input, such as gbk or windows-1252 (default: UTF-8)')
    .addOption(
      new Option('--invalid-utf8 <policy>', 'what to do with bytes that are not text (default: fail)').choices([
        'fail',
        'replace',
      ]),
    )
    .option('--param <name=value>', 'value of a parameter that the job declares; may be repeated', repeated)
    .option('--side-file <name=path>', "file for a side file that the job declares (default: the job's own)", repeated)
    .option('--output <place>', "a new folder, store:PREFIX or collection:NAME (default: the job's own)");
  return withOutputChoice(command)
    .option('--raw', 'write results that do not fit the shape of the output collection, or without its derive')
    .option('--reducers <count>', 'number of reduce tasks and output files (default: by size)', parseCount)
    .option('--split-size <size>', 'input for one map task, such as 16MiB (default: by size)', parseSize)
    .option(
      '--time <time>',
      'time of a pipeline, and value of {time}, such as 2027-01-31T03:00Z (default: now)',
      parseTime,
    )
    .option('--request-id <id>', 'id against duplicates: a repeat of the command gets the same job', parseRequestId)
    .option('--pattern <regex>', 'lines that grep finds')
    .addOption(
      new Option('--words <rule>', 'definition of a word, for wordcount and index').choices(['unicode', 'whitespace']),
    );
}

/** Checks the arguments, and loads the program. Needs no cluster. */
export async function requestOf(name: string, flags: JobFlags): Promise<JobRequest> {
  const { output, merge, replace, reducers, splitSize, pattern, words, encoding, invalidUtf8, time } = flags;
  const params = byName('--param', flags.param);
  const program = await loadProgram(name, { params, time }).catch((error: Error) => {
    // A name without an extension is a mistyped built-in program.
    throw name.includes('.') ? error : new UsageError(error.message);
  });
  const settings = {
    ...(pattern !== undefined && { pattern }),
    ...(words && { words }),
    ...(encoding !== undefined && { encoding }),
    ...(invalidUtf8 && { invalidUtf8 }),
  };
  const common = { program, params, time, merge, replace, reducers, splitBytes: splitSize };
  if (isPipeline(program)) {
    const refused = NOT_FOR_PIPELINES.find((flag) => flags[flag] !== undefined);
    if (refused === undefined) return common;
    const flag = `--${refused.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
    throw new UsageError(`${name} is a pipeline, which takes no ${flag}; declare a parameter in it, and use --param`);
  }
  const named = typeof program !== 'string' && program.inputs !== undefined;
  for (const place of named ? (['output'] as const) : (['input', 'output'] as const)) {
    if (flags[place] === undefined && (typeof program === 'string' || program[place] === undefined))
      throw new UsageError(`${name} names no ${place}; add --${place}`);
  }
  if (program === 'grep' && pattern === undefined) throw new UsageError('grep needs --pattern');
  if (program !== 'grep' && pattern !== undefined) throw new UsageError('--pattern is only for grep');
  if (program !== 'wordcount' && program !== 'index' && words !== undefined)
    throw new UsageError('--words is only for wordcount and index');
  const input = named ? { inputs: placesByName(flags.input) } : { input: flags.input };
  const sideFiles = byName('--side-file', flags.sideFile);
  if (!named && (flags.where?.length ?? 0) > 1) throw new UsageError('--where is given twice; write one condition');
  const texts = named
    ? Object.entries(byName('--where', flags.where))
    : flags.where?.map((text) => ['', text] as const);
  const conditions = texts && Object.fromEntries(texts.map(([source, text]) => [source, checkedCondition(text)]));
  const fields = flags.unchecked;
  if (fields !== undefined && texts?.[0] === undefined) throw new UsageError('--unchecked is only for --where');
  const unchecked = fields && Object.fromEntries((texts ?? []).map(([source]) => [source, fields]));
  const target = flags.raw ? rawOutput(output, program) : output;
  const request = { ...common, ...input, conditions, unchecked, sideFiles, output: target, settings };
  checkTimeIsUsed(request);
  return request;
}

/** Returns the output collection of the submitter, or else of the program, with the choice `raw`. */
function rawOutput(given: string | undefined, program: JobRequest['program']): JobRequest['output'] {
  const own = typeof program === 'string' ? undefined : program.output;
  if (given === undefined && own !== undefined && 'collection' in own) return { ...own, raw: true };
  const collection = /^collection:(.*)$/s.exec(given ?? '')?.[1];
  if (collection === undefined) throw new UsageError('--raw is only for an output collection');
  return { collection, raw: true };
}

function checkedCondition(text: string): string {
  try {
    return conditionText(conditionOf(parseOperators(text)));
  } catch (error) {
    throw new UsageError(`--where: ${(error as Error).message}`);
  }
}

/** Parses the values of a flag that have the form `NAME=VALUE`. */
function byName(flag: string, texts: readonly string[] = []): Record<string, string> {
  const values = new Map<string, string>();
  for (const [name, value] of texts.map((text) => splitAtName(flag, text))) {
    if (values.has(name)) throw new UsageError(`${flag} names ${name} twice`);
    values.set(name, value);
  }
  return Object.fromEntries(values);
}

/** Parses the values of `--input` for a job with named inputs. An input that is named again gets a further path. */
function placesByName(texts: readonly string[] = []): Record<string, string[]> {
  const places = new Map<string, string[]>();
  for (const [name, place] of texts.map((text) => splitAtName('--input', text)))
    places.set(name, [...(places.get(name) ?? []), place]);
  return Object.fromEntries(places);
}

function splitAtName(flag: string, text: string): [name: string, value: string] {
  const at = text.indexOf('=');
  if (at < 1) throw new UsageError(`${flag} ${text} has no name; write ${flag} NAME=${text}`);
  return [text.slice(0, at), text.slice(at + 1)];
}

/** Also takes the form that `{time}` has in a path. `new Date` alone would guess a zone, and turn February 30 into March 2. */
function parseTime(given: string): Date {
  const text = given.replace(/^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z$/, '$1-$2-$3T$4:$5:$6Z');
  const day = TIME.exec(text)?.[1];
  const time = new Date(text);
  if (day === undefined || Number.isNaN(time.getTime()) || !new Date(day).toISOString().startsWith(day))
    throw new InvalidArgumentError('expected a day in UTC, or a time with its zone, such as 2027-01-31T03:00Z');
  return time;
}

/** An empty id is usually an unset variable, and would protect nothing. */
function parseRequestId(text: string): string {
  if (text === '') throw new InvalidArgumentError('expected some text');
  return text;
}

function parseCount(text: string): number {
  if (!/^[1-9]\d*$/.test(text)) throw new InvalidArgumentError('expected a whole number above 0');
  return Number(text);
}
