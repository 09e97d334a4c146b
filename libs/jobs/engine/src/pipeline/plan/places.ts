// Checks the arguments of `read` and `write`, and converts them into the places and settings of a job.
import { isS3, resolvePlace } from '@synod/files';
import { isPlain } from '@synod/records';
import { SynodError } from '@synod/runtime';
import type { CollectionOutput, JobInput, Merging, Replacing } from '../../api/job';
import type { InputColumnType } from '../../api/pipeline';
import { COLUMN_TYPES_TEXT, isColumnType } from '../../cells/column-types';
import { findsTypes } from '../../manifest/found-columns';
import { anInput, anOutput, placeOf, readingSettings } from '../../settings/definition';
import { aBoolean, anObject, aString, fields, oneOf, rule } from '../../settings/rules';
import { type JobSettings, type OutputFormat, parseSettings } from '../../settings/settings';
import { tableOf, type TableSettings } from '../../settings/table';
import { copiedCellsOf } from '../notes/origins';
import { baseOf } from '../rows/typed-columns';
import { declaredColumns, hasQueryColumns } from './known-columns';
import type { ReadStep, Step, WriteStep } from './steps';

type Parts<S extends Step> = Omit<S, 'id' | 'from' | 'origin' | 'unusedGroups'>;

const aColumnType = rule(`one of ${COLUMN_TYPES_TEXT}; a question mark after it allows null`, (type) =>
  isColumnType(withoutMark(type)),
);

/** @throws {SynodError} `invalid-argument` */
export function readStep(input: unknown): Parts<ReadStep> {
  anObject(input, 'the input');
  const { columns, ...others } = input as Record<string, unknown>;
  if (others['store'] !== undefined) {
    fields({ store: aString, format: oneOf('text') })(input, 'input');
    const store = others['store'] as string;
    const row = others['format'] === 'text' ? 'text entry' : 'entry';
    return { kind: 'read', name: store, place: { store }, reading: readingSettings({ store }), row, types: undefined };
  }
  const types = isPlain(columns) && others['files'] !== undefined ? checkedTypes(columns, 'input.columns') : undefined;
  const plain = (types === undefined ? input : others) as JobInput & { readonly files?: string | string[] };
  anInput(plain, 'input');
  if (types !== undefined && plain.format === 'text') refuse("input.columns is for rows, not for the format 'text'");
  return {
    kind: 'read',
    name: plain.collection ?? [plain.files].flat().join(),
    place: placeOf(plain),
    reading: { ...readingSettings(plain), ...(types && { tableColumns: Object.keys(types) }) },
    row: plain.format === 'text' ? 'line' : 'data',
    types,
  };
}

/** @throws {SynodError} `invalid-argument` */
export function checkedTypes(columns: unknown, place: string): Record<string, InputColumnType> {
  anObject(columns, place);
  rule('one or more columns', (it) => Object.keys(it as object).length > 0)(columns, place);
  for (const [name, type] of Object.entries(columns as object)) aColumnType(type, `${place}.${name}`);
  return columns as Record<string, InputColumnType>;
}

