/** Lookup table indexed by byte value: 1 for a record separator, 0 otherwise. */
export type Separators = Uint8Array;

export function separators(...values: readonly number[]): Separators {
  const table = new Uint8Array(256);
  for (const value of values) table[value] = 1;
  return table;
}

/** Line separator (LF). */
export const LINE_SEPARATORS = separators(0x0a);

/** Word separators: ASCII whitespace only (0x09 to 0x0D, and 0x20). */
export const WORD_SEPARATORS = separators(0x09, 0x0a, 0x0b, 0x0c, 0x0d, 0x20);

/** Returns the position of the first separator in the range `[from, to)`, or -1 if there is none. */
export function firstSeparator(bytes: Uint8Array, from: number, to: number, table: Separators): number {
  for (let at = from; at < to; at++) if (table[bytes[at] as number] === 1) return at;
  return -1;
}

/** Returns the position of the last separator in the range `[from, to)`, or -1 if there is none. */
export function lastSeparator(bytes: Uint8Array, from: number, to: number, table: Separators): number {
  for (let at = to - 1; at >= from; at--) if (table[bytes[at] as number] === 1) return at;
  return -1;
}
