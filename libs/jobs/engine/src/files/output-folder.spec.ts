import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { partName } from '@synod/mapreduce';
import { DEFAULT_SETTINGS } from '../settings/settings';
import { OutputFolder } from './output-folder';

const PARTS = ['a', 'b', 'c'];
let out: string;
let output: OutputFolder;

beforeEach(async () => {
  out = path.join(mkdtempSync(path.join(tmpdir(), 'synod-output-')), 'o'.repeat(250));
  output = new OutputFolder(out, 'job-1', { allowed: { open: [path.dirname(out)], closed: [], own: [] } });
  await output.prepare();
  for (const attempt of [...PARTS, 'superseded']) {
    writeFileSync(output.partFile(attempt), attempt);
  }
});
afterEach(() => rmSync(path.dirname(out), { recursive: true }));

const contents = () =>
  readdirSync(out)
    .sort()
    .map((name) => readFileSync(path.join(out, name), 'utf8'));

describe('the commit of an output folder', () => {
  it('succeeds for two masters at once, and for a third one later', async () => {
    await Promise.all([output.commit(PARTS, DEFAULT_SETTINGS), output.commit(PARTS, DEFAULT_SETTINGS)]);
    await output.commit(PARTS, DEFAULT_SETTINGS);
    expect(contents()).toEqual(PARTS);
  });

  it('succeeds again after a deposed master has recreated the result folder', async () => {
    await output.commit(PARTS, { ...DEFAULT_SETTINGS, outputFormat: 'csv' });
    mkdirSync(path.join(path.dirname(output.partFile('a')), 'result'));
    await output.commit(PARTS, { ...DEFAULT_SETTINGS, outputFormat: 'csv' });
    expect(contents()).toEqual(PARTS);
  });

  it('shows nothing if it stops half-way, and can be continued', async () => {
    await expect(output.commit(['a', 'missing'], DEFAULT_SETTINGS)).rejects.toThrow('ENOENT');
    expect(contents).toThrow('ENOENT');
    await output.commit(PARTS, DEFAULT_SETTINGS);
    expect(contents()).toEqual(PARTS);
  });

  it('does not take a foreign folder for its own', async () => {
    mkdirSync(out);
    await expect(output.commit(['lost'], DEFAULT_SETTINGS)).rejects.toThrow('ENOENT');
    writeFileSync(path.join(out, partName(0)), 'foreign');
    await expect(output.commit(PARTS, DEFAULT_SETTINGS)).rejects.toMatchObject({ kind: 'already-exists' });
  });

  it('creates nothing if a deposed master runs it after the end of the job', async () => {
    await output.commit([], DEFAULT_SETTINGS);
    await output.release();
    rmSync(out, { recursive: true });
    await expect(output.commit([], DEFAULT_SETTINGS)).rejects.toThrow('ENOENT');
    await output.release();
    expect(readdirSync(path.dirname(out))).toEqual([]);
  });
});

describe('an output in a job folder', () => {
  const DENIED = { kind: 'permission-denied' };
  const at = (name: string): string => path.join(path.dirname(out), name);
  const STAGING = 'users/ann/day/.out.synod-job-2';
  const outside = (): string[] => readdirSync(at('other'), { recursive: true, encoding: 'utf8' }).sort();
  let confined: OutputFolder;
  let before: string[];

  beforeEach(() => {
    confined = new OutputFolder(at('users/ann/day/out'), 'job-2', {
      allowed: {
        open: [at('users/ann')],
        closed: [],
        own: [],
      },
    });
    for (const folder of ['other', 'other/.out.synod-job-2']) {
      mkdirSync(at(`${folder}/result`), { recursive: true });
      writeFileSync(at(`${folder}/a`), 'secret');
    }
    before = outside();
  });

  function divert(name: string): void {
    renameSync(at(name), at('aside'));
    symlinkSync(at('other'), at(name));
  }

  it('creates the job folder and its parents', async () => {
    await confined.probe();
    await confined.prepare();
    writeFileSync(confined.partFile('a'), 'a');
    await confined.commit(['a'], DEFAULT_SETTINGS);
    await confined.release();
    expect(readdirSync(at('users/ann/day'), { recursive: true })).toEqual(['out', `out/${partName(0)}`]);
  });

  it.each(['users/ann/day', STAGING, `${STAGING}/result`])(
    'touches nothing outside if %s becomes a link',
    async (name) => {
      await confined.prepare();
      writeFileSync(confined.partFile('a'), 'a');
      divert(name);
      await expect(confined.commit(['a'], DEFAULT_SETTINGS)).rejects.toMatchObject(DENIED);
      await confined.release().catch((error: unknown) => expect(error).toMatchObject(DENIED));
      expect(outside()).toEqual(before);
    },
  );

  it.each(['probe', 'prepare'] as const)('refuses to %s behind a link', async (step) => {
    mkdirSync(at('users/ann/day'), { recursive: true });
    divert('users/ann/day');
    await expect(confined[step]()).rejects.toMatchObject(DENIED);
    expect(outside()).toEqual(before);
  });

  it('removes the links in its staging folder, and not their targets', async () => {
    await confined.prepare();
    mkdirSync(at(`${STAGING}/result/deep`));
    symlinkSync(at('other'), at(`${STAGING}/result/deep/link`));
    await confined.release();
    expect([readdirSync(at('users/ann/day')), outside()]).toEqual([[], before]);
  });
});
