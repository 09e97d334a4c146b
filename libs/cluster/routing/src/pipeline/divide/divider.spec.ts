import * as fc from 'fast-check';
import { MergedScan } from '../../key-value/scan';
import { rangeOf } from '../../key-value/scan-range';
import { orderedKey } from '../../testing/split-map';
import { anyEvents, KEY_COUNT, shardsWith } from '../../testing/splitting-shards';

describe.each([
  ['hashed', Buffer.from('seats/')],
  ['ordered', orderedKey('seats/')],
])('while shards of %s keys split and change their leaders,', (_, prefix) => {
  it('a scan returns each key once, in order', () =>
    fc.assert(
      fc.property(anyEvents, fc.boolean(), fc.integer({ min: 1, max: 12 }), async (events, reverse, limit) => {
        const { time, router, keys } = shardsWith(prefix, events);
        const scan = new MergedScan(router, rangeOf({ prefix }), { limit, reverse, readTs: 1n });
        const found: string[] = [];
        for (let more = true; more;) {
          const page = await time.until(scan.nextPage());
          found.push(...page.rows.map(({ key }) => String(key)));
          more = page.more;
        }
        expect(reverse ? found.reverse() : found).toEqual(keys.map(String));
      }),
    ));
});

it('a scan returns each key once while ordered shards empty, fill again, split and change their leaders', () => {
  const anyKeys = fc.array(fc.nat(KEY_COUNT - 1), { maxLength: 25, size: 'max' });
  const anyScans = fc.array(fc.tuple(anyKeys, fc.boolean()), { minLength: 3 });
  return fc.assert(
    fc.property(anyKeys, anyEvents, anyScans, async (cuts, events, scans) => {
      const prefix = orderedKey('seats/');
      const { time, router, keys, deleted, splitAt } = shardsWith(prefix, events);
      for (const at of cuts) splitAt(keys[at]!);
      for (const [live, reverse] of scans) {
        keys.forEach((key, at) => (live.includes(at) ? deleted.delete(key) : deleted.add(key)));
        const scan = new MergedScan(router, rangeOf({ prefix }), { limit: KEY_COUNT, reverse, readTs: 1n });
        const found = (await time.until(scan.nextPage())).rows.map(({ key }) => String(key));
        expect(reverse ? found.reverse() : found).toEqual(keys.filter((key) => !deleted.has(key)).map(String));
      }
    }),
  );
});
