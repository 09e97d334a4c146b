import { hash } from 'node:crypto';
import { ORDERED_PREFIX, ORDERED_SPAN, placeOfSlot } from '@synod/messages';
import { indexPlace } from '@synod/records';
import { cutByLoad, cutBySize, liesBetweenCollections } from './cuts';

const key = (number: number) => String(number).padStart(3, '0');
const above = (splitBytes: number, wholeBytes = splitBytes) => ({ splitBytes, wholeBytes });
const samples = (firstOf: (at: number) => number, lastOf = firstOf) =>
  Array.from({ length: 192 }, (_, at) => ({ first: key(firstOf(at)), last: key(lastOf(at)) }));
const stretches = (count: number, tsOf: (at: number) => number) =>
  Array.from({ length: count }, (_, at) => ({ start: key(at), bytes: 10, writtenTs: BigInt(tsOf(at)) }));

it.each([
  ['a shard within its size stays whole', stretches(10, (at) => at), undefined],
  ['a shard with writes all over is cut in the middle', stretches(12, (at) => at % 3), '006'],
  ['a shard that grows at its end keeps nine tenths of the size', stretches(12, (at) => at), '009'],
  ['a very large shard is halved, so that no row is copied for each part', stretches(100, (at) => at), '05'],
  ['a single large key stays whole', [{ start: 'k', bytes: 1_000, writtenTs: 1n }], undefined],
])('%s', (_name, given, cut) => {
  expect(cutBySize(given, above(100))).toBe(cut);
});

it.each([
  ['an even load is cut in the middle', samples((at) => at % 8), '004'],
  ['a hot key among a few others causes no cut', samples((at) => (at % 10 === 0 ? at : 100)), undefined],
  ['writes of growing keys cause no cut', samples((at) => at), undefined],
  [
    'operations that would need both sides cause no cut',
    samples(
      (at) => at % 8,
      (at) => 100 + (at % 8),
    ),
    undefined,
  ],
])('%s', (_name, given, cut) => {
  expect(cutByLoad(given, ORDERED_SPAN.end)).toBe(cut);
});

const [FIRST, SECOND] = [`a/${indexPlace(1)}`, `a/${indexPlace(2)}`];
const collections = (sizes: Record<string, number>) =>
  Object.entries(sizes).flatMap(([path, length]) =>
    Array.from({ length }, (_, at) => ({ start: ORDERED_PREFIX + path + key(at), bytes: 1, writtenTs: BigInt(at) })),
  );

it.each<[string, Record<string, number>, string | undefined]>([
  ['small collections are cut apart near the middle', { 'a/r': 20, 'b/r': 30, 'c/r': 40, 'd/r': 20 }, 'c/'],
  ['a collection that just fits stays whole', { [FIRST]: 50, 'a/r': 50, 'b/r': 10 }, 'b/'],
  ['a tiny collection gets no shard of its own', { 'a/r': 3, 'b/r': 99, 'c/r': 3 }, undefined],
  ['only the collection that is too large is cut', { 'a/r': 90, 'b/r': 90, 'c/r': 110 }, 'c/r09'],
  ['indexes that fit a shard stay together', { [FIRST]: 40, [SECOND]: 40, 'a/r': 30 }, 'a/r'],
  ['indexes that fit no shard are cut', { [FIRST]: 60, [SECOND]: 60, 'a/r': 20 }, `${SECOND}01`],
  ['growing keys leave room for their index', { [FIRST]: 20, 'a/r': 90 }, 'a/r03'],
  ['a growing index alone leaves a nearly full shard', { [FIRST]: 110 }, `${FIRST}09`],
])('%s', (_name, sizes, cut) => {
  expect(cutBySize(collections(sizes), above(100))).toBe(cut && ORDERED_PREFIX + cut);
});

