import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type Entry, openDisk, silentLog, systemTimers } from '@synod/runtime';
import { copyToTables } from '.';

const MIB = 1 << 20;

let folder: string;
beforeEach(() => void (folder = mkdtempSync(path.join(tmpdir(), 'synod-copy-'))));
afterEach(() => rmSync(folder, { recursive: true }));

function copy(rows: () => Generator<Entry>): Promise<void> {
  const tables = { disk: openDisk(folder), timers: systemTimers, folder: 'copy' };
  return copyToTables({ [Symbol.iterator]: rows, shareRead: 0 }, { tables, log: silentLog });
}

it('a copy reads only a bounded amount ahead of the disk', async () => {
  const sizeOf = (name: string): number =>
    statSync(path.join(folder, 'copy', name), { throwIfNoEntry: false })?.size ?? 0;
  const aheadBytes: number[] = [];
  await copy(function* () {
    for (let index = 0; index < 40; index++) {
      const written = readdirSync(path.join(folder, 'copy')).reduce((sum, name) => sum + sizeOf(name), 0);
      aheadBytes.push(index * MIB - written);
      yield { key: Buffer.of(index), value: Buffer.alloc(MIB) };
    }
  });
  expect(aheadBytes).toHaveLength(40);
  expect(Math.max(...aheadBytes)).toBeLessThan(20 * MIB);
});

it('a copy passes on the error of a damaged source', async () => {
  const damage = new Error('damaged');
  const copied = copy(function* () {
    yield { key: Buffer.of(1), value: Buffer.of(1) };
    throw damage;
  });
  await expect(copied).rejects.toBe(damage);
});
