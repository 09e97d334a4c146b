import * as fc from 'fast-check';
import { FORMATS } from '@synod/runtime';
import { DEFAULT_SETTINGS } from '../settings/settings';
import { valueCodec } from './shuffled-values';

const bare = valueCodec(DEFAULT_SETTINGS);
const marked = valueCodec({ ...DEFAULT_SETTINGS, valueFormat: FORMATS.shuffledValues });

// Map outputs outlive the restart of a worker, and workers of two releases share a job. Never change these samples.
it.each<[unknown, string]>([
  ['7', '7'],
  ['a\0s', 'a\0s'],
  [7n, '7'],
  [Buffer.from('é'), 'é'],
  [
    { $date: 'x', id: 2n ** 60n, none: undefined, list: [1e20, -0] },
    '{"$date":"x","id":1152921504606846976,"list":[100000000000000000000,0]}',
  ],
])('format 1 has the text of release 0.5.0 (%#)', (value, text) => {
  expect([bare.encode(value), bare.text(text)]).toEqual([text, text]);
});

it.each<[unknown, string]>([
  [7, '7'],
  [{ $date: 'x' }, '{"$date":"x"}'],
  [7n, '7\0n'],
  [Uint8Array.of(97, 0), 'a\0\x7f\0u'],
  [Buffer.from('a'), 'a\0b'],
  [[new Date(0), 7n], '[{"$date":"1970-01-01T00:00:00.000Z"},{"$bigint":"7"}]\0r'],
])('format 2 has a frozen form (%#)', (value, text) => {
  expect([marked.encode(value), marked.value(text)]).toEqual([text, value]);
});

it('a mark changes neither a string nor the order of two strings', async () => {
  const text = fc
    .array(fc.constantFrom('\0', '\x01', '\x7f', '7', 's', 'r'), { maxLength: 4 })
    .map((it) => it.join(''));
  const order = (a: unknown, b: unknown): number => Buffer.from(a as string).compare(Buffer.from(b as string));
  await fc.assert(
    fc.property(text, text, (a, b) => {
      expect(marked.text(marked.encode(a) as string)).toBe(a);
      expect(order(marked.encode(a), marked.encode(b))).toBe(order(a, b));
    }),
    { numRuns: 1_000 },
  );
});
