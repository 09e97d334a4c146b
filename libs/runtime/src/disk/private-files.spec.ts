import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import files from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { makePrivate, openPrivate, scratchModeIn } from './private-files';

let root: string;
const at = (name: string): string => path.join(root, name);
const modes = (...names: string[]): string[] => names.map((name) => (statSync(at(name)).mode & 0o7777).toString(8));

/** Creates files and folders that everybody can read. The name of a folder ends with a slash. */
function create(...names: string[]): void {
  for (const name of names) {
    if (name.endsWith('/')) mkdirSync(at(name));
    else writeFileSync(at(name), 'text');
    chmodSync(at(name), name.endsWith('/') ? 0o755 : 0o644);
  }
}

beforeEach(() => (root = mkdtempSync(path.join(tmpdir(), 'synod-private-'))));
afterEach(() => {
  jest.restoreAllMocks();
  rmSync(root, { recursive: true });
});

it('closes an old folder with its contents, but follows no link', async () => {
  create('data/', 'data/wal/', 'data/wal/1', 'data/lost+found/', 'input');
  symlinkSync(at('input'), at('data/wal/link'));
  expect(await makePrivate(at('data'), ['wal'])).toEqual({ isShared: false, stillOpen: undefined });
  expect(modes('data', 'data/wal', 'data/wal/1', 'data/.gitignore')).toEqual(['700', '700', '600', '600']);
  expect(modes('input', 'data/lost+found')).toEqual(['644', '755']);
  expect(readFileSync(at('data/.gitignore'), 'utf8')).toMatch(/\n\/\.gitignore\n\/wal\n$/);
});

it("changes only its own files in the user's folder", async () => {
  create('app/', 'app/node-1.log', 'app/node-notes', 'app/logs/');
  expect(await makePrivate(at('app'), ['node-[0-9]*', 'logs'])).toMatchObject({ isShared: true });
  expect(modes('app', 'app/node-1.log', 'app/node-notes', 'app/logs')).toEqual(['755', '600', '644', '755']);
  expect(readdirSync(at('app'))).not.toContain('.gitignore');
});

it("keeps the user's .gitignore", async () => {
  create('data/', 'data/.gitignore');
  await makePrivate(at('data'));
  expect([modes('data'), readFileSync(at('data/.gitignore'), 'utf8')]).toEqual([['700'], 'text']);
});

it('leaves a public folder as it is', async () => {
  create('tmp/', 'tmp/other');
  chmodSync(at('tmp'), 0o1777);
  expect(await makePrivate(at('tmp'))).toEqual({ isShared: true, stillOpen: at('tmp') });
  expect([modes('tmp', 'tmp/other'), readdirSync(at('tmp'))]).toEqual([['1777', '644'], ['other']]);
});

it('closes the contents of a volume of another owner', async () => {
  create('data/', 'data/VERSION');
  jest.spyOn(files, 'chmod').mockRejectedValueOnce(Object.assign(new Error('not permitted'), { code: 'EPERM' }));
  expect((await makePrivate(at('data'))).stillOpen).toBeUndefined();
  expect(modes('data', 'data/VERSION')).toEqual(['755', '600']);
});

it('reports a file system that ignores modes', async () => {
  create('data/', 'data/VERSION');
  jest.spyOn(files, 'chmod').mockResolvedValue();
  expect((await makePrivate(at('data'))).stillOpen).toBe(at('data/VERSION'));
});

it('closes a file that it overwrites', async () => {
  create('report');
  await (await openPrivate(at('report'))).close();
  expect(modes('report')).toEqual(['600']);
});

it.each([
  ['755', '700'],
  ['1777', '700'],
  ['2770', '770'],
])('scratch data in a folder with mode %s gets %s', async (parent, expected) => {
  chmodSync(root, Number.parseInt(parent, 8));
  expect((await scratchModeIn(root)).toString(8)).toBe(expected);
});
