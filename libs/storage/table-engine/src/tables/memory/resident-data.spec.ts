import { NONE, writeRecord } from '../record';
import { ResidentData } from './resident-data';

const RECORD_BYTES = 7;

/** Returns the records of the keys 0, 1, …, each of one byte. */
function dataWith(hashes: readonly number[]): ResidentData {
  const bytes = Buffer.alloc(RECORD_BYTES * hashes.length);
  for (const key of hashes.keys()) writeRecord(bytes, RECORD_BYTES * key, Buffer.of(key), undefined);
  return new ResidentData(bytes, hashes);
}

it.each([0, -1, 5, 2 ** 31 - 1])('keys with the same hash %d are told apart', (hash) => {
  const data = dataWith([hash, hash, hash]);
  expect([0, 1, 2, 3].map((key) => data.find(Buffer.of(key), hash))).toEqual([0, 7, 14, NONE]);
});

it('a key that has found no slot is not called absent', () => {
  const data = dataWith(new Array<number>(100).fill(199));
  expect([31, 32, 99].map((key) => data.find(Buffer.of(key), 199))).toEqual([31 * RECORD_BYTES, undefined, undefined]);
});
