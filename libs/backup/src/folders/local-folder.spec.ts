import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { MemoryFolder } from '../testing/memory-folder';
import { LocalFolder } from './local-folder';

let root: string;
beforeEach(() => {
  root = mkdtempSync(path.join(tmpdir(), 'synod-folder-'));
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

it('a local folder lists the same ranges as its model', async () => {
  const [folder, model] = [new LocalFolder(root), new MemoryFolder()];
  for (let index = 0; index < 2_100; index++) model.files.set(String((index * 7_919) % 2_100), Buffer.alloc(index % 3));
  for (const [name, bytes] of model.files) writeFileSync(path.join(root, name), bytes);
  for (const limit of [1, 7, 199, undefined])
    for (const range of [{}, { prefix: '3' }, { after: '757' }, { after: '2', before: '838' }])
      expect(await folder.list({ ...range, limit })).toEqual(await model.list({ ...range, limit }));
});

it('a broken link does not fail a listing', async () => {
  symlinkSync('loop', path.join(root, 'loop'));
  expect(await new LocalFolder(root).list({})).toEqual([{ name: 'loop', bytes: 0 }]);
});

it('a failed write leaves no file', async () => {
  async function* pieces() {
    yield Buffer.from('first');
    throw new Error('broken');
  }
  await expect(new LocalFolder(root).write('file', pieces())).rejects.toThrow('broken');
  expect(readdirSync(root)).toEqual([]);
});

it('a folder that has gone is not taken for empty, and works again when it is back', async () => {
  const folder = await LocalFolder.create(root);
  rmSync(root, { recursive: true });
  await expect(folder.list({})).rejects.toMatchObject({ kind: 'unavailable' });
  await expect(folder.write('file', Buffer.of(1))).rejects.toThrow('is gone');
  expect(existsSync(root)).toBe(false);
  mkdirSync(root);
  await folder.write('file', Buffer.of(1));
  expect(readdirSync(root)).toEqual(['file']);
});

it('a folder that is no mount point any more takes no file', async () => {
  await expect(new LocalFolder(root, root).write('file', Buffer.of(1))).rejects.toThrow('mount it again');
});
