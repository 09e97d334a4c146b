import { badInput } from '../tasks/failure';
import { csvFields, type Dialect } from './csv';

/** Function that builds the `data` of a row. */
export type RowMaker<Values> = (values: Values, at: number) => Record<string, unknown>;

const makers = new Map<string, RowMaker<never>>();
const MAKERS_MAX = 100;

/**
 * Compiles a function that builds a row with one object literal, which is several times faster than a loop over the names.
 * @param fields pairs of a name and the code for its value, in terms of `values` and `at`
 */
export function rowMaker<Values>(fields: readonly (readonly [name: string, code: string])[]): RowMaker<Values> {
  // Only a computed `__proto__` is an ordinary field.
  const key = (name: string): string => (name === '__proto__' ? '["__proto__"]' : JSON.stringify(name));
  const code = `return {${fields.map(([name, value]) => `${key(name)}: ${value}`).join()}}`;
  if (makers.size === MAKERS_MAX) makers.clear();
  // oxlint-disable-next-line typescript/no-implied-eval -- Names enter the code only as JSON strings.
  if (!makers.has(code)) makers.set(code, new Function('values', 'at', code) as RowMaker<never>);
  return makers.get(code) as RowMaker<Values>;
}

/** Fails the job unless a file has all columns that the job names. */
export function checkColumns(file: string, present: readonly string[], wanted: readonly string[]): void {
  const missing = wanted.find((name) => !present.includes(name));
  if (missing === undefined) return;
  const names = JSON.stringify(present.slice(0, 20));
  throw badInput(`${file} has no column ${JSON.stringify(missing)} of input.columns; its columns are ${names}`);
}

/** Columns and dialect of a CSV document. */
export class Table {
  private readonly make: RowMaker<readonly string[]>;
  private readonly width: number;
  /** Columns without a name. Spreadsheets export many of them, so they are in a row only where they hold something. */
  private readonly unnamed: (readonly [name: string, at: number])[] = [];

  /**
   * @param names names of all columns; empty for a column without a name
   * @param header text of the header row, if the file has one
   * @param wanted names of the columns to read; the default is all
   */
  constructor(
    file: string,
    readonly dialect: Dialect,
    names: readonly string[],
    private readonly header: string | undefined,
    wanted: readonly string[] | undefined,
  ) {
    const firstUnnamed = names.indexOf('');
    const all = names.map((name, at) => (name !== '' || at === firstUnnamed ? name : `column${at + 1}`));
    checkColumns(file, all, wanted ?? []);
    const columns = all.map((name, at) => [name, at] as const).filter(([name]) => wanted?.includes(name) ?? true);
    const repeated = columns
      .map(([name]) => name)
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
    this.width = names.length;
  }

  /** Returns the fields of a row by column name. @throws {SyntaxError} if the row does not fit the header */
  parse(text: string): Record<string, unknown> {
    const fields = csvFields(text, this.dialect);
    if (fields.length !== this.width) {
      throw new SyntaxError(`the CSV header has ${this.width} fields, but the row has ${fields.length}`);
    }
    if (this.width > 1 && text === this.header) throw new SyntaxError('the row repeats the CSV header');
    const row = this.make(fields, 0);
    for (const [name, at] of this.unnamed) if (fields[at] !== '') row[name] = fields[at];
    return row;
  }
}
