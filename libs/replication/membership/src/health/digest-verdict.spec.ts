import { compareDigests } from './digest-verdict';

const compare = (groupSize: number, ...hashes: bigint[]) =>
  compareDigests(
    hashes.map((hash) => ({ hash })),
    groupSize,
  );

it('a majority outvotes an odd digest', () => {
  expect(compare(3, 9n, 1n, 1n)).toEqual({ kind: 'outvoted', odd: [{ hash: 9n }] });
});

it('a silent replica is no difference', () => {
  expect(compare(3, 1n, 1n)).toEqual({ kind: 'equal' });
});

it.each([3, 4, 5])('most of the answers are not enough without a majority of all %i replicas', (size) => {
  expect(compare(size, 9n, ...Array<bigint>(size >> 1).fill(1n))).toEqual({ kind: 'no-majority' });
});

it.each([
  { witnesses: [9n, 1n], copies: [9n], kind: 'no-majority' },
  { witnesses: [9n], copies: [1n, 1n], kind: 'no-majority' },
  { witnesses: [9n, 1n, 1n], copies: [9n], kind: 'outvoted' },
])('copies have no vote: $witnesses with the copies $copies give $kind', ({ witnesses, copies, kind }) => {
  const digests = [...witnesses.map((hash) => ({ hash })), ...copies.map((hash) => ({ hash, isCopy: true }))];
  expect(compareDigests(digests, digests.length).kind).toBe(kind);
});
