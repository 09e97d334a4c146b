// Parses the records of a `read`. Unlike the `data` of a plain job, a row has null for an empty cell, exact numbers, and the types that the
// manifest of an output records.
import { absentColumnsCounter } from '@synod/mapreduce';
import type { Attempt } from '../../attempt/attempt';
import { badInput } from '../../attempt/failure';
import type { ColumnType } from '../../cells/column-types';
import { converterOf } from '../../cells/converter';
import type { Document } from '../../input/block';
import { recordedTypes } from '../../input/file-reading';
import { parseJsonCell, rowJsonParser } from '../../input/json-numbers';
import type { PartType } from '../../manifest/nested-types';
import type { OwnTable } from '../../manifest/output-manifest';
import type { LazyRecord } from '../../user/record';
import { shown } from '../../values/shown';
import type { ReadStep } from '../plan/steps';

type Parse = (record: LazyRecord) => unknown;
type Fields = Record<string, unknown>;
type Types = Readonly<Record<string, ColumnType>>;
/** Function that makes the value of a column from a cell that is not null. */
type CellReader = readonly [name: string, read: (cell: unknown) => unknown];

/**
 * Returns the function that parses the records of one map attempt.
 * @param read step that declares types, in `input.columns` or in `input.types`; the caller converts these cells
 */
export function rowParser(read: ReadStep | undefined, attempt: Attempt): Parse {
  const declared = read?.types ?? read?.someTypes;
  const dropsOthers = read?.types !== undefined;
  const types =
    declared &&
    (Object.fromEntries(Object.entries(declared).map(([name, type]) => [name, type.replace('?', '')])) as Types);
  const absent = declared && new AbsentColumns(Object.keys(declared), attempt);
  const ofStore = { json: rowJsonParser({ types: {}, others: 'of the store' }) };
  const parseValue: Parse = (record) => record.parse(ofStore);

  const parserOf = ({ format, table, own }: Document): Parse => {
    if (format === 'value') return parseValue;
    if (format === 'parquet') return (record) => record.data;
    const recorded = dropsOthers ? [] : ownTypes(own).filter(([name]) => !Object.hasOwn(types ?? {}, name));
    const outer = recorded.map(([name, type]) => [name, typeof type === 'string' ? type : 'json'] as const);
    const known: Types = { ...Object.fromEntries(outer), ...types };
    const converters = recorded.map(([name, type]): CellReader => [name, recordedReader(name, type)]);
    if (table !== undefined) {
      const parsers = { table: table.withNulls((name) => declared?.[name] !== 'string') };
      const jsonColumns = Object.entries(known).filter(([, type]) => type === 'json');
      return withCells(
        (record) => record.parse(parsers),
        [...jsonColumns.map(([name]) => jsonReader(name)), ...converters],
      );
    }
    const parsers = { json: rowJsonParser({ types: known, others: dropsOthers ? 'dropped' : 'of files' }) };
    const parseJson = withCells((record) => record.parse(parsers), converters);
    if (absent === undefined) return parseJson;
    return (record) => {
      const row = parseJson(record);
      absent.see(row);
      return row;
    };
  };

  let document: Document | undefined;
  let parse: Parse;
  return (record) => {
    if (record.origin !== document) {
      document = record.origin;
      parse = parserOf(document);
      const isTable = document.format === 'csv' || document.format === 'parquet';
      if (isTable && read?.someTypes !== undefined) parse = demanding(Object.keys(read.someTypes), parse);
    }
    return parse(record);
  };
}

/** Returns a parser that fails the attempt if the rows of a table lack one of some columns. */
function demanding(names: readonly string[], parse: Parse): Parse {
  return (record) => {
    const row = parse(record) as Fields;
    const missing = names.find((name) => !Object.hasOwn(row, name));
    if (missing === undefined) return row;
    throw badInput(
      `${record.key} has no column ${JSON.stringify(missing)} of input.types; if only some files have it, name it in input.optionalColumns`,
    );
  };
}

function withCells(parse: Parse, readers: readonly CellReader[]): Parse {
  if (readers.length === 0) return parse;
  return (record) => {
    const row = parse(record) as Fields;
    for (const [name, read] of readers) if (Object.hasOwn(row, name) && row[name] !== null) row[name] = read(row[name]);
    return row;
  };
}

function jsonReader(name: string): CellReader {
  const read = (cell: unknown): unknown => {
    try {
      return cell === '' ? null : parseJsonCell(cell as string);
    } catch (error) {
      throw new TypeError(`the column ${shown(name)} needs JSON, not ${shown(cell)}: ${(error as Error).message}`);
    }
  };
  return [name, read];
}

/** Returns all types that a manifest records, by column. */
function ownTypes(own: OwnTable | undefined): [name: string, type: PartType][] {
  const types = new Map<string, PartType>(Object.entries(recordedTypes(own)));
  for (const { name, type } of own?.foundColumns ?? []) types.set(name, type!);
  for (const { name, nested } of own?.columns ?? []) if (nested !== undefined) types.set(name, nested);
  return [...types];
}

/** Returns the function that restores the values of a column, or of a part of it. */
function recordedReader(name: string, type: PartType): CellReader[1] {
  const refuse = (expected: string, cell: unknown): never => {
    throw new TypeError(`by the folder's manifest, the column ${shown(name)} needs ${expected}, not ${shown(cell)}`);
  };
  if (typeof type === 'string') {
    const { expected, convert } = converterOf(type);
    // The integers of an output may lie beyond 2^53.
    const convertLarge = type === 'integer' ? converterOf('bigint').convert : undefined;
    return (cell) => (cell === null ? null : (convert(cell) ?? convertLarge?.(cell) ?? refuse(expected, cell)));
  }
  const fields =
    'fields' in type ? new Map(type.fields.map(([own, it]) => [own, recordedReader(name, it)])) : undefined;
  const readEach = 'fields' in type ? undefined : recordedReader(name, 'item' in type ? type.item : type.value);
  return (cell) => {
    if (typeof cell !== 'object') return refuse('nested data', cell);
    const parts = cell as Fields;
    for (const key in parts) {
      const read = readEach ?? fields!.get(key);
      if (read !== undefined) parts[key] = read(parts[key]);
    }
    return parts;
  };
}

/** Declared columns that no JSON record of an attempt has had so far. JSON has no header, so only all tasks together can find a wrong name. */
class AbsentColumns {
  private counter: string | undefined;

  constructor(
    private names: readonly string[],
    private readonly attempt: Attempt,
  ) {}

  see(row: unknown): void {
    if (this.names.length === 0 || typeof row !== 'object' || row === null) return;
    if (this.counter !== undefined && !this.names.some((name) => Object.hasOwn(row, name))) return;
    const { userCounters, source } = this.attempt;
    if (this.counter !== undefined) userCounters.delete(this.counter);
    this.names = this.names.filter((name) => !Object.hasOwn(row, name));
    this.counter = absentColumnsCounter(source, this.names);
    userCounters.set(this.counter, 1);
  }
}