/** @throws {SynodError} `invalid-argument` */
export function writeStep(argument: unknown, rows: Step, time: Date): Parts<WriteStep> {
  anObject(argument, 'the output');
  const output = withOutputTypes(argument as object);
  anOutput(output, 'output');
  const given = output as { folder?: string; store?: string; collection?: string; format?: string; gzip?: boolean };
  const { folder, store, collection, format = 'jsonl', gzip = false } = given;
  const timed = (name: string): string => name.replaceAll('{time}', time.toISOString().replace(/[-:]|\.\d+/g, ''));
  const { merge, replace } = output as Merging & Replacing;
  const mode = { ...(merge === true && { merge }), ...(replace === true && { replace }) };
  if (collection !== undefined) {
    fields({ collection: aString, merge: aBoolean, replace: aBoolean, dropFields: aBoolean, raw: aBoolean })(
      output,
      'output',
    );
    const { dropFields, raw } = output as CollectionOutput;
    const choices = { ...(dropFields === true && { dropFields }), ...(raw === true && { raw }) };
    return { kind: 'write', name: collection, place: { collection, ...mode, ...choices }, writing: {} };
  }
  if (store === '') refuse('output.store is empty, so the pipeline could overwrite any key; name a prefix');
  if (store !== undefined) return { kind: 'write', name: store, place: { store: timed(store), ...mode }, writing: {} };
  const table = tableFor(given, format, rows);
  const copiedCells = findsTypes(format as OutputFormat, table) ? copiedCellsOf(rows) : undefined;
  const outputTable = table && { ...table, ...(copiedCells && { copiedCells }) };
  const writing = { outputFormat: format, outputGzip: gzip, ...(outputTable && { outputTable }) };
  parseSettings(JSON.stringify(writing));
  return {
    kind: 'write',
    name: folder!,
    place: { folder: timed(folder!), ...mode },
    writing: writing as Partial<JobSettings>,
  };
}

/** Returns the table into which the rows of a step go. Rows are no pairs, so every format but text is a table. */
function tableFor(output: object, format: string, rows: Step): TableSettings | undefined {
  if (format === 'text' || (output as { columns?: unknown }).columns !== undefined) return tableOf(output);
  const options = tableOf({ ...output, columns: '*' });
  const columns = declaredColumns(rows);
  if (columns !== undefined) return { columns, ...options };
  if (format === 'jsonl') return options;
  if (hasQueryColumns(rows)) return { fromQuery: true, ...options };
  return refuse(
    `the format '${format}' needs the columns of these rows, as in columns: { id: 'integer', name: 'string' }. They are known only after sql with its filters, and after a read with typed columns as long as no step makes new rows`,
  );
}

/** Drops the question marks of `read`, so that one list of columns can serve both. Every column of an output may hold null. */
function withOutputTypes(output: { readonly columns?: unknown }): object {
  if (!isPlain(output.columns)) return output;
  return {
    ...output,
    columns: Object.fromEntries(Object.entries(output.columns).map(([name, type]) => [name, withoutMark(type)])),
  };
}

function withoutMark(type: unknown): unknown {
  return typeof type === 'string' ? baseOf(type as InputColumnType) : type;
}

/**
 * Refuses a pipeline that expects to read its own output. A read before the write is allowed in the store, where it sees the snapshot.
 * @throws {SynodError} `invalid-argument`
 */
export function checkPlaces(steps: readonly Step[]): void {
  const writes = steps.filter((step) => step.kind === 'write');
  for (const write of writes) {
    const { place, name } = write;
    if (steps.some((step) => step.kind === 'read' && readsOutput(step, write)))
      refuse(
        `the pipeline has a cycle: it reads ${name}, which it also writes. All inputs are read as they were at the start, so go on with the rows that you have written`,
      );
    const isRival = (other: WriteStep): boolean =>
      other !== write && 'folder' in place && 'folder' in other.place && isWithin(other.place.folder, place.folder);
    if (writes.some(isRival)) refuse(`two outputs are in the folder ${name}; give each its own, or use union`);
  }
}

function readsOutput({ id, place: input }: ReadStep, { id: writeId, place: output }: WriteStep): boolean {
  if ('folder' in output) return 'files' in input && [input.files].flat().some((it) => isWithin(it, output.folder));
  if (id < writeId || 'files' in input) return false;
  const { store } = 'store' in output ? output : (placeOf(output) as { store: string });
  return input.store.startsWith(store) || ('store' in output && store.startsWith(input.store));
}

function isWithin(file: string, folder: string): boolean {
  const [inner, outer] = [file, folder].map((it) => `${(isS3(it) ? it : resolvePlace(it)).replace(/\/+$/, '')}/`);
  return inner!.startsWith(outer!);
}

function refuse(message: string): never {
  throw new SynodError('invalid-argument', message);
}
