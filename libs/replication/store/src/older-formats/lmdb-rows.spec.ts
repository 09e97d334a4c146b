import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { crc32, type Entry, openDisk, silentLog, STORE_KEY_BYTES_MAX, systemTimers } from '@synod/runtime';
import { copyToTables, readLmdb, writeLmdb } from '.';

const MIB = 1 << 20;

let folder: string;
beforeEach(() => void (folder = mkdtempSync(path.join(tmpdir(), 'synod-lmdb-rows-'))));
afterEach(() => rmSync(folder, { recursive: true }));

/** Describes rows after all of them are read, so that a reused buffer shows. */
const summaryOf = (rows: Iterable<Entry>): string[] =>
  [...rows].map(({ key, value }) => `${key.toString('hex')} ${value.length} ${crc32(value)}`);

it('the reader returns the written rows in both orders, from the lowest key to the highest', async () => {
  const keys = [[0], [0, 0], [1], [1, 0], [0xfe], [0xff]].map((bytes) => Buffer.from(bytes));
  keys.push(Buffer.alloc(STORE_KEY_BYTES_MAX, 0xff));
  const sizes = [1, 0, 5 * MIB, 70_000, 4_096, 5 * MIB, 3];
  const rows = keys.map((key, index) => ({ key, value: Buffer.alloc(sizes[index]!, index + 1) }));
  await writeLmdb(folder, rows);
  const read = await readLmdb({ folder }, (all) => [all.count, summaryOf(all.ascending), summaryOf(all.descending)]);
  expect(read).toEqual([rows.length, summaryOf(rows), summaryOf(rows).reverse()]);
});

it('a store without rows can be written and read', async () => {
  await writeLmdb(folder, []);
  expect(await readLmdb({ folder }, (all) => [all.count, ...all.ascending, ...all.descending])).toEqual([0]);
});

it('the reader keeps its place while its caller waits', async () => {
  const rows = [1, 2, 3].map((byte) => ({ key: Buffer.of(byte), value: Buffer.of(byte) }));
  await writeLmdb(folder, rows);
  const read: Entry[] = [];
  await readLmdb({ folder }, async ({ ascending }) => {
    // lmdb-js renews its read transaction on a timer.
    for (const row of ascending) read.push(await new Promise<Entry>((resolve) => setTimeout(resolve, 2, row)));
  });
  expect(read).toEqual(rows);
});

describe.each([
  ['writeLmdb', (rows: Iterable<Entry>) => writeLmdb(path.join(folder, 'copy'), rows)],
  [
    'copyToTables',
    (rows: Iterable<Entry>) =>
      copyToTables(
        { rows, share: () => 0 },
        { disk: openDisk(folder), timers: systemTimers, folder: 'copy' },
        silentLog,
      ),
  ],
])('%s', (_, write) => {
  it('reads only a bounded amount ahead of the disk', async () => {
    const sizeOf = (name: string): number =>
      statSync(path.join(folder, 'copy', name), { throwIfNoEntry: false })?.size ?? 0;
    const aheadBytes: number[] = [];
    function* rows(): Generator<Entry> {
      for (let index = 0; index < 40; index++) {
        const written = readdirSync(path.join(folder, 'copy')).reduce((sum, name) => sum + sizeOf(name), 0);
        aheadBytes.push(index * MIB - written);
        yield { key: Buffer.of(index), value: Buffer.alloc(MIB) };
      }
    }
    await write(rows());
    expect(aheadBytes).toHaveLength(40);
    expect(Math.max(...aheadBytes)).toBeLessThan(20 * MIB);
  });

  it('passes on the error of a damaged source', async () => {
    const damage = new Error('damaged');
    function* rows(): Generator<Entry> {
      yield { key: Buffer.of(1), value: Buffer.of(1) };
      throw damage;
    }
    await expect(write(rows())).rejects.toBe(damage);
  });
});
