import { orderedKey, splitMap } from '../../testing/split-map';
import { divide } from './footprint-parts';

it('a definition is written to every shard of its collection, and a record only to its owner', () => {
  const definition = { key: orderedKey('seats/'), value: Buffer.from('definition') };
  const record = { key: orderedKey('seats/x'), value: Buffer.from('record') };
  const parts = divide(splitMap('seats/m', 'users/m'), { reads: [], ranges: [], writes: [definition, record] });
  expect([1, 2, 3].map((shard) => parts.get(shard)?.writes)).toEqual([[definition], [definition, record], undefined]);
});
