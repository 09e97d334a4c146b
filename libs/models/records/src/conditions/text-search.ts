/**
 * Length up to which the runtime searches for a text. Its search compares a long text anew at each position, which takes half a minute for
 * 100,000 characters in a million.
 */
const HEAD_LENGTH = 32;

/**
 * Returns `text.includes(wanted)` in linear time.
 * Source: Knuth, Morris and Pratt, "Fast Pattern Matching in Strings", 1977. Differs: the runtime finds the beginning of each candidate.
 */
export function includesText(text: string, wanted: string): boolean {
  if (wanted.length <= HEAD_LENGTH) return text.includes(wanted);
  if (wanted.length > text.length) return false;
  const head = wanted.slice(0, HEAD_LENGTH);
  let borders: Int32Array | undefined;
  for (let at = text.indexOf(head); at >= 0; at = text.indexOf(head, at)) {
    borders ??= bordersOf(wanted);
    at += HEAD_LENGTH;
    for (let matched = HEAD_LENGTH; matched > 0 && at < text.length; at++) {
      matched = extended(wanted, borders, matched, text.charCodeAt(at));
      if (matched === wanted.length) return true;
    }
  }
  return false;
}

/** Returns for each beginning of a text, by its length, the length of the longest shorter beginning with which it ends. */
function bordersOf(wanted: string): Int32Array {
  const borders = new Int32Array(wanted.length);
  for (let length = 2; length < wanted.length; length++)
    borders[length] = extended(wanted, borders, borders[length - 1] as number, wanted.charCodeAt(length - 1));
  return borders;
}

/** Returns the number of characters of `wanted` that match after one more character. */
function extended(wanted: string, borders: Int32Array, matched: number, code: number): number {
  let length = matched;
  while (wanted.charCodeAt(length) !== code) {
    if (length === 0) return 0;
    length = borders[length] as number;
  }
  return length + 1;
}
