import { type Endpoint, formatUrl } from '@synod/rpc';
import { RELEASE } from '@synod/runtime';
import type { z } from 'zod';
import { type FileEntry, readConfigFile } from './config-file';
import { flagOf, namesOf, type SettingNames, type Settings, type Values } from './setting-names';
import { UsageError } from './usage-error';

export interface ConfigSources {
  /** Command-line arguments, without the paths of Node.js and of the script. */
  readonly argv: readonly string[];
  readonly env: Readonly<Record<string, string | undefined>>;
  /** File location and key behind each flag, if `argv` was generated from a file. Error messages show these instead of the flag. */
  readonly origins?: ReadonlyMap<string, string>;
}

/** Thrown if the user asks for `--help` or `--version`. Contains the text to print. The exit code is then 0. */
export class InfoRequested extends Error {
  constructor(readonly text: string) {
    super('help or version was requested');
  }
}

/** Flags that only print information and take no value. */
const QUESTIONS = ['help', 'version'];

/** Setting value, with its origin for use in error messages. */
interface Given {
  readonly value: unknown;
  readonly source: string;
}

/** Values of all settings, and the source of each value for error messages. */
export interface ReadSettings<S extends Settings> {
  readonly values: Values<S>;
  /**
   * Origin of each setting's value: a flag, an environment variable, or a key with its file and line. Settings left at their default
   * have no entry.
   */
  readonly sources: Readonly<Partial<Record<keyof S & string, string>>>;
}

/**
 * Reads the settings of a service. If several sources contain the same setting, the first source in this list is used:
 * - command-line flag, such as `--peer-listen`
 * - environment variable, such as `SYNOD_PEER_LISTEN`
 * - key in the YAML or JSON file that `--config` names, such as `peerListen`
 * - value that another setting implies, as `--host` does
 * - default of the schema
 *
 * An alias of a setting has the same precedence as the setting's own name. A flag without a value means `true`. If a flag is given several
 * times, the last value is used, unless the setting `addsUp`.
 * @throws {UsageError} if a setting is wrong; the message is one line with the setting, its source and the accepted values
 * @throws {InfoRequested} for `--help` and `--version`
 */
export function readSettings<S extends Settings>(
  service: string,
  description: string,
  settings: S,
  sources: ConfigSources,
): ReadSettings<S> {
  const table = namesOf(settings);
  const flags = readFlags(sources.argv, table);
  if (flags.has('version')) throw new InfoRequested(`${service} ${RELEASE}\n`);
  if (flags.has('help')) throw new InfoRequested(helpText(service, description, table));
  const configFile = textOf(flags.get('config')?.value) ?? sources.env['SYNOD_CONFIG'];
  const file = configFile === undefined ? [] : readFile(configFile, service, table);
  const given = new Map<string, Given>();
  for (const names of table) {
    const found = flags.get(names.setting) ?? fromEnvironment(names, sources.env) ?? fromFile(names, file);
    if (found) given.set(names.setting, { ...found, source: sources.origins?.get(found.source) ?? found.source });
  }
  for (const names of table) addImplied(names, given);
  return {
    values: Object.fromEntries(table.map((names) => [names.setting, valueOf(names, given)])) as Values<S>,
    sources: Object.fromEntries([...given].map(([name, { source }]) => [name, source])) as ReadSettings<S>['sources'],
  };
}

function valueOf(names: SettingNames, given: ReadonlyMap<string, Given>): unknown {
  const found = given.get(names.setting);
  const parsed = names.schema.safeParse(found?.value);
  if (!parsed.success) throw new UsageError(errorText(names, found, parsed.error));
  return parsed.data;
}

/** Adds the defaults that one setting implies for other settings. Keeps any value that is already set. */
function addImplied(names: SettingNames, given: Map<string, Given>): void {
  const source = given.get(names.setting)?.source;
  if (names.implies === undefined || source === undefined) return;
  const implied = names.implies(String(valueOf(names, given)), (setting) => given.get(setting)?.value);
  for (const [setting, value] of Object.entries(implied)) {
    if (!given.has(setting)) given.set(setting, { value, source });
  }
}

/** Reads the settings of a service and returns only their values. Throws the same errors as `readSettings`. */
export function loadConfig<S extends Settings>(
  service: string,
  description: string,
  settings: S,
  sources: ConfigSources,
): Values<S> {
  return readSettings(service, description, settings, sources).values;
}

/**
 * Returns the raw text of one setting from a flag or an environment variable. Does not validate any values.
 * @throws {UsageError} if there is an unknown flag
 */
export function givenText(settings: Settings, setting: string, { argv, env }: ConfigSources): string | undefined {
  const table = namesOf(settings);
  const names = table.find((each) => each.setting === setting);
  return textOf((readFlags(argv, table).get(setting) ?? (names && fromEnvironment(names, env)))?.value);
}

