import { readableText } from '@synod/service-kit';
import { isGuarded, plainText } from './terminal';

/**
 * Formats bytes as one line of standard output. A terminal gets all readable text as it is, and a pipe only printable ASCII. The backslash
 * and all other bytes become `\xNN`.
 */
export function escapeBytes(bytes: Uint8Array): string {
  if (isGuarded(process.stdout)) return readableText(Buffer.from(bytes));
  let text = '';
  for (const byte of bytes) {
    const printable = byte >= 0x20 && byte <= 0x7e && byte !== 0x5c;
    text += printable ? String.fromCharCode(byte) : `\\x${byte.toString(16).padStart(2, '0')}`;
  }
  return text;
}

/** Formats rows as a table with aligned columns. The first row is the heading. Cells may contain colours. */
export function table(rows: readonly (readonly string[])[]): string {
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

function widthOf(cell: string): number {
  return plainText(cell).length;
}
