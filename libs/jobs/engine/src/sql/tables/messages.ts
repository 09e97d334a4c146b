// Messages from the map tasks of a table to the query's task. Each is text, and its first character gives its kind.
import type { PassedFile } from '../parquet/passed-file';
import { jsonOf, withColumns } from './row-lines';
import { Shape, type Texts } from './shape';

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

/** @throws {TypeError} if SQL cannot hold a value of the row */
export function prepareRow(given: unknown): PreparedRow {
  const row = withColumns(given);
  return { row, line: jsonOf(row) };
}

/** Sends the rows of one map task. */
export class RowSender {
  private readonly shape = new Shape();
  private lines = '';

  /** @param isNoted reports whether a note about the source already has all values of the current row */
  constructor(
    private readonly send: (message: string) => void,
    private readonly texts: Texts,
    private readonly isNoted?: () => boolean,
  ) {}

  add({ row, line }: PreparedRow): void {
    if (this.isNoted?.() !== true) this.shape.note(row, this.texts);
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
