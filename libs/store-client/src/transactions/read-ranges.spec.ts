import { Rights } from '@synod/access';
import { collectionPrefix, Namespace, queuePrefix, type ReadRange, type ScanRange } from '@synod/messages';
import { ShardMap } from '@synod/routing';
import { prefixEnd } from '@synod/runtime';
import * as fc from 'fast-check';
import { joinedRange, mergedRanges } from './read-ranges';

const under = (prefix: string): ReadRange => {
  const start = Buffer.from(prefix);
  return { start, end: prefixEnd(start) as Buffer, readTs: 7n };
};
const covers = (wide: ScanRange, { start, end }: ScanRange): boolean =>
  wide.start.compare(start) <= 0 && end.compare(wide.end) <= 0;
const numbered = (count: number, prefixOf: (at: number) => string): ReadRange[] =>
  Array.from({ length: count }, (_, at) => under(prefixOf(at)));
const widened = (ranges: readonly ReadRange[]): string[] =>
  mergedRanges(ranges, () => true)
    .filter((merged) => !ranges.some((range) => covers(range, merged)))
    .map(({ start }) => String(start));

/** Prefixes that have a right each. Some touch, and some share more bytes than the ranges within others do. */
const GRANTED = [
  'a',
  'b',
  'tenants/long-name/1',
  'tenants/long-name/2',
  '{cart}/',
  `${Namespace.of('shop').keys.text}a`,
  queuePrefix('mail'),
  ...['notes', 'orders'].map((name) => collectionPrefix(name).toString()),
];

it('merged ranges fit a commit, cover all that was read, and need no further right', async () => {
  const rights = new Rights(GRANTED.map((prefix) => ({ kind: 'store', prefix: Buffer.from(prefix), use: 'read' })));
  const mayScan = ({ start, end }: ScanRange): boolean => rights.allowsScan(start, end);
  const map = new ShardMap(8);
  const range = fc
    .tuple(fc.constantFrom(...GRANTED), fc.integer({ min: 0, max: 3_000 }), fc.constantFrom('', '/', '{t}'))
    .map((parts) => under(parts.join('')));
  await fc.assert(
    fc.property(fc.array(range, { minLength: 101, maxLength: 300 }), (ranges) => {
      const merged = mergedRanges(ranges, mayScan);
      const validates = (wide: ScanRange, read: ScanRange): boolean =>
        covers(wide, read) && map.shardsOf(read).every((shard) => map.shardsOf(wide).includes(shard));
      expect(merged.length).toBeLessThanOrEqual(100);
      expect(ranges.filter((read) => !merged.some((wide) => validates(wide, read)))).toEqual([]);
      expect(merged.filter((wide) => !mayScan(wide) || wide.readTs !== 7n)).toEqual([]);
    }),
    // To shrink hundreds of ranges takes minutes.
    { endOnFailure: true },
  );
});

it('only the surplus merges, and the nearest ranges do first', () => {
  expect(widened([...numbered(99, (at) => `${100 + at}/`), under('z/far/a'), under('z/far/c')])).toEqual(['z/far/a']);
});

it('ranges of one hash tag merge before those of two, which would add all shards to the commit', () => {
  expect(widened([...numbered(99, (at) => `{customer-${at}}/`), under('{z}a'), under('{z}c')])).toEqual(['{z}a']);
});

it.each([
  ['collections', (at: number) => `${collectionPrefix(`c${at}`).toString()}r`],
  ['namespaces', (at: number) => `${Namespace.of(`n${at}`).keys.text}a`],
  ['queues', (at: number) => `${queuePrefix(`q${at}`)}a`],
])('ranges of different %s stay apart', (_name, prefixOf) => {
  expect(widened(numbered(101, prefixOf))).toEqual([]);
});

it('a merged range of kv leaves out the rows of queues and of other namespaces', () => {
  const others = numbered(99, (at) => `${queuePrefix(`q${at}`)}a`);
  expect(widened([...others, under('\0a'), under('a'), under('z')])).toEqual([]);
});

it('pages of one scan join, and two prefixes that touch do not', () => {
  const cut = Buffer.from('user1/k\0');
  const [first, rest] = [
    { ...under('user1'), end: cut },
    { ...under('user1'), start: cut },
  ];
  expect([joinedRange(first, rest), joinedRange(rest, first)]).toEqual([under('user1'), under('user1')]);
  expect(joinedRange(rest, under('user2'))).toBeUndefined();
});
