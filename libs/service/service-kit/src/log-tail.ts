import type { LogFields } from '@synod/runtime';

/** Number of lines that a node keeps in memory. */
const LINES_MAX = 500;
/** Maximum length of the message and the field values of one line together. The whole tail therefore fits into one gRPC message. */
const LINE_LENGTH_MAX = 2_000;

export interface TailLine {
  readonly timeMs: number;
  readonly level: string;
  readonly message: string;
  readonly fields: { readonly name: string; readonly value: string }[];
}

/** Newest lines of a log, for operators who cannot read the node's own output. */
export class LogTail {
  private readonly lines: TailLine[] = [];

  add(level: string, message: string, fields: LogFields): void {
    let room = LINE_LENGTH_MAX;
    const fitted = (text: string): string => {
      // The copy lets go of the long text, which a slice would keep in memory.
      const kept = text.length <= room ? text : `${Buffer.from(text.slice(0, room)).toString()}…`;
      room = Math.max(0, room - text.length);
      return kept;
    };
    this.lines.push({
      timeMs: Date.now(),
      level,
      message: fitted(message),
      fields: Object.entries(fields).flatMap(([name, value]) =>
        value === undefined ? [] : { name, value: fitted(String(value)) },
      ),
    });
    if (this.lines.length > LINES_MAX) this.lines.shift();
  }

  /** Returns the newest `limit` lines, oldest first. A limit of 0 returns all lines. */
  newest(limit: number): TailLine[] {
    return this.lines.slice(-limit);
  }
}
