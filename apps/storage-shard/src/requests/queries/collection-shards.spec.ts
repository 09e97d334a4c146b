import { ORDERED_SPAN } from '@synod/messages';
import { Layout, placeInKey } from '@synod/records';
import { ShardMap } from '@synod/routing';
import { keyText } from '../../state/rows/key-text';
import { CollectionShards } from './collection-shards';

it('the shard of a place is the shard of its key, also at a cut', () => {
  const [before, layout, after] = ['a', 'b', 'c'].map((name) => new Layout(name)) as [Layout, Layout, Layout];
  const cuts = [before.keyAt('r'), ...['i', 'r', 'r5', 'r\xf0'].map((place) => layout.keyAt(place)), after.keyAt('r')];
  const spans = cuts.map((cut, at) => ({ shard: 2 + at, parent: 1 + at, start: keyText(cut), end: ORDERED_SPAN.end }));
  const placed = [{ shard: 1, ...ORDERED_SPAN }, ...spans].map((span) => ({ ...span, version: 1, members: [] }));
  const map = new ShardMap(1, placed);
  const keys = ['', 'h', 'i', 'i0', 'r', 'r4\xff', 'r5', 'r50', 'r\xf0', 's'].map((place) => layout.keyAt(place));
  const found = keys.map((key) => CollectionShards.in(map, layout.prefix).shardOf(placeInKey(layout, key)));
  expect(found).toEqual(keys.map((key) => map.shardOf(key)));
  expect(new Set(found).size).toBe(5);
});
