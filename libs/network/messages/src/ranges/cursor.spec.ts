import { ALL_KEYS, cursorAfter, keyOfCursor, type ListOrder } from './cursor';

const range = (start: string, end: string) => ({ start: Buffer.from(start), end: Buffer.from(end) });
const list = (start: string, end: string, scope = ALL_KEYS): ListOrder => ({
  ...range(start, end),
  reverse: false,
  scope,
});
const PREFIX = { ...range('a/', 'a0'), reverse: false };
const KEY = Buffer.from('a/3');
const keyOf = (order: ListOrder, cursor: string): string => keyOfCursor(order, cursor, 'after').toString();

/** Frozen samples. Applications keep cursors, so these texts never change. */
const SAMPLES = {
  prefix: 'AZ3-0GphLzM',
  releasedBounds: 'AbhhugBhLzM',
  bounds: 'AmaOZS0DYS8xA2EvNwNhLzM',
  scoped: 'AmJo-LMAAANhLzM',
};

it.each([
  [SAMPLES.prefix, PREFIX],
  [SAMPLES.bounds, list('a/1', 'a/7')],
  [SAMPLES.scoped, list('a/1', 'a/7', PREFIX)],
])('the cursor %s is written and read', (cursor, order) => {
  expect([cursorAfter(order, KEY), keyOf(order, cursor)]).toEqual([cursor, 'a/3']);
});

it('a cursor keeps of each bound only the first byte that differs from its key', () => {
  const order = list('a/1-private', 'a/6-private');
  expect([cursorAfter(order, KEY), keyOf(order, SAMPLES.bounds)]).toEqual([SAMPLES.bounds, 'a/3']);
  expect(keyOf(list('b', 'a/6-private'), SAMPLES.bounds)).toBe('a/3');
  expect(keyOf(PREFIX, cursorAfter(list('a/', 'a0'), KEY))).toBe('a/3');
});

it('a cursor of release 0.3.0 works with its bounds', () => {
  for (const scope of [ALL_KEYS, PREFIX]) expect(keyOf(list('a/1', 'a/7', scope), SAMPLES.releasedBounds)).toBe('a/3');
});

it('a cursor works after bounds have moved, come or gone', () => {
  for (const order of [list('a/2', 'a/8'), list('a/5', 'a/9'), list('a/8', 'a/7'), list('', '')])
    expect(keyOf(order, SAMPLES.bounds)).toBe('a/3');
  expect(keyOf(list('a/8', 'a/9', PREFIX), SAMPLES.scoped)).toBe('a/3');
  expect(keyOf(list('a/1', 'a/7', PREFIX), SAMPLES.prefix)).toBe('a/3');
});

it.each([
  ['a range that does not overlap', list('b/1', 'b/7'), SAMPLES.bounds],
  ['another direction', { ...list('a/1', 'a/7'), reverse: true }, SAMPLES.bounds],
  ['a prefix', PREFIX, SAMPLES.bounds],
  ['another scope', list('a/1', 'a/7', range('a', 'b')), SAMPLES.scoped],
  ['a shortened text', list('a/1', 'a/7'), SAMPLES.bounds.slice(0, -2)],
])('a cursor is refused with %s', (_, order, cursor) => {
  expect(() => keyOf(order, cursor)).toThrow('after is not a cursor');
});
