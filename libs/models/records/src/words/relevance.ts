// The score of a record is the weighted sum of the scores of its fields. A field scores
//   for each searched word          n / (n + 1/2 + √length / 8), where n counts its occurrences; a word that only has the prefix counts half
//   for each two searched neighbours  1/2 / distance, at their closest occurrences; one more step if they stand in the other order
// Source: the saturation and the length norm of BM25, in Robertson and Zaragoza, "The Probabilistic Relevance Framework", 2009. Differs: it
// has no statistics of the collection, so a score never changes with other records. Invariant `one-score`: the operations are those that
// IEEE 754 rounds exactly, in a fixed order, so every node computes the same number.
import { tokensIn } from './word-rule';

/** Checked arguments of `relevance`, with the words of the query's searches. */
export interface Relevance {
  readonly weights: readonly (readonly [field: string, weight: number])[];
  /** Different words in the order of their typing. A prefix ends with `PREFIX_MARK`. */
  readonly terms: readonly string[];
}

export const PREFIX_MARK = '*';
/** Number of words that count for the score. All words of a search still decide which records match. */
export const SCORED_TERMS_MAX = 256;

const ASCII = /^[\0-\x7f]*$/;
/** For each ASCII character in lower case: 1 if it belongs to a word. */
const IN_WORD = Uint8Array.from({ length: 0x80 }, (_, code) => Number(/[a-z0-9]/.test(String.fromCharCode(code))));
const SIGN_COUNT = 1_024;

/** Scores the fields of many records. Most of their words are not searched, and cost no string. */
export class Scorer {
  private readonly numbers = new Map<string, number>();
  private readonly prefixes: (readonly [number: number, prefix: string])[] = [];
  /** 1 at the `signOf` each whole word. */
  private readonly signs = new Uint8Array(SIGN_COUNT);
  /** For each term in the present field: its occurrences, the position of the latest, and the shortest distance to the next term. */
  private readonly counts: Float64Array;
  private readonly latest: Float64Array;
  private readonly distances: Float64Array;

  constructor(terms: Relevance['terms']) {
    for (const [number, term] of terms.entries()) {
      if (term.endsWith(PREFIX_MARK)) this.prefixes.push([number, term.slice(0, -1)]);
      else {
        this.numbers.set(term, number);
        this.signs[signOf(term, 0, term.length)] = 1;
      }
    }
    this.counts = new Float64Array(terms.length);
    this.latest = new Float64Array(terms.length);
    this.distances = new Float64Array(terms.length);
  }

  /** Returns the score of a field with these texts. */
  score(texts: readonly string[]): number {
    const { counts, distances } = this;
    for (let term = 0; term < counts.length; term++) {
      counts[term] = 0;
      distances[term] = Infinity;
    }
    let length = 0;
    for (const text of texts)
      length = this.scan(ASCII.test(text) ? text.toLowerCase() : tokensIn(text).join(' '), length);
    const norm = 0.5 + Math.sqrt(length) / 8;
    let score = 0;
    for (let term = 0; term < counts.length; term++) {
      const count = counts[term] as number;
      score += count / (count + norm) + 0.5 / (distances[term] as number);
    }
    return score;
  }

  /**
   * Notes the terms in a folded text, and returns the position after its last word.
   * @param first position of its first word
   */
  private scan(text: string, first: number): number {
    let position = first;
    let start = 0;
    for (let at = 0; at <= text.length; at++) {
      const code = at < text.length ? text.charCodeAt(at) : 0;
      if (code > 0x7f || IN_WORD[code] === 1) continue;
      if (at > start) this.noteWord(text, start, at, position++);
      start = at + 1;
    }
    return position;
  }

  private noteWord(text: string, start: number, end: number, position: number): void {
    const term = this.signs[signOf(text, start, end)] === 1 ? this.numbers.get(text.slice(start, end)) : undefined;
    if (term !== undefined) this.noteTerm(term, position, 1);
    for (const [number, prefix] of this.prefixes)
      if (text.startsWith(prefix, start)) this.noteTerm(number, position, prefix.length === end - start ? 1 : 0.5);
  }

  private noteTerm(term: number, position: number, share: number): void {
    const { counts, latest } = this;
    if (term > 0 && counts[term - 1] !== 0) this.noteDistance(term - 1, position - (latest[term - 1] as number));
    if (term + 1 < counts.length && counts[term + 1] !== 0)
      this.noteDistance(term, position - (latest[term + 1] as number) + 1);
    counts[term] = (counts[term] as number) + share;
    latest[term] = position;
  }

  /** One word can be a whole term and have a prefix too. It is not close to itself. */
  private noteDistance(term: number, distance: number): void {
    if (distance > 0 && distance < (this.distances[term] as number)) this.distances[term] = distance;
  }
}

/** Returns a cheap hash of a word. */
function signOf(text: string, start: number, end: number): number {
  return (31 * text.charCodeAt(start) + 7 * text.charCodeAt(end - 1) + 131 * (end - start)) % SIGN_COUNT;
}
