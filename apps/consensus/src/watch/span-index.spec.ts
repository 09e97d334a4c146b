import * as fc from 'fast-check';
import { prefixRangeEnd, spanIncludes, spanOf, type Span } from '../state/span';
import { SpanIndex } from './span-index';

const keys = fc.array(fc.constantFrom(0, 1, 2, 254, 255), { maxLength: 3 }).map((bytes) => Buffer.from(bytes));
const spans = fc.oneof(
  fc.tuple(keys, keys).map(([key, rangeEnd]) => spanOf(key, rangeEnd)),
  keys.map((key) => spanOf(key, prefixRangeEnd(key))),
);

it('the index finds the same ranges as a test of every range', async () => {
  await fc.assert(
    fc.property(fc.array(spans), fc.nat(5), keys, (all, deletedCount, key) => {
      const index = new SpanIndex<number>();
      all.forEach((span, id) => index.add(span, id));
      all.slice(0, deletedCount).forEach((span, id) => index.delete(span, id));
      const found: number[] = [];
      index.forEachAt(key, (id) => found.push(id));
      const expected = all.flatMap((span, id) => (id >= deletedCount && spanIncludes(span, key) ? [id] : []));
      expect(found.sort((a, b) => a - b)).toEqual(expected);
    }),
    { numRuns: 1_000 },
  );
});

it('a search among 10,000 prefixes tests one range', () => {
  const index = new SpanIndex<number>();
  const tested = new Set<number>();
  for (let id = 0; id < 10_000; id++) {
    const start = Buffer.from(`users/${id}/`);
    const span: Span = {
      get start() {
        tested.add(id);
        return start;
      },
      end: prefixRangeEnd(start),
    };
    index.add(span, id);
  }
  tested.clear();
  index.forEachAt(Buffer.from('users/123/name'), () => undefined);
  expect([...tested]).toEqual([123]);
});
