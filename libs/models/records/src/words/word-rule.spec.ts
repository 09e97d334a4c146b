import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { FORMATS } from '@synod/runtime';
import { searchedWordsOf, wordsIn } from './word-rule';

const SAMPLE = JSON.parse(
  readFileSync(path.join(__dirname, `../../testdata/word-rule-${FORMATS.wordRule}.json`), 'utf8'),
) as { texts: [string, string][]; allCharacters: string };

const wordsOf = (text: string): string => [...wordsIn([text])].join(' ');
const charactersIn = (start: number, end: number): string[] =>
  Array.from({ length: end - start }, (_, at) => String.fromCodePoint(start + at));

it.each(SAMPLE.texts)('the text %j has the words %j', (text, words) => {
  expect(wordsOf(text)).toBe(words);
});

it('every character is treated as in the frozen sample', () => {
  const hash = createHash('sha256');
  for (const character of [...charactersIn(0, 0x20100), ...charactersIn(0xe0000, 0xe0200)])
    hash.update(`${wordsOf(`x${character}y`)}\n`);
  expect(hash.digest('hex')).toBe(SAMPLE.allCharacters);
});

it('a letter gives the same word when it is decomposed, or in lower case', () => {
  const letters = [
    charactersIn(0, 0x1100),
    charactersIn(0x1e00, 0x2000),
    charactersIn(0x3041, 0x3100),
    charactersIn(0xac00, 0xd7a4),
  ]
    .flat()
    .filter((each) => /\p{L}/u.test(each));
  const differs = (letter: string): boolean =>
    [letter.normalize('NFD'), letter.toLowerCase()].some((form) => wordsOf(form) !== wordsOf(letter));
  expect(letters.filter(differs)).toEqual([]);
});

it.each([
  ['Green TÉ', ['green'], 'te'],
  ['茶', ['茶'], undefined],
  ['pu 普洱茶', ['pu', '普洱', '洱茶'], undefined],
  ['"a" -b OR c*', ['a', 'b', 'or'], 'c'],
  [' ?! ', [], undefined],
])('the unfinished search %j needs the words %j and the prefix %j', (text, words, prefix) => {
  expect(searchedWordsOf(text, { prefix: true, gaps: false })).toEqual({ words, alternatives: [], prefix });
});

it('a word may fill a whole record', () => {
  expect(wordsOf('ж'.repeat(500_000))).toHaveLength(500_000);
  expect(wordsOf('茶'.repeat(300_000))).toBe('茶 茶茶');
});
