import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { partName } from '@synod/mapreduce';
import { OutputFolder } from './output-folder';

const PARTS = ['a', 'b', 'c'];
let out: string;
let output: OutputFolder;

beforeEach(async () => {
  out = path.join(mkdtempSync(path.join(tmpdir(), 'synod-output-')), 'o'.repeat(250));
  output = new OutputFolder(out, 'job-1');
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
    await Promise.all([output.commit(PARTS, ''), output.commit(PARTS, '')]);
    await output.commit(PARTS, '');
    expect(contents()).toEqual(PARTS);
  });

  it('succeeds again after a deposed master has recreated the result folder', async () => {
    await output.commit(PARTS, '.csv');
    mkdirSync(path.join(path.dirname(output.partFile('a')), 'result'));
    await output.commit(PARTS, '.csv');
    expect(contents()).toEqual(PARTS);
  });

  it('shows nothing if it stops half-way, and can be continued', async () => {
    await expect(output.commit(['a', 'missing'], '')).rejects.toThrow('ENOENT');
    expect(contents).toThrow('ENOENT');
    await output.commit(PARTS, '');
    expect(contents()).toEqual(PARTS);
  });

  it('does not take a foreign folder for its own', async () => {
    mkdirSync(out);
    await expect(output.commit(['lost'], '')).rejects.toThrow('ENOENT');
    writeFileSync(path.join(out, partName(0)), 'foreign');
    await expect(output.commit(PARTS, '')).rejects.toMatchObject({ kind: 'already-exists' });
  });

  it('creates nothing if a deposed master runs it after the end of the job', async () => {
    await output.commit([], '');
    await output.release();
    rmSync(out, { recursive: true });
    await expect(output.commit([], '')).rejects.toThrow('ENOENT');
    await output.release();
    expect(readdirSync(path.dirname(out))).toEqual([]);
  });
});
