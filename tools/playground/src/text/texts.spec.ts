import { CHAPTERS } from '../chapters';
import { CHAPTER_IDS } from '../model/script';
import { EN } from './en';
import { ZH } from './zh';

/** Replaces each text by the sorted list of its placeholders and pieces of code. */
function skeleton(value: unknown): unknown {
  if (typeof value === 'string') return [...new Set(value.match(/\{\w+\}|`[^`]*`/g))].sort();
  return Object.fromEntries(Object.entries(value as object).map(([key, inner]) => [key, skeleton(inner)]));
}

it('both languages have the same texts, placeholders and code', () => {
  expect(skeleton(ZH)).toEqual(skeleton(EN));
});

it.each(CHAPTER_IDS)('the chapter %s has a text for each step', (id) => {
  expect(EN.lessons[id].steps).toHaveLength(CHAPTERS[id].steps.length);
});
