import type { FolderColumn } from './folder-columns';
import { badInput } from '../attempt/failure';
import { csvFields, type Dialect } from './csv';
import { type FileReading, projectionOf } from './projection';

/** Function that builds the `data` of a row from its values. `at` locates the row among them. */
export type RowMaker<Values, At = number> = (values: Values, at: At) => Record<string, unknown>;

/** Place of a row in its block. With `marks`, the row has no quotes, and its delimiters are the marks from `firstMark` on. */
interface RowPlace {
  readonly start: number;
  readonly end: number;
  readonly marks?: Int32Array | undefined;
  readonly firstMark: number;
}

const compiled = new Map<string, unknown>();
const COMPILED_MAX = 100;

/**
 * Compiles a function that builds a row with one object literal, which is several times faster than a loop over the names.
 * @param fields pairs of a name and the code for its value, in terms of `values` and `at`
 * @param preamble statements that run first
 */
export function rowMaker<Values, At = number>(
  fields: readonly (readonly [name: string, code: string])[],
  preamble = '',
): RowMaker<Values, At> {
  // Only a computed `__proto__` is an ordinary field.
  const key = (name: string): string => (name === '__proto__' ? '["__proto__"]' : JSON.stringify(name));
  const code = `${preamble} return {${fields.map(([name, value]) => `${key(name)}: ${value}`).join()}}`;
  if (compiled.size === COMPILED_MAX) compiled.clear();
  // oxlint-disable-next-line typescript/no-implied-eval -- Names enter the code only as JSON strings.
  if (!compiled.has(code)) compiled.set(code, new Function('values', 'at', code));
  return compiled.get(code) as RowMaker<Values, At>;
}

/** Compiles a function that cuts a row at its marks, and creates only the wanted fields. Each character of the row must be one byte. */
function rowCutter(
  columns: readonly (readonly [name: string, at: number])[],
  width: number,
): RowMaker<string, RowPlace> {
  const end = (at: number): string => (at === width - 1 ? 'values.length' : `marks[firstMark + ${at}] - start`);
  const field = (at: number): string => `values.substring(${at === 0 ? 0 : `${end(at - 1)} + 1`}, ${end(at)})`;
  return rowMaker(
    columns.map(([name, at]) => [name, field(at)]),
    'const { marks, firstMark, start } = at;',
  );
}

/** Decisions of detection that the job reports. */
export interface Guesses {
  /** Number of lines above the header that were skipped, without the empty ones. */
  readonly titleLines: number;
  readonly remarks: readonly string[];
}

/** Result of detection. */
export interface TableForm {
  readonly dialect: Dialect;
  /** Names of all columns; empty for a column without a name. */
  readonly names: readonly string[];
  /** Text of the header row, if a row that repeats it is an error. */
  readonly header: string | undefined;
  /** Whether a row of only delimiters and spaces is a record. */
  readonly keepsEmptyRows: boolean;
  readonly guesses: Guesses;
}

/** Columns and dialect of a CSV document. */
export class Table {
  private readonly make: RowMaker<readonly string[]>;
  /** Variant of `make` with the unnamed columns in their places. */
  private readonly makeWide: RowMaker<readonly string[]>;
  private readonly cut: RowMaker<string, RowPlace> | undefined;
  readonly width: number;
  /** Names of the columns that the job reads, and their places in a row. */
  readonly names: readonly string[];
  private readonly places: readonly number[];
  /** Columns without a name. Spreadsheets export many of them, so they are in a row only where they hold something. */
  private readonly unnamed: (readonly [name: string, at: number])[] = [];

  private readonly constants: readonly FolderColumn[];
  private readonly header: string | undefined;
  readonly dialect: Dialect;
  readonly keepsEmptyRows: boolean;
  readonly guesses: Guesses;

  constructor(file: string, { dialect, names, header, keepsEmptyRows, guesses }: TableForm, reading: FileReading) {
    this.dialect = dialect;
    this.header = header;
    this.keepsEmptyRows = keepsEmptyRows;
    this.guesses = guesses;
    const wanted = reading.columns;
    const firstUnnamed = names.indexOf('');
    const all = names.map((name, at) => (name !== '' || at === firstUnnamed ? name : `column${at + 1}`));
    const projection = projectionOf(file, all, reading);
    const chosen = new Set(projection.named);
    const columns = all.map((name, at) => [name, at] as const).filter(([name]) => chosen.has(name));
    const repeated = all
      .filter((name) => chosen.has(name))
      .sort()
      .find((name, at, sorted) => name === sorted[at + 1]);
    if (repeated !== undefined) {
      throw badInput(
        `in the header of ${file}, the column ${JSON.stringify(repeated)} occurs twice; list new names in input.header and skip the old ones with input.skipLines`,
      );
    }
    if (wanted === undefined) this.unnamed = columns.filter(([, at]) => names[at] === '');
    const named = columns.filter(([, at]) => wanted !== undefined || names[at] !== '');
    this.make = rowMaker(named.map(([name, at]) => [name, `values[${at}]`]));
    this.makeWide = rowMaker(columns.map(([name, at]) => [name, `values[${at}]`]));
    this.width = names.length;
    this.constants = projection.constants;
    this.names = [...columns, ...this.constants].map(([name]) => name);
    this.places = columns.map(([, at]) => at);
    const plain = !dialect.trim && this.unnamed.length === 0;
    this.cut = plain ? rowCutter(named, this.width) : undefined;
  }

  /** Returns the fields of a row by column name. @throws {SyntaxError} if the row does not fit the header */
  parse(text: string, place: RowPlace): Record<string, unknown> {
    const row = this.isPlain(text, place) ? this.cut!(text, place) : this.parseAny(text);
    if (this.constants.length > 0) for (const [name, value] of this.constants) row[name] = value;
    return row;
  }

  /** Appends the fields of a row to one array for each of `names`. @throws {SyntaxError} if the row does not fit the header */
  appendTo(columns: readonly unknown[][], text: string, place: RowPlace): void {
    for (let at = 0; at < this.constants.length; at++) columns[this.places.length + at]!.push(this.constants[at]![1]);
    if (!this.isPlain(text, place)) {
      const fields = this.fieldsOf(text);
      return this.places.forEach((at, column) => columns[column]!.push(fields[at]));
    }
    const { marks, firstMark, start } = place;
    for (let column = 0; column < this.places.length; column++) {
      const at = this.places[column]!;
      const from = at === 0 ? 0 : marks![firstMark + at - 1]! + 1 - start;
      columns[column]!.push(
        text.substring(from, at === this.width - 1 ? text.length : marks![firstMark + at]! - start),
      );
    }
  }

  /** Reports whether a row can be cut at its marks. @throws {SyntaxError} if the row is a header */
  private isPlain(text: string, place: RowPlace): boolean {
    if (this.width > 1 && text === this.header) throw new SyntaxError('the row repeats the CSV header');
    return this.cut !== undefined && place.marks !== undefined && text.length === place.end - place.start;
  }

  private fieldsOf(text: string): string[] {
    const fields = csvFields(text, this.dialect);
    if (fields.length === this.width) return fields;
    throw new SyntaxError(`the CSV header has ${this.width} fields, but the row has ${fields.length}`);
  }

  private parseAny(text: string): Record<string, unknown> {
    const fields = this.fieldsOf(text);
    if (this.unnamed.every(([, at]) => fields[at] === '')) return this.make(fields, 0);
    const row = this.makeWide(fields, 0);
    for (const [name, at] of this.unnamed) if (fields[at] === '') delete row[name];
    return row;
  }
}
