// Messages from the map tasks of a table to the query's task. Each is text, and its first character gives its kind.
import type { PassedFile } from './passed-file';
import { jsonOf, withColumns } from './row-lines';
import { type PackedShape, Shape } from './shape';

/** Kinds of message: lines of JSON, the `PackedShape` of such lines, and a `PassedFile`. */
export const TAG = { lines: 'L', shape: 'S', file: 'F' } as const;
/** Size at which lines are sent. A pair for each row would make the shuffle sort rows whose order does not matter. */
const BATCH_CHARACTERS = 64 * 1024;

export interface PreparedRow {
  readonly row: object;
  readonly line: string;
}

export function fileMessage(file: PassedFile): string {
  return TAG.file + JSON.stringify(file);
}

/** Returns a message that names columns, so that a table has them even without rows. */
export function headerMessage(names: readonly string[]): string {
  const empty = new Shape().pack();
  return TAG.shape + JSON.stringify([0, names.map((name) => [name, empty]), null] satisfies PackedShape);
}

/** @throws {TypeError} if SQL cannot hold a value of the row */
export function prepareRow(given: unknown): PreparedRow {
  const row = withColumns(given);
  return { row, line: jsonOf(row) };
}

/** Sends the rows of one map task. */
export class RowSender {
  private readonly shape = new Shape();
  private lines = '';

  /** @param isCell tells the columns that get a numeric type if all their texts are numbers */
  constructor(
    private readonly send: (message: string) => void,
    private readonly isCell?: (name: string) => boolean,
  ) {}

  add({ row, line }: PreparedRow): void {
    if (this.isCell !== undefined) this.shape.noteCells(row, this.isCell);
    else this.shape.note(row);
    this.lines += `${line}\n`;
    if (this.lines.length >= BATCH_CHARACTERS) this.sendLines();
  }

  flush(): void {
    this.sendLines();
    if (this.shape.kinds !== 0) this.send(TAG.shape + JSON.stringify(this.shape.pack()));
  }

  private sendLines(): void {
    if (this.lines !== '') this.send(TAG.lines + this.lines);
    this.lines = '';
  }
}
