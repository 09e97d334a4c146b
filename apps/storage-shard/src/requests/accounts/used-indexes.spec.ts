import { indexPlace } from '@synod/records';
import { UsedIndexes } from './used-indexes';

const key = (place: string, collection = '@shop:orders') => Buffer.from(`\0synod/c/${collection}/${place}`, 'latin1');

it.each([
  ['a part of an index', `${indexPlace(2)}a`, `${indexPlace(2)}b`, [2]],
  ['a whole index', indexPlace(2), indexPlace(3), [2]],
  ['the rest of a collection, as a backup does', `${indexPlace(2)}a`, '\xff', []],
  ['records', 'r', 's', []],
])('a list of %s', (_, start, end, ids) => {
  const used = new UsedIndexes(0);
  used.addRange({ start: key(start), end: key(end) });
  expect(used.list()).toEqual(ids.map((id) => ({ collection: '@shop:orders', id, name: '' })));
});

it('the memory is bounded, and the loss is known', () => {
  const used = new UsedIndexes(0);
  for (let at = 0; at <= 10_000; at++) {
    expect(used.isIncomplete).toBe(false);
    used.addRange({ start: key(indexPlace(1), `c${at}`), end: key(indexPlace(2), `c${at}`) });
  }
  expect([used.list().length, used.isIncomplete]).toEqual([10_000, true]);
});