function readFlags(argv: readonly string[], table: readonly SettingNames[]): Map<string, Given> {
  const settingOf = new Map(table.flatMap(({ setting, flags }) => flags.map((flag) => [flag, setting] as const)));
  for (const name of ['config', ...QUESTIONS]) settingOf.set(flagOf(name), name);
  const flags = new Map<string, Given>();
  for (let index = 0; index < argv.length; index++) {
    const [written = '', inline] = splitOnce(argv[index] ?? '', '=');
    // One dash is enough, as in programs written in Go.
    const flag = written.replace(/^-(?=[a-z])/, '--');
    const name = settingOf.get(flag);
    if (name === undefined) throw new UsageError(`unknown argument ${written}; see --help`);
    const before = flags.get(name);
    if (before !== undefined && before.source !== flag) throw new UsageError(twice(before.source, flag, 'given'));
    const next = argv[index + 1];
    const takesNext = inline === undefined && !QUESTIONS.includes(name) && next !== undefined && !isFlag(next);
    const value = inline ?? (takesNext ? next : true);
    const addsUp = before !== undefined && table.some((each) => each.setting === name && each.addsUp);
    flags.set(name, { value: addsUp ? [before.value, value].join() : value, source: flag });
    if (takesNext) index++;
  }
  return flags;
}

/** Reports whether an argument is a flag. Negative numbers are not flags. */
function isFlag(argument: string): boolean {
  return /^--?[a-z]/.test(argument);
}

function splitOnce(text: string, separator: string): [string, string | undefined] {
  const at = text.indexOf(separator);
  return at < 0 ? [text, undefined] : [text.slice(0, at), text.slice(at + separator.length)];
}

function fromEnvironment({ variables }: SettingNames, env: ConfigSources['env']): Given | undefined {
  const [variable, other] = variables.filter((each) => env[each] !== undefined && env[each] !== '');
  if (variable === undefined) return undefined;
  if (other !== undefined) throw new UsageError(twice(variable, other, 'set'));
  return { value: env[variable], source: variable };
}

function fromFile({ keys }: SettingNames, file: readonly FileEntry[]): Given | undefined {
  const [entry, other] = file.filter(({ key }) => keys.includes(key));
  if (entry === undefined) return undefined;
  if (other !== undefined) throw new UsageError(`${other.place}: ${twice(entry.key, other.key, 'given')}`);
  return { value: entry.value, source: `${entry.place}: ${entry.key}` };
}

function twice(first: string, second: string, verb: 'given' | 'set'): string {
  return `${first} and ${second} are one setting and both ${verb}; keep one`;
}

/** Reads a configuration file. `FILE#SERVICE` names the service's section in a file of `synod host`. */
function readFile(path: string, service: string, table: readonly SettingNames[]): readonly FileEntry[] {
  const suffix = `#${service}`;
  const entries = path.endsWith(suffix)
    ? (readConfigFile(path.slice(0, -suffix.length)).find(({ key }) => key === service)?.section ?? [])
    : readConfigFile(path);
  const known = table.flatMap(({ keys }) => keys);
  const unknown = entries.find(({ key }) => !known.includes(key));
  if (unknown === undefined) return entries;
  const letters = (key: string): string => key.toLowerCase().replaceAll(/[^a-z]/g, '');
  const meant = known.find((key) => letters(key) === letters(unknown.key));
  const advice = meant === undefined ? 'see --help' : `write "${meant}"`;
  throw new UsageError(`${unknown.place}: unknown key ${JSON.stringify(unknown.key)}; ${advice}`);
}

function errorText({ flags, variables }: SettingNames, given: Given | undefined, error: z.ZodError): string {
  const what = error.issues[0]?.message ?? 'not accepted';
  if (given === undefined) return `${flags[0]} is missing (or ${variables[0]}); see --help`;
  const shown = given.value === true ? '' : ` ${JSON.stringify(given.value)}`;
  return `${given.source}${shown}: ${what}`;
}

function textOf(value: unknown): string | undefined {
  return typeof value === 'string' ? value : undefined;
}

/** Returns the text for `--help`. Unsupported settings have no description, and the text omits them. */
function helpText(service: string, description: string, table: readonly SettingNames[]): string {
  const rows = table
    .filter(({ schema }) => descriptionOf(schema) !== '')
    .map(({ flags, schema }) => {
      const fallback = schema.safeParse(undefined);
      const note = !fallback.success
        ? ' (required)'
        : fallback.data === undefined
          ? ''
          : ` (default ${shown(fallback.data)})`;
      return [`  ${flags.join(', ')}`, `${descriptionOf(schema)}${note}`] as const;
    });
  rows.push(
    ['  --config', 'YAML or JSON file with any of these settings, in camelCase'],
    ['  --version', 'print the release of this program'],
  );
  const width = Math.max(...rows.map(([flag]) => flag.length)) + 2;
  const lines = rows.map(([flag, text]) => flag.padEnd(width) + text);
  const others = [...new Set(table.flatMap(({ aliases }) => aliases.map(({ variablePrefix }) => variablePrefix)))];
  const prefixes = ['as SYNOD_<FLAG>', ...others.map((prefix) => `names of other programs as ${prefix}<FLAG>`)];
  return `${service}: ${description}\n\nEvery flag can also be set in the environment: ${prefixes.join(', ')}.\n\n${lines.join('\n')}\n`;
}

/** Returns the description of a schema; empty if there is none. */
function descriptionOf(schema: z.ZodType): string {
  if (schema.description !== undefined) return schema.description;
  return 'unwrap' in schema ? descriptionOf((schema as z.ZodOptional<z.ZodType>).unwrap()) : '';
}

function shown(value: unknown): string {
  if (Array.isArray(value)) return value.map(shown).join(',');
  if (isEndpoint(value)) return value.scheme === undefined ? value.address : formatUrl(value);
  return typeof value === 'string' ? value : JSON.stringify(value);
}

function isEndpoint(value: unknown): value is Endpoint {
  return typeof value === 'object' && value !== null && 'scheme' in value && 'address' in value;
}
