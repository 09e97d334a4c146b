import { type Condition, conjunctsOf, type WordsTest } from '../conditions/condition';
import type { ComparedField } from '../conditions/field-values';
import type { Restriction } from '../conditions/implication';
import { compareText, pointAt } from '../conditions/ranges';
import { flatMapped } from '../flat-mapped';
import { HIGHEST, type Packed } from '../tuple';
import { TERM_BYTES_MAX, termOf } from '../words/terms';

/** Term that a record must have in one of some fields. */
export interface WantedTerm {
  /** Whole term, or its beginning. */
  readonly term: Packed;
  readonly test: WordsTest;
  /** Distance of each field's byte from the end of an entry's value. */
  readonly offsets: readonly number[];
}

/** Share of a condition that a word index answers. */
export interface Search {
  readonly whole: readonly WantedTerm[];
  readonly prefix: WantedTerm | undefined;
  /** Column of the leading term, whose entries give the results their places. The cost does not depend on the choice of that term. */
  readonly column: ComparedField & { readonly restriction: Restriction };
  /** Parts of the condition that need no filter. */
  readonly settled: readonly Condition[];
}

/** Number of whole words that an index looks up for a search. The filter tests the others. */
export const JOINED_TERMS_MAX = 64;

/** Returns undefined if the condition needs no word in the fields of an index. */
export function searchOf(indexed: readonly string[], condition: Condition): Search | undefined {
  const tests = searchesIn(condition).filter(({ fields }) => fields.every((field) => indexed.includes(field)));
  const wanted = (test: WordsTest, term: Packed): WantedTerm => ({
    term,
    test,
    offsets: test.fields.map((field) => indexed.length - indexed.indexOf(field)),
  });
  const all = flatMapped(tests, (test) => test.words.map((word) => wanted(test, termOf(word))));
  // Long words are mostly the rare ones.
  const whole =
    all.length > JOINED_TERMS_MAX ? all.sort((a, b) => b.term.length - a.term.length).slice(0, JOINED_TERMS_MAX) : all;
  whole.sort((a, b) => compareText(a.term, b.term));
  const [prefix] = flatMapped(tests, (test) =>
    test.prefix === undefined ? [] : [wanted(test, termOf(test.prefix).slice(0, -1))],
  );
  const lead = whole[0] ?? prefix;
  if (lead === undefined) return undefined;
  const isSettled = (test: WordsTest): boolean =>
    whole === all &&
    test.alternatives.length === 0 &&
    (test.prefix === undefined || (lead === prefix && test === lead.test)) &&
    [...test.words, test.prefix ?? ''].every((word) => termOf(word).length < TERM_BYTES_MAX);
  const range = lead === prefix ? { start: lead.term, end: lead.term + HIGHEST, isPoint: false } : pointAt(lead.term);
  const restriction = { ranges: [range], kind: range.isPoint ? 'points' : 'ranges', settles: undefined } as const;
  const column = { field: '', ignoreCase: false, words: lead.test.fields, restriction };
  return { whole, prefix, column, settled: tests.filter(isSettled) };
}

/** Returns searches that every matching record passes. The words of one element are also words of its array. */
export function searchesIn(condition: Condition): WordsTest[] {
  return flatMapped(conjunctsOf(condition), (part) => {
    if (part.kind !== 'some') return part.kind === 'words' ? [part] : [];
    return searchesIn(part.part).map((test) => ({
      ...test,
      fields: test.fields.map((field) => `${part.path}.${field}`),
    }));
  });
}
