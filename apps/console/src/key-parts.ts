/** Number of equal characters that stay visible before a difference, so that a number or a word keeps its beginning. */
const CONTEXT = 8;

/**
 * Splits a key by how much each part says about it in a list: the beginning of all keys, the part that some other key has too, and
 * the rest. A narrow column shortens them in this order.
 * @param keys all keys of the list
 */
export function partsOf(key: string, keys: readonly string[]): [ofAll: string, ofSome: string, own: string] {
  const letters = Array.from(key);
  const shared = keys.filter((other) => other !== key).map((other) => sharedLength(letters, Array.from(other)));
  if (shared.length === 0) return ['', '', key];
  const [all, some] = [wordStart(letters, Math.min(...shared)), wordStart(letters, Math.max(...shared))];
  return [letters.slice(0, all).join(''), letters.slice(all, some).join(''), letters.slice(some).join('')];
}

function sharedLength(a: readonly string[], b: readonly string[]): number {
  const at = a.findIndex((letter, index) => letter !== b[index]);
  return at < 0 ? a.length - 1 : at;
}

function wordStart(letters: readonly string[], at: number): number {
  const separator = letters.slice(0, Math.max(0, at)).findLastIndex((letter) => letter === '/' || letter === ':');
  return Math.max(separator + 1, at - CONTEXT);
}
