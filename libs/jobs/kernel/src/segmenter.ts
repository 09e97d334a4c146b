/**
 * Limits on the cache of segmented tokens. The cache helps because `Intl.Segmenter` takes microseconds per token, and most tokens repeat.
 */
const CACHED_TOKENS_MAX = 200_000;
const CACHED_LENGTH_MAX = 32;
/** Number of characters to segment at once. It bounds the work of the dictionaries of `Intl.Segmenter` for one phrase. */
const WINDOW_LENGTH = 1024;
/**
 * Number of characters of lookahead. A word boundary this close to the end of a text window is not final, because the text after the window
 * may change it.
 */
const LOOKAHEAD_LENGTH = 128;

const cache = new Map<string, string>();
let segmenter: Intl.Segmenter | undefined;

/**
 * Splits tokens into words with `Intl.Segmenter`. Used for the tokens that the WebAssembly kernel's ASCII rules cannot split. Invalid UTF-8
 * acts as a word separator.
 * @param tokens text without whitespace, except for a newline after each token
 * @returns the words, separated by spaces
 */
export function segmentTokens(tokens: Buffer): Buffer {
  return Buffer.from(tokens.toString().split('\n').map(cachedWords).join(' '));
}

function cachedWords(token: string): string {
  if (token.length > CACHED_LENGTH_MAX) return wordsOf(token);
  let words = cache.get(token);
  if (words === undefined) {
    if (cache.size >= CACHED_TOKENS_MAX) cache.clear();
    // A substring would keep the whole text in memory, so the cache gets a copy.
    const copy = Buffer.from(token).toString();
    cache.set(copy, (words = wordsOf(copy)));
  }
  return words;
}

function wordsOf(token: string): string {
  // With a fixed locale, the environment of a worker cannot change the result.
  segmenter ??= new Intl.Segmenter('en', { granularity: 'word' });
  const words: string[] = [];
  for (let start = 0, length = WINDOW_LENGTH; start < token.length;) {
    const certain = start + length >= token.length ? length : length - LOOKAHEAD_LENGTH;
    let taken = 0;
    for (const { segment, isWordLike } of segmenter.segment(token.slice(start, start + length))) {
      if (taken + segment.length > certain || taken >= WINDOW_LENGTH) break;
      taken += segment.length;
      if (isWordLike === true) words.push(segment);
      // Prefer to end a window at punctuation, because the dictionaries for Chinese and Thai weigh whole phrases.
      else if (taken > WINDOW_LENGTH / 2) break;
    }
    start += taken;
    length = taken === 0 ? 2 * length : WINDOW_LENGTH;
  }
  return words.join(' ');
}
