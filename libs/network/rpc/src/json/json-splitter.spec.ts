import * as fc from 'fast-check';
import { JsonSplitter } from './json-splitter';

function split(text: string, sizes: readonly number[] = [1_000]): string[] {
  const splitter = new JsonSplitter();
  const values: string[] = [];
  const bytes = Buffer.from(text);
  for (let at = 0, chunk = 0; at < bytes.length; chunk++) {
    const size = sizes[chunk % sizes.length] ?? 1;
    splitter.push(bytes.subarray(at, at + size), (json) => values.push(json));
    at += size;
  }
  return [...values, splitter.rest()];
}

it('values may follow each other with or without white space', () => {
  expect(split('{"a": 1}{"b": {}} \n [2]')).toEqual(['{"a": 1}', '{"b": {}}', '[2]', '']);
});

it('what is no complete object or list remains', () => {
  expect(split('{} {"a": ')).toEqual(['{}', '{"a":']);
  expect(split('null')).toEqual(['null']);
  expect(split('}')).toEqual(['}', '']);
});

it('any values in any chunks stay whole', async () => {
  const value = fc.oneof(fc.dictionary(fc.string({ unit: 'grapheme' }), fc.jsonValue()), fc.array(fc.jsonValue()));
  await fc.assert(
    fc.property(fc.array(value), fc.array(fc.integer({ min: 1, max: 9 }), { minLength: 1 }), (values, sizes) => {
      const texts = values.map((each) => JSON.stringify(each));
      expect(split(texts.join(' '), sizes)).toEqual([...texts, '']);
    }),
  );
});