it('a collection with its indexes stays whole up to its own size', () => {
  const cutOf = (sizes: Record<string, number>) =>
    cutBySize(collections(sizes), above(100, 400))?.slice(ORDERED_PREFIX.length);
  expect(cutOf({ [FIRST]: 150, 'a/r': 250 })).toBeUndefined();
  expect(cutOf({ [FIRST]: 150, 'a/r': 250, 'b/r': 10 })).toBe('b/');
  expect(cutOf({ 'a/r': 60, 'b/r': 60 })).toBe('b/');
  expect(cutOf({ [FIRST]: 250, 'a/r': 151 })).toBe('a/r');
});

it('only the beginning of a collection lies between collections', () => {
  expect(['b/', 'b/r', FIRST].map((path) => liesBetweenCollections(ORDERED_PREFIX + path))).toEqual([
    true,
    false,
    false,
  ]);
});

it('a single large record stays with its definition', () => {
  const given = ['a/', 'a/r1'].map((path, at) => ({
    start: ORDERED_PREFIX + path,
    bytes: 1 + 200 * at,
    writtenTs: 1n,
  }));
  expect(cutBySize(given, above(100))).toBeUndefined();
});

it.each([
  ['a load is cut between collections, even if less evenly', ['a/r1', 'b/r1', 'b/r2', 'b/r3'], 'z', 'b/'],
  ['queries keep an index with its records', [`${FIRST}1`, `${FIRST}2`, 'a/r1', 'a/r2'], 'z', undefined],
  ['a busy index whose records lie elsewhere is cut', [`${FIRST}1`, `${FIRST}2`], 'a/r', `${FIRST}2`],
])('%s', (_name, paths, end, cut) => {
  const keys = Array.from({ length: 192 }, (_, at) => ORDERED_PREFIX + paths[at % paths.length]!);
  const given = keys.map((first) => ({ first, last: first }));
  expect(cutByLoad(given, ORDERED_PREFIX + end)).toBe(cut && ORDERED_PREFIX + cut);
});

it('the load of a hashed shard is cut at a whole slot', () => {
  const given = Array.from({ length: 192 }, (_, at) => placeOfSlot(at % 2 === 0 ? 17 : 4_321));
  expect(
    cutByLoad(
      given.map((first) => ({ first, last: first })),
      placeOfSlot(8_192),
    ),
  ).toBe(placeOfSlot(4_321));
});

describe('a cut among secrets', () => {
  const records = `${ORDERED_PREFIX}a/r`;
  const tokens = Array.from({ length: 400 }, (_, at) => `${records}sess_${hash('sha1', String(at))}`).sort();
  const shownOf = (cut: string | undefined) => cut?.slice(`${records}sess_`.length);

  it('for size shows one character beyond their common beginning, and halves the shard', () => {
    const cut = cutBySize(
      tokens.map((start, at) => ({ start, bytes: 1, writtenTs: BigInt(at % 3) })),
      above(150),
    );
    expect(shownOf(cut)).toHaveLength(1);
    expect(Math.abs(tokens.filter((token) => token < cut!).length - 200)).toBeLessThanOrEqual(20);
  });

  it('for size falls between two of a few values, although the middle lies inside one', () => {
    const starts = ['asthma', 'diabetes', 'gout'].flatMap((value) =>
      Array.from({ length: 100 }, (_, at) => `${records}${value}\0${key(at)}`),
    );
    const cut = cutBySize(
      starts.map((start, at) => ({ start, bytes: 1, writtenTs: BigInt(at % 3) })),
      above(150),
    );
    expect(cut?.slice(records.length)).toMatch(/^[dg]$/);
  });

  it('for load shows one character of two hot keys', () => {
    const given = Array.from({ length: 192 }, (_, at) => tokens[at % 2 === 0 ? 10 : 390]!);
    const cut = cutByLoad(
      given.map((first) => ({ first, last: first })),
      ORDERED_SPAN.end,
    );
    expect(shownOf(cut)).toHaveLength(1);
  });

  it('for load does not follow the bound of a query', () => {
    const given = Array.from({ length: 192 }, (_, at) => `${tokens[0]}${at % 2 === 0 ? '' : 'id'}`);
    const cut = cutByLoad(
      given.map((first) => ({ first, last: first })),
      ORDERED_SPAN.end,
    );
    expect(cut).toBeUndefined();
  });
});
