import { type Reading, READING_RULES } from '@synod/engine';
import { UsageError } from '@synod/service-kit';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { parseCount } from '../../units';
import type { ConversionRules } from './converter';
import { FIELD_TYPES, type FieldType } from './literal';

const CSV_OPTIONS = ['delimiter', 'header', 'skipLines', 'quotes', 'trim'] as const;
const READING_OPTIONS = ['format', 'encoding', 'invalidUtf8', 'columns', ...CSV_OPTIONS] as const;
/** Option of a job in a message of its readers, with the flag that may follow it. */
const JOB_OPTION = new RegExp(`\\binput\\.(${READING_OPTIONS.join('|')})\\b(?: \\(--[\\w-]+\\))?`, 'g');

/** Flags that decide which records a file gives. */
export interface FileOptions
  extends
    Partial<Pick<Reading, (typeof READING_OPTIONS)[number]>>,
    Omit<ConversionRules, 'dialect' | 'shape' | 'hasCells'> {
  readonly extendedJson?: boolean;
  readonly allowMixedTypes?: boolean;
  readonly raw?: boolean;
}

export function withFileOptions(command: Command): Command {
  const choice = (flags: string, help: string, values: readonly string[]): Option =>
    new Option(flags, help).choices(values);
  return command
    .optionsGroup('Values:')
    .option(
      '--types <field:type,…>',
      `types to store, in place of those of the collection's shape: ${FIELD_TYPES.join(', ')}`,
      parseTypes,
    )
    .option('--null <text>', 'text that stands for null, such as NULL or NaN')
    .option('--utc', 'read a time without a zone as UTC')
    .addOption(choice('--decimal <sign>', 'decimal sign of numbers in text', ['.', ',']))
    .option('--allow-rounding', 'accept numbers and times that lose digits')
    .option('--allow-mixed-types', 'accept several types in a key field or an index field')
    .optionsGroup('File (detected by default):')
    .addOption(choice('--format <format>', 'format of the file', ['jsonl', 'json', 'csv', 'tsv', 'parquet']))
    .option('--extended-json', "convert MongoDB's wrappers, such as $oid")
    .option('--no-extended-json', 'store these wrappers as objects')
    .option('--encoding <name>', 'such as gbk or windows-1252')
    .addOption(choice('--invalid-utf8 <action>', 'action for invalid bytes (default: fail)', ['fail', 'replace']))
    .option('--columns <names>', 'CSV, Parquet: the columns to import', parseNames)
    .option('--delimiter <character>', 'CSV: delimiter of the fields', (text) => (text === '\\t' ? '\t' : text))
    .option(
      '--header <names>',
      'CSV: true, false, or the names for a file without a header',
      (text) => booleanOf(text) ?? parseNames(text),
    )
    .option('--skip-lines <count>', 'CSV: number of lines above the header', parseCount)
    .addOption(choice('--quotes <style>', 'CSV: form of a quote inside quotes', ['doubled', 'backslash', 'none']))
    .option('--trim <boolean>', 'CSV: whether to drop the spaces around fields', (text) => booleanOf(text) ?? text)
    .optionsGroup('Options:');
}

export function parseNames(text: string): string[] {
  const names = text.split(',').map((name) => name.trim());
  if (!names.includes('') && new Set(names).size === names.length) return names;
  throw new InvalidArgumentError('expected different names, separated by commas');
}

function parseTypes(text: string): Map<string, FieldType> {
  const types = new Map<string, FieldType>();
  for (const pair of text.split(',')) {
    const [, field, name] = /^(.*\S)\s*[:=]\s*(\w+)$/.exec(pair.trim()) ?? [];
    const type = FIELD_TYPES.find((each) => each === name?.toLowerCase());
    if (field === undefined || type === undefined)
      throw new InvalidArgumentError(
        `expected pairs such as id:number,born:date; the types are ${FIELD_TYPES.join(', ')}`,
      );
    if (types.has(field)) throw new InvalidArgumentError(`the field ${field} occurs twice`);
    types.set(field, type);
  }
  return types;
}

function booleanOf(text: string): boolean | undefined {
  return text === 'true' ? true : text === 'false' ? false : undefined;
}

/** Returns the settings for the readers of jobs. */
export function readingOf(options: FileOptions): Reading {
  const given = READING_OPTIONS.filter((name) => options[name] !== undefined);
  try {
    for (const name of given) READING_RULES[name](options[name], flagOf(name));
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
  return { format: 'auto', invalidUtf8: 'fail', ...Object.fromEntries(given.map((name) => [name, options[name]])) };
}

/** Refuses a flag that would have no effect on a file of this format. */
export function checkApplicable(options: FileOptions, format: string): void {
  const foreign: (keyof FileOptions)[] = format === 'csv' ? [] : [...CSV_OPTIONS];
  if (format === 'parquet') foreign.push('encoding');
  const unused = foreign.find((name) => options[name] !== undefined);
  if (unused !== undefined) throw new UsageError(`${flagOf(unused)} does not apply: the file is read as ${format}`);
}

/** Refuses a flag for a type that no field has. It applies to a collection without a shape, where only `--types` names types. */
export function checkTypesNamed(
  options: FileOptions,
  { format, hasTypes }: { format: string; hasTypes: boolean },
): void {
  const types = new Set(options.types?.values());
  if (options.decimal !== undefined && !types.has('number') && !types.has('bigint'))
    throw new UsageError('--decimal applies to the fields that --types names as numbers');
  if (options.utc === true && format !== 'parquet' && !hasTypes && !types.has('date'))
    throw new UsageError('--utc applies to the fields that --types names as dates');
  if (options.extendedJson === true && format === 'csv' && !types.has('json'))
    throw new UsageError('in CSV, --extended-json applies to the fields that --types names as json');
}

/** Rewrites a message of the readers, so that it names flags instead of a job's options. */
export function withFlags(message: string): string {
  return message.replace(/\. If only some files .*$/, '').replace(JOB_OPTION, (_, name: string) => flagOf(name));
}

function flagOf(option: string): string {
  return `--${option.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
}
