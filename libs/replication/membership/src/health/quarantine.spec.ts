import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { DataFolder } from '@synod/service-kit';
import { corruptFolder } from './quarantine';

let folder: string;
beforeEach(() => void (folder = mkdtempSync(path.join(tmpdir(), 'synod-quarantine-'))));
afterEach(() => rmSync(folder, { recursive: true }));

function checkRoom(free: number, storeFolder = folder): Promise<void> {
  const data = { folder, checkQuarantineRoom: () => Promise.resolve() } as unknown as DataFolder;
  return corruptFolder(data, {
    storeFolder,
    freeBytes: () => Promise.resolve(free),
    reserveBytes: 10,
  }).checkQuarantineRoom();
}

it('a repair needs room for a second copy of the store, and for the reserve', async () => {
  writeFileSync(path.join(folder, 'table'), Buffer.alloc(100));
  await checkRoom(110);
  await expect(checkRoom(109)).rejects.toMatchObject({ kind: 'no-space' });
});

it('a missing store counts as empty, but a store of unknown size does not', async () => {
  await checkRoom(10, path.join(folder, 'none'));
  symlinkSync('loop', path.join(folder, 'loop'));
  await expect(checkRoom(10)).rejects.toThrow('ELOOP');
});
