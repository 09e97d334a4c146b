import { cutByLoad, cutBySize } from './cuts';

const key = (number: number) => String(number).padStart(3, '0');
const samples = (firstOf: (at: number) => number, lastOf = firstOf) =>
  Array.from({ length: 192 }, (_, at) => ({ first: key(firstOf(at)), last: key(lastOf(at)) }));
const stretches = (count: number, tsOf: (at: number) => number) =>
  Array.from({ length: count }, (_, at) => ({ start: key(at), bytes: 10, newestTs: BigInt(tsOf(at)) }));

it.each([
  ['a shard within its size stays whole', stretches(10, (at) => at), undefined],
  ['a shard with writes all over is cut in the middle', stretches(12, (at) => at % 3), '006'],
  ['a shard that grows at its end keeps nine tenths of the size', stretches(12, (at) => at), '009'],
  ['a very large shard is halved, so that no row is copied for each part', stretches(100, (at) => at), '050'],
  ['a single large key stays whole', [{ start: 'k', bytes: 1_000, newestTs: 1n }], undefined],
])('%s', (_name, given, cut) => {
  expect(cutBySize(given, 100)).toBe(cut);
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
  expect(cutByLoad(given)).toBe(cut);
});
