import { readFileSync } from 'node:fs';

/** Expected results of word count and inverted index, computed without any code of Synod. */
export interface Reference {
  /** Number of occurrences of each word, as a decimal string. */
  readonly wordCount: ReadonlyMap<string, string>;
  /** For each word: sorted names of the documents that contain it, separated by commas. */
  readonly index: ReadonlyMap<string, string>;
}

/** One document: its name as shown in the output, and its bytes. */
export interface Document {
  readonly name: string;
  readonly bytes: Buffer;
}

/** Computes the expected results. Words are separated by ASCII white space. Strings are latin1: one character for each byte. */
export function reference(documents: Iterable<Document>): Reference {
  const counts = new Map<string, number>();
  const holders = new Map<string, Set<string>>();
  for (const { name, bytes } of documents) {
    const shown = name.replaceAll(
      /[\t\n,%]/g,
      (c) => `%${c.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`,
    );
    // A byte order mark is no part of the first word.
    const text = bytes.toString('latin1').replace(/^\xEF\xBB\xBF/, '');
    for (const word of text.split(/[\t\n\v\f\r ]+/)) {
      if (word === '') continue;
      counts.set(word, (counts.get(word) ?? 0) + 1);
      const known = holders.get(word);
      if (known === undefined) holders.set(word, new Set([shown]));
      else known.add(shown);
    }
  }
  return {
    wordCount: new Map([...counts].map(([word, count]) => [word, String(count)])),
    index: new Map([...holders].map(([word, names]) => [word, [...names].sort().join(',')])),
  };
}

/**
 * Compares the output of an engine with the expected output.
 * @param parts paths of the output files
 * @returns description of the first difference; undefined if there is none
 */
export function difference(parts: readonly string[], expected: ReadonlyMap<string, string>): string | undefined {
  let seen = 0;
  for (const part of parts) {
    let previous: string | undefined;
    const text = readFileSync(part, 'latin1');
    if (text !== '' && !text.endsWith('\n')) return `${part} ends in the middle of a line`;
    for (const line of text.split('\n').slice(0, -1)) {
      const tab = line.indexOf('\t');
      const key = line.slice(0, tab);
      if (previous !== undefined && previous >= key) return `${part} is not in byte order at ${JSON.stringify(key)}`;
      previous = key;
      seen++;
      const value = expected.get(key);
      if (value !== line.slice(tab + 1)) {
        return `${part} says ${JSON.stringify(line.slice(0, 200))}, it should be ${JSON.stringify(value?.slice(0, 200))}`;
      }
    }
  }
  return seen === expected.size ? undefined : `${seen} keys were written, ${expected.size} expected`;
}
