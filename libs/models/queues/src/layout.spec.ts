import { Namespace } from '@synod/messages';
import { decodeRow, encodeRow, isInline, QueueKeys, type Row, timeIn } from './layout';

const keys = new QueueKeys('q');
const ROW: Row = { id: 'a', name: 'a', enqueuedAtMs: 1, attempts: 0, data: '[\n"\uFFFD"]' };

it('keys sort by their time or turn, and give the time back', () => {
  const times = [0, 9, 10, Date.UTC(9999, 0)];
  const sorted = times.map((ms) => keys.dueAt(ms, '7')).sort();
  expect(sorted.map((key) => timeIn(key, keys.due))).toEqual(times);
  expect(keys.heldAt('g', 9) < keys.heldAt('g', 10)).toBe(true);
  expect(timeIn(`${keys.due}1e3`, keys.due)).toBe(0);
});

it('no name reaches into another queue, folder or hash tag', () => {
  for (const { prefix } of [new QueueKeys('q/due'), new QueueKeys('q', Namespace.of('shop'))])
    expect(prefix.startsWith(keys.prefix)).toBe(false);
  const names = [keys.group('}/'), keys.id('}/'), keys.schedule('}/')].map((key) => key.slice(keys.prefix.length));
  expect(names).toEqual(['groups/{g%7D%2F}', 'ids/{i%7D%2F}', 'schedules/%7D%2F']);
});

it('data lies in its row up to 4,096 bytes', () => {
  const texts = ['a'.repeat(4_096), 'a'.repeat(4_097), '€'.repeat(1_365), '€'.repeat(1_366)];
  expect(texts.map(isInline)).toEqual([true, false, true, false]);
});

it.each(['attemptsMax', 'backoffMs', 'resultTtlMs'])('a row with its own %s shows the reserved lease', (option) => {
  for (const lease of [undefined, { token: 't', ms: 5 }]) {
    const row = { ...ROW, data: undefined, [option]: 0, lease };
    const value = encodeRow(row);
    expect(JSON.parse(value)).toMatchObject({ lease: { token: 'reserved', ms: 1e15 } });
    expect(decodeRow({ value })).toEqual({ format: 1, ...row });
  }
});

it.each([
  { format: 2 },
  { id: 1 },
  { name: null },
  { attempts: 0.5 },
  { group: 'g' },
  { group: 1, turn: 0 },
  { attemptsMax: '1' },
  { backoffMs: '1' },
  { priority: '1' },
  { resultTtlMs: '1' },
  { limitKey: 1 },
  { lease: null },
  { lease: { token: 't' } },
])('a row with %j is no message', (fields) => {
  expect(decodeRow({ value: JSON.stringify({ format: 1, ...ROW, ...fields }) })).toBeUndefined();
});

it('a row may contain the replacement character, but no invalid UTF-8', () => {
  const valid = Buffer.from(encodeRow(ROW));
  const rows = [valid, Buffer.concat([valid, Buffer.of(0xff)])].map((bytes) =>
    decodeRow({ value: bytes.toString(), bytes }),
  );
  expect(rows).toEqual([{ format: 1, ...ROW }, undefined]);
});
