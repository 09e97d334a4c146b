import { execFileSync } from 'node:child_process';
import fs, { mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { readWhole } from '../all-files';
import type { FileSystem } from '../file-system';
import { localFiles } from '../local-files';
import { confinedFiles } from './confined-files';

const DENIED = { kind: 'permission-denied' };
const INFO = { kind: 'file', size: 1, modifiedMs: 0, stamp: '' } as const;
let root: string;
const at = (name: string): string => `${root}/${name}`;
const confine = (files = localFiles): Promise<FileSystem> =>
  confinedFiles(files, { open: [at('open')], closed: [at('open/scratch')], own: [at('open/scratch/own')] });

beforeEach(() => {
  root = mkdtempSync(path.join(tmpdir(), 'synod-confined-'));
  for (const folder of ['open/in', 'open/node', 'open/scratch/own', 'open/scratch/other', 'outside']) {
    mkdirSync(at(folder), { recursive: true });
    writeFileSync(at(`${folder}/a`), folder);
  }
  writeFileSync(at('open/node/VERSION'), JSON.stringify({ format: 1, service: 's', nodeId: 'n', incarnation: 'i' }));
});
afterEach(() => rmSync(root, { recursive: true }));

function divert(name: string, target: string): void {
  renameSync(at(name), at('open/aside'));
  symlinkSync(at(target), at(name));
}

it.each(['outside', 'open/node', 'open/scratch/other'])('no call follows a link into %s', async (target) => {
  const files = await confine();
  await files.stat(at('open/in/a'));
  divert('open/in', target);
  const file = at('open/in/a');
  await expect(files.open(file)).rejects.toMatchObject(DENIED);
  await expect(files.stat(file)).rejects.toMatchObject(DENIED);
  await expect(files.growingStamp(file, INFO)).rejects.toMatchObject(DENIED);
  await expect(files.list(at('open/in/'))).rejects.toMatchObject(DENIED);
  expect(() => files.hold?.(file)).toThrow('leads out of the job folders');
  expect(() => files.create(at('open/in/new'), '')).toThrow('leads out of the job folders');
  expect(readdirSync(at(target))).not.toContain('new');
});

it("a link within the folders, or into the pipeline's own scratch data, is followed", async () => {
  divert('open/in/a', 'open/scratch/own/a');
  expect(String(await readWhole(await confine(), at('open/in/a')))).toBe('open/scratch/own');
});

(process.platform === 'linux' ? describe : describe.skip)('a link that appears after the check', () => {
  it('does not divert a read', async () => {
    const files = await confine({
      ...localFiles,
      open(file) {
        divert('open/in', 'outside');
        return localFiles.open(file);
      },
    });
    expect(String(await readWhole(files, at('open/in/a')))).toBe('open/in');
  });

  it('does not divert a write', async () => {
    const files = await confine({
      ...localFiles,
      create(file) {
        divert('open/in', 'outside');
        return localFiles.create(file, '');
      },
    });
    const sink = files.create(at('open/in/new'), '');
    await sink.finish();
    sink.close();
    expect([readdirSync(at('open/aside')), readdirSync(at('outside'))]).toEqual([['a', 'new'], ['a']]);
  });
});

it('a pipe in the place of a file is refused, and does not block', async () => {
  execFileSync('mkfifo', [at('open/in/pipe')]);
  const files = await confine();
  await expect(files.open(at('open/in/pipe'))).rejects.toThrow('no longer a file');
  await expect(files.growingStamp(at('open/in/pipe'), INFO)).rejects.toThrow('no longer a file');
});

it('an error names the path that the user knows', async () => {
  const files = await confine();
  expect(() => files.create(at('open/in/a'), '')).toThrow(`EEXIST: file already exists, open '${at('open/in/a')}'`);
  expect(await files.stat(at('open/in/none'))).toBeUndefined();
});

it('a data folder on a failing disk does not pass for an ordinary folder', async () => {
  const files = await confine();
  const stat = jest.spyOn(fs, 'statSync').mockImplementation(() => {
    throw Object.assign(new Error('i/o error'), { code: 'EIO' });
  });
  await expect(files.open(at('open/node/a')).finally(() => stat.mockRestore())).rejects.toThrow('i/o error');
});
