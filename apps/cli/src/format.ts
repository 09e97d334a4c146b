import { inertText, readableText } from '@synod/service-kit';
import { plainText } from './terminal';

/** Characters that take two columns of a terminal: those of China, Japan and Korea, and emoji. */
const WIDE =
  /[\u1100-\u115f\u2e80-\ua4cf\uac00-\ud7a3\uf900-\ufaff\uff01-\uff60\u{20000}-\u{3ffff}\p{Emoji_Presentation}]/gu;
/** Characters that take no column. */
const WITHOUT_WIDTH = /[\p{Mn}\p{Me}\p{Cf}]/gu;

/**
 * Formats bytes as one field of a line. Readable text stays as it is. The backslash, control characters and invalid UTF-8 become `\xNN`, so
 * different bytes never give the same text.
 */
export function escapeBytes(bytes: Uint8Array): string {
  return readableText(Buffer.from(bytes));
}

/** Formats rows as a table with aligned columns. The first row is the heading. Cells may contain colours. */
export function table(given: readonly (readonly string[])[]): string {
  // A line feed in a name must not pass for another row.
  const rows = given.map((row) => row.map((cell) => cell.replaceAll('\n', '\\x0a').replaceAll('\t', '\\x09')));
  const widths = (rows[0] ?? []).map((_, column) =>
    rows.reduce((widest, row) => Math.max(widest, widthOf(row[column] ?? '')), 0),
  );
  return rows
    .map((row) => {
      const cells = row.map((cell, column) => cell + ' '.repeat((widths[column] ?? 0) - widthOf(cell)));
      return `${cells.join('  ').trimEnd()}\n`;
    })
    .join('');
}

/** Returns the number of columns that a text takes in a terminal. */
export function widthOf(cell: string): number {
  return [...inertText(plainText(cell)).replace(WITHOUT_WIDTH, '').replace(WIDE, '  ')].length;
}
