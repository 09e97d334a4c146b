// A local output that replaces an earlier one.
import fs, { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { localFiles } from '@synod/files';
import { DEFAULT_SETTINGS } from '../settings/settings';
import { folderForEachTest } from '../sql/testing/query-bench';
import { findFiles } from './glob-walk';
import type { OutputSettings } from './output';
import { OutputFolder } from './output-folder';
import { resultFiles } from './result-files';

const ATTEMPTS = ['a', 'b'];
const PARTITIONED = { outputFormat: 'jsonl', outputGzip: false, outputTable: { partitionBy: ['k'] } } as const;
const folder = folderForEachTest();
const at = (name: string): string => path.join(folder(), name);
const textsOf = (job: string): string[] => ATTEMPTS.map((attempt) => `${attempt} of ${job}`);
const tree = (): string[] => readdirSync(folder(), { recursive: true, encoding: 'utf8' }).sort();
afterEach(() => jest.restoreAllMocks());

function outputOf(job: string, replace = true): OutputFolder {
  return new OutputFolder(at('out'), job, { replace, allowed: { open: [folder()], closed: [], own: [] } });
}

/** Returns the output of a job whose attempts have written their files, both with and without partitions. */
async function staged(job: string, replace = true): Promise<OutputFolder> {
  const output = outputOf(job, replace);
  await output.probe();
  await output.prepare();
  for (const attempt of ATTEMPTS) {
    const file = output.partFile(attempt);
    for (const suffix of ['', '.0']) writeFileSync(file + suffix, `${attempt} of ${job}`);
    writeFileSync(`${file}.index`, `{"synodAttempt":1,"partitions":["k=${attempt}/"]}`);
  }
  return output;
}

async function finish(output: OutputFolder, settings: OutputSettings = DEFAULT_SETTINGS): Promise<void> {
  await output.commit(ATTEMPTS, settings);
  await output.release();
}

async function contents(): Promise<string[]> {
  return (await resultFiles(localFiles, at('out'))).map(({ name }) => readFileSync(at(`out/${name}`), 'utf8'));
}

/** Runs `interrupt` once, before one of the calls by which a commit looks at or changes a name. */
function beforeCall(index: number, interrupt: () => Promise<void>): { hasRun: boolean } {
  const state = { hasRun: false };
  let calls = 0;
  for (const method of ['rename', 'lstat', 'readdir', 'mkdir'] as const) {
    const real = fs.promises[method] as (...args: unknown[]) => Promise<never>;
    jest.spyOn(fs.promises, method).mockImplementation(async (...args: unknown[]) => {
      if (calls++ === index) {
        state.hasRun = true;
        await interrupt();
      }
      return real(...args);
    });
  }
  return state;
}

describe.each([
  ['pairs', DEFAULT_SETTINGS],
  ['partitions', PARTITIONED],
])('a folder of %s', (_, settings) => {
  it('is whole at every step of a commit, and another master can take over at any step', async () => {
    let earlier = 'first';
    await finish(await staged(earlier, false), settings);
    const seen = new Set<boolean>();
    for (let step = 0, hasRun = true; hasRun; step++) {
      const job = `job-${step}`;
      const deposed = await staged(job);
      let atStep: string[] = textsOf(job);
      const interruption = beforeCall(step, async () => {
        atStep = await contents();
        await outputOf(job).commit(ATTEMPTS, settings);
      });
      await deposed.commit(ATTEMPTS, settings);
      jest.restoreAllMocks();
      ({ hasRun } = interruption);
      expect([textsOf(earlier), textsOf(job)]).toContainEqual(atStep);
      seen.add(atStep[0] === textsOf(job)[0]);
      // A commit that comes after the exchange must not exchange again.
      await finish(outputOf(job), settings);
      expect([await contents(), readdirSync(folder())]).toEqual([textsOf(job), ['out']]);
      earlier = job;
    }
    expect(seen.size).toBe(2);
  }, 60_000);

  it('is not read as a mix, wherever the exchange interrupts a search', async () => {
    await finish(await staged('job-0', false), settings);
    const outcomes = new Set<string>();
    for (let step = 0, hasRun = true; hasRun; step++) {
      const next = await staged(`job-${step + 1}${'0'.repeat(step)}`);
      let calls = 0;
      hasRun = false;
      const stat: typeof localFiles.stat = async (file) => {
        if (calls++ === step) {
          hasRun = true;
          await next.commit(ATTEMPTS, settings);
        }
        return localFiles.stat(file);
      };
      const outcome = await findFiles({ ...localFiles, stat }, at('out'), () => Promise.resolve()).then(
        ({ files }) => `${files.length} files of ${new Set(files.map(({ size }) => size)).size} size`,
        (error: { kind: string }) => error.kind,
      );
      outcomes.add(outcome);
      await next.release();
    }
    expect([...outcomes].sort()).toEqual(['2 files of 1 size', 'unavailable']);
  }, 60_000);
});

it('a job that is given up leaves the earlier output, even if its deposed master goes on', async () => {
  await finish(await staged('job-1'));
  const output = await staged('job-2');
  const rename = fs.promises.rename;
  const stalled = jest.spyOn(fs.promises, 'rename').mockImplementation(async (from, to) => {
    await rename(from, to);
    if (!to.toString().includes('taken-')) return;
    stalled.mockRestore();
    await outputOf('job-2').release();
  });
  await expect(output.commit(ATTEMPTS, DEFAULT_SETTINGS)).rejects.toThrow();
  expect([await contents(), readdirSync(folder())]).toEqual([textsOf('job-1'), ['out']]);
});

it.each<[string, () => void]>([
  ['notes.txt', () => writeFileSync(at('out/notes.txt'), '')],
  ['part-00007.jsonl', () => writeFileSync(at('out/part-00007.jsonl'), '')],
  ['k=a/.hidden', () => writeFileSync(at('out/k=a/.hidden'), '')],
  ['photos', () => mkdirSync(at('out/photos'))],
  ['k=c', () => symlinkSync(folder(), at('out/k=c'))],
])('a folder with %s is not replaced, even if that arrives while the job runs', async (name, add) => {
  await finish(await staged('job-1'), PARTITIONED);
  const before = tree();
  const output = await staged('job-2');
  add();
  await expect(output.commit(ATTEMPTS, PARTITIONED)).rejects.toThrow(`"${name}" in it is no part`);
  await output.release();
  await expect(outputOf('job-3').probe()).rejects.toMatchObject({ kind: 'already-exists' });
  expect(tree()).toEqual(expect.arrayContaining([...before, `out/${name}`]));
});

it.each<[string, () => void]>([
  ['a file', () => writeFileSync(at('out'), '')],
  ['a link', () => symlinkSync(at('other'), at('out'))],
  ["Hadoop's output", () => fs.renameSync(at('other'), at('out'))],
])('%s is not replaced', async (_, create) => {
  mkdirSync(at('other'));
  for (const name of ['part-00000', '_SUCCESS']) writeFileSync(at(`other/${name}`), '');
  create();
  await expect(outputOf('job-1').probe()).rejects.toThrow('cannot replace');
});

it('the index of an attempt cannot lead a part out of the output', async () => {
  const output = await staged('job-1');
  writeFileSync(`${output.partFile('a')}.index`, '{"synodAttempt":1,"partitions":["../k=a/"]}');
  await expect(output.commit(ATTEMPTS, PARTITIONED)).rejects.toThrow('is damaged');
});
