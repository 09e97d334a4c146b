// A term is a word as an index holds it: an encoded text. The value of its entry ends with one byte for each field of `words`:
//   bit 7      the field has the term
//   bits 0–6   number of leading bytes that the term shares with the field's next lower term
// So an entry tells without its record whether it serves a search of some fields, and whether it is the record's first with a prefix.
import { encodeElement, type Packed } from '../tuple';
import { wordsIn } from './word-rule';

/** Size of the longest term, with its type and its end. Longer words share the term of their beginning, and a filter tells them apart. */
export const TERM_BYTES_MAX = 64;
export const IN_FIELD = 0x80;

export function termOf(word: string): Packed {
  const element = encodeElement(word, '');
  return element.length > TERM_BYTES_MAX ? `${element.slice(0, TERM_BYTES_MAX - 1)}\0` : element;
}

export function termsIn(texts: readonly string[]): Packed[] {
  return [...wordsIn(texts)].map(termOf);
}

/** Returns the terms of a record in their order, each with its bytes for the fields. */
export function markedTerms(textsByField: readonly (readonly string[])[]): [term: Packed, marks: Packed][] {
  const fields = textsByField.map((texts) => ({ terms: termsIn(texts).sort(), next: 0, lower: '' }));
  const marked: [Packed, Packed][] = [];
  for (;;) {
    let term: Packed | undefined;
    for (const { terms, next } of fields)
      if (next < terms.length && (term === undefined || (terms[next] as Packed) < term)) term = terms[next];
    if (term === undefined) return marked;
    let marks = '';
    for (const field of fields) {
      let mark = 0;
      while (mark < field.lower.length && field.lower[mark] === term[mark]) mark++;
      for (; field.terms[field.next] === term; field.next++) {
        mark |= IN_FIELD;
        field.lower = term;
      }
      marks += String.fromCharCode(mark);
    }
    marked.push([term, marks]);
  }
}
