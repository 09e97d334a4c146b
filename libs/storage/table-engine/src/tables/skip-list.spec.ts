import { hashKey } from './bloom-filter';
import { ALL_KEYS, copyKey, NONE } from './record';
import { SkipList } from './skip-list';
import { View } from './view';

const hashOf = (key: Buffer) => hashKey(key, 0, key.length);
const scattered = (count: number) =>
  Array.from({ length: count }, (_, index) => Buffer.from(`k${(index * 7_919) % count}`));

it.each([
  ['several batches of keys', () => scattered(10_000)],
  ['ascending keys', () => scattered(10_000).sort((a, b) => a.compare(b))],
  [
    'keys that are prefixes of each other',
    () => scattered(100).map((_, index) => Buffer.alloc(1 + ((index * 37) % 100))),
  ],
  ['keys that share a slot', () => scattered(200_000).filter((key) => hashOf(key) % 1_024 === 0)],
])('a memtable finds and orders %s, also after an undo', (_, keysOf) => {
  const [list, keys] = [new SkipList(), keysOf()];
  for (const key of keys) list.set(key, key);
  const { mark } = list;
  for (const key of [...keys, Buffer.from('new')]) list.set(key, undefined);
  list.undo(mark);
  expect(keys.map((key) => new View([list], []).get(key)).join()).toBe(keys.join());
  const ordered: Buffer[] = [];
  for (const cursor = list.cursor(ALL_KEYS, list.mark); cursor.at !== NONE; cursor.next())
    ordered.push(copyKey(cursor.bytes, cursor.at));
  expect(ordered.join()).toBe(keys.map(String).sort().join());
});
