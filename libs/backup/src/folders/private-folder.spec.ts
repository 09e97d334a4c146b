import { chmodSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { LocalFolder } from './local-folder';

let place: string;
const modeOf = (name: string): number => statSync(path.join(place, name)).mode & 0o777;

beforeEach(() => chmodSync((place = mkdtempSync(path.join(tmpdir(), 'synod-backup-'))), 0o755));
afterEach(() => rmSync(place, { recursive: true }));

it('the first write closes an old folder, and no listing shows its .gitignore', async () => {
  writeFileSync(path.join(place, 'changes-1-2'), '');
  const folder = await LocalFolder.create(place);
  expect(modeOf('')).toBe(0o755);
  await folder.write('coordination-changes-2-3', Buffer.alloc(0));
  expect(['', '.gitignore', 'changes-1-2'].map(modeOf)).toEqual([0o700, 0o600, 0o600]);
  expect((await folder.list({})).map(({ name }) => name)).toEqual(['changes-1-2', 'coordination-changes-2-3']);
});

it('a save that removes its files leaves an empty folder', async () => {
  const folder = await LocalFolder.create(place);
  await folder.write('000000.rows', Buffer.alloc(0));
  await folder.remove('000000.rows');
  expect(readdirSync(place)).toEqual([]);
});
