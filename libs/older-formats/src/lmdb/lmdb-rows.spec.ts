import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { crc32, type Entry, STORE_KEY_BYTES_MAX } from '@synod/runtime';
import { frozenFile, rowsIn } from '../testing/frozen-files';

const MIB = 1 << 20;

let folder: string;
beforeEach(() => void (folder = mkdtempSync(path.join(tmpdir(), 'synod-lmdb-rows-'))));
afterEach(() => rmSync(folder, { recursive: true }));

function rowsOfAllSizes(): Entry[] {
  const keys = [[0], [0, 0], [1], [1, 0], [0xfe], [0xff]].map((bytes) => Buffer.from(bytes));
  keys.push(Buffer.alloc(STORE_KEY_BYTES_MAX, 0xff));
  const sizes = [1, 0, 5 * MIB, 70_000, 4_096, 5 * MIB, 3];
  return keys.map((key, index) => ({ key, value: Buffer.alloc(sizes[index]!, index + 1) }));
}

function rowsWithLongKeys(): Entry[] {
  return Array.from({ length: 401 }, (_, index) => ({
    key: Buffer.from(String(index).padStart(900, '0')),
    value: index < 400 ? Buffer.from(String(index)) : Buffer.alloc(5_000, 2),
  }));
}

/** Returns the rows that the last of four transactions left. */
function churnedRows(): Entry[] {
  return Array.from({ length: 4_000 }, (_, key) => key)
    .filter((key) => key % 7 !== 3)
    .map((key) => ({
      key: Buffer.from(`${'k'.repeat(40)}${key}`),
      value: Buffer.alloc(key % 500 === 3 ? 10_000 : key % 97, 3),
    }))
    .sort((a, b) => a.key.compare(b.key));
}

const summaryOf = (rows: readonly Entry[]): string[] =>
  rows.map(({ key, value }) => `${key.toString('hex')} ${value.length} ${crc32(value)}`);

it.each([
  ['no-rows', (): Entry[] => []],
  ['sizes', rowsOfAllSizes],
  ['deep', rowsWithLongKeys],
  ['churned', churnedRows],
] as const)('the reader returns the rows of the file %s in both orders, and changes nothing', async (name, written) => {
  const file = path.join(folder, 'data.mdb');
  writeFileSync(file, frozenFile(name));
  const expected = summaryOf(written());
  expect(summaryOf(await rowsIn(folder, 'ascending'))).toEqual(expected);
  expect(summaryOf(await rowsIn(folder, 'descending'))).toEqual(expected.toReversed());
  expect(readdirSync(folder)).toEqual(['data.mdb']);
  expect(readFileSync(file).equals(frozenFile(name))).toBe(true);
});
