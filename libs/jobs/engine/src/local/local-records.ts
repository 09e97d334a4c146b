// Turns the records that a test gives to `runLocal` into files, or into rows of a store.
import { types } from 'node:util';
import { standInRows } from '@synod/records';
import type { Value } from '../api/job';
import { passes } from '../input/folder-columns';
import type { Documents } from '../input/local-input';
import type { JobDescription } from '../settings/definition';
import { namedFormat, TABLE_OPTIONS } from '../settings/reading';
import { rule } from '../settings/rules';
import type { JobSettings } from '../settings/settings';
import { asTextOrBytes, toBuffer } from '../values/encoding';

/**
 * Input of `runLocal`. An array lists the lines of one file, or values of the store. An object maps file names or keys to their contents, as in
 * `{ 'a.csv': 'id\n1\n' }`. Anything other than a string or bytes becomes JSON text.
 */
export type LocalInput = readonly Value[] | Readonly<Record<string, Value>>;

type Place = NonNullable<JobDescription['input']>;

export const someRecords = rule(
  'an array of records, or an object of files',
  (it) => typeof it === 'object' && it !== null,
);

export function asDocuments(records: LocalInput): Documents {
  return Object.entries(records).map(([name, value]) => [name, toBuffer(asTextOrBytes(value))] as const);
}

/** Returns the documents that stand for some records, and the settings with which to read them. */
export function documentsOf(
  records: LocalInput,
  input: Place,
  settings: JobSettings,
): { documents: Documents; reading: JobSettings } {
  const rows = 'store' in input ? standInRows(input.store, Object.values(records), settings.condition) : undefined;
  if (rows !== undefined) return { documents: rows, reading: settings };
  const { columns, optionalColumns = [], encoding, where = {} } = settings;
  // The job's encoding applies only to bytes. A byte order mark overrides it.
  const markOf = (value: unknown): Buffer =>
    Buffer.from(encoding === undefined || types.isUint8Array(value) ? '' : '\ufeff');
  const bytesOf = (value: Value): Buffer => toBuffer(asTextOrBytes(value));
  if (!Array.isArray(records) || 'store' in input) {
    const prefix = Array.isArray(records) && 'store' in input ? input.store : '';
    const documents = Object.entries(records)
      .filter(([name]) => passes(name, where))
      .map(([name, value]) => [prefix + name, Buffer.concat([markOf(value), bytesOf(value)])] as const);
    return { documents, reading: settings };
  }
  const fileOf = (format: string, lines: readonly Value[]): Documents => [
    [
      `records.${format}`,
      Buffer.concat([markOf(lines[0]), ...lines.flatMap((line) => [bytesOf(line), Buffer.from('\n')])]),
    ],
  ];
  const values = records as readonly Value[];
  if (!values.some((it) => typeof it === 'object' && !types.isUint8Array(it))) {
    return { documents: fileOf(namedFormat([input.files].flat()[0] ?? '', settings), values), reading: settings };
  }
  // Objects are parsed rows, whatever the format of the job's own input.
  const project = (row: Value): Value =>
    Object.fromEntries([
      ...optionalColumns.map((name) => [name, null] as const),
      ...Object.entries(row ?? {}).filter(
        ([name]) => (columns?.includes(name) ?? true) || optionalColumns.includes(name),
      ),
    ]);
  const unset = Object.fromEntries(TABLE_OPTIONS.map((option) => [option, undefined]));
  return {
    documents: fileOf('jsonl', columns || optionalColumns.length > 0 ? values.map(project) : values),
    reading: { ...settings, ...unset, format: 'jsonl' },
  };
}
