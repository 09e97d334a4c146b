import fc from 'fast-check';
import { SortedKeys } from './sorted-keys';

function listOf(sorted: SortedKeys): string[] {
  const keys: string[] = [];
  for (let key = sorted.atOrAfter(''); key !== undefined; key = sorted.after(key)) keys.push(key);
  return keys;
}

it('neighbours equal those in a sorted array, also after runs are split', () => {
  const anyKey = fc.integer({ min: 0, max: 3_000 }).map((n) => String.fromCharCode(n >> 6, n & 63));
  fc.assert(
    fc.property(
      fc.array(anyKey, { maxLength: 1_200, size: 'max' }),
      fc.array(anyKey, { maxLength: 20 }),
      (keys, probes) => {
        const sorted = new SortedKeys();
        for (const key of keys) sorted.add(key);
        const expected = [...new Set(keys)].sort();
        expect(listOf(sorted)).toEqual(expected);
        for (const probe of [...probes, ...expected.slice(0, 10), '', '\uffff']) {
          expect(sorted.atOrAfter(probe)).toBe(expected.find((key) => key >= probe));
          expect(sorted.after(probe)).toBe(expected.find((key) => key > probe));
          expect(sorted.before(probe)).toBe(expected.findLast((key) => key < probe));
        }
      },
    ),
    { numRuns: 60 },
  );
});

it('keys may be added in any order', () => {
  const up = Array.from({ length: 2_000 }, (_, i) => String(i).padStart(5, '0'));
  for (const keys of [up, up.toReversed()]) {
    const sorted = new SortedKeys();
    for (const key of keys) sorted.add(key);
    expect(listOf(sorted)).toEqual(up);
  }
});
