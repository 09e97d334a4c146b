import type { FolderColumn } from './folder-columns';
import { badInput } from '../attempt/failure';
import { unescapeFormula } from '../manifest/formulas';
import { csvFields, delimiterAdvice, type Dialect } from './csv';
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

/** Column that a job reads, with its place in a row. */
type Column = readonly [name: string, at: number];
type Field = string | null;

/** Returns the code that cuts a field from a row at its marks. Each character of the row must be one byte. */
function cutCode(at: number, width: number): string {
  const end = (of: number): string => (of === width - 1 ? 'values.length' : `marks[firstMark + ${of}] - start`);
  return `values.substring(${at === 0 ? 0 : `${end(at - 1)} + 1`}, ${end(at)})`;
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
  /** Rows without a value that are records for any reader: none, those with a delimiter or a space, or also the empty lines of a single column. */
  readonly emptyRows: 'none' | 'with-bytes' | 'all';
  /** True if Synod has written the fields with escaped formulas. */
  readonly hasEscapes: boolean;
  readonly guesses: Guesses;
}

/** Columns and dialect of a CSV document. */
export class Table {
  private readonly make: RowMaker<readonly Field[]>;
  /** Variant of `make` with the unnamed columns in their places. */
  private readonly makeWide: RowMaker<readonly Field[]>;
  private readonly cut: RowMaker<string, RowPlace> | undefined;
  readonly width: number;
  /** Names of the columns that the job reads, and their places in a row. */
  readonly names: readonly string[];
  private readonly places: readonly number[];
  /** Columns without a name. Spreadsheets export many of them, so they are in a row only where they hold something. */
  private readonly unnamed: readonly Column[] = [];

  private readonly constants: readonly FolderColumn[];
  private readonly header: string | undefined;
  readonly dialect: Dialect;
  private readonly emptyRows: TableForm['emptyRows'];
  /** True if a pipeline reads the table, and every column of the file allows null. */
  private readonly allowsNullRows: boolean;
  readonly guesses: Guesses;

  /** @param isNullable test for the columns in which an empty field without quotes is null; by default, every field is text */
  constructor(
    private readonly file: string,
    private readonly form: TableForm,
    private readonly reading: FileReading,
    isNullable: (column: string) => boolean = () => false,
  ) {
    const { dialect, names, header, emptyRows, guesses } = form;
    this.dialect = dialect;
    this.header = header;
    this.emptyRows = emptyRows;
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
    const take = ([name, at]: Column) => [name, `values[${at}]${isNullable(name) ? '' : " ?? ''"}`] as const;
    const cut = ([name, at]: Column) =>
      [name, `${cutCode(at, names.length)}${isNullable(name) ? ' || null' : ''}`] as const;
    this.make = rowMaker(named.map(take));
    this.makeWide = rowMaker(columns.map(take));
    this.width = names.length;
    const { required } = reading;
    this.allowsNullRows = required !== undefined && !all.some((name) => required.has(name));
    this.constants = projection.constants;
    this.names = [...columns, ...this.constants].map(([name]) => name);
    this.places = columns.map(([, at]) => at);
    const plain = !dialect.trim && this.unnamed.length === 0;
    this.cut = plain ? rowMaker(named.map(cut), 'const { marks, firstMark, start } = at;') : undefined;
  }

  /** Returns the same table, but `parse` gives null for an empty field without quotes in the columns that pass a test. */
  withNulls(isNullable: (column: string) => boolean): Table {
    return new Table(this.file, this.form, this.reading, isNullable);
  }

  /** Reports whether a row of only delimiters and white space is a record. Databases write a row of nulls with all its delimiters. */
  keepsEmptyRow(size: number, fieldCount: number): boolean {
    if (this.allowsNullRows && fieldCount === this.width) return true;
    return this.emptyRows === 'all' || (this.emptyRows === 'with-bytes' && size > 0);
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
      return this.places.forEach((at, column) => columns[column]!.push(fields[at] ?? ''));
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
    if (this.form.hasEscapes && text.includes("'")) return false;
    return this.cut !== undefined && place.marks !== undefined && text.length === place.end - place.start;
  }

  private fieldsOf(text: string): Field[] {
    const fields = csvFields(text, this.dialect, null);
    if (fields.length !== this.width) {
      const advice = fields.length > this.width ? `; ${delimiterAdvice(this.dialect)}` : '';
      throw new SyntaxError(`the CSV header has ${this.width} fields, but the row has ${fields.length}${advice}`);
    }
    return this.form.hasEscapes && text.includes("'") ? fields.map((field) => field && unescapeFormula(field)) : fields;
  }

  private parseAny(text: string): Record<string, unknown> {
    const fields = this.fieldsOf(text);
    if (this.unnamed.every(([, at]) => !fields[at])) return this.make(fields, 0);
    const row = this.makeWide(fields, 0);
    for (const [name, at] of this.unnamed) if (!fields[at]) delete row[name];
    return row;
  }
}
