import fs from 'node:fs';
import { defineJob } from '../api/define-job';
import type { Combine } from '../api/job';
import { runJob } from '../testing/local-engine';
import { failureOf } from './executor';

const sum: Combine = (key, values, emit) =>
  emit(
    key,
    [...values].map(Number).reduce((a, b) => a + b),
  );
const job = defineJob({ map: ({ value, emit }) => emit(value, 1), combine: sum, reduce: sum, onError: 'skip' });

afterEach(() => jest.restoreAllMocks());

/**
 * Runs a job that spills in both its map and its reduce task. Makes call number `failingIndex` of the `fs` function `name` fail, if the job
 * makes that many calls.
 */
async function runWithFault(name: 'openSync' | 'writeSync' | 'readSync', code: string, failingIndex: number) {
  const real = fs[name] as (...args: unknown[]) => number;
  const [open, close] = [jest.spyOn(fs, 'openSync'), jest.spyOn(fs, 'closeSync')];
  let calls = 0;
  jest.spyOn(fs, name).mockImplementation((...args: unknown[]) => {
    if (calls++ === failingIndex) throw Object.assign(new Error(code), { code });
    return real(...args);
  });
  const outcome = await runJob(job, { f: 'a\nb\na\n' }, { memoryBytes: 1 }).then(({ text }) => text, failureOf);
  const spillFiles = open.mock.calls.filter(([path]) => String(path).endsWith('.spills')).length;
  const leakedFiles = open.mock.results.filter(({ type }) => type === 'return').length - close.mock.calls.length;
  jest.restoreAllMocks();
  return { outcome, calls, spillFiles, leakedFiles };
}

it.each([
  ['ENOSPC', 'writeSync'],
  ['EMFILE', 'openSync'],
  ['EIO', 'readSync'],
] as const)('%s in any %s blames the machine, skips no record and leaves no file open', async (code, name) => {
  const calm = await runWithFault(name, code, -1);
  expect(calm).toMatchObject({ outcome: 'a\t2\nb\t1\n', spillFiles: 2 });
  let recoveries = 0;
  for (let index = 0; index < calm.calls; index++) {
    const { outcome, leakedFiles } = await runWithFault(name, code, index);
    if (outcome === calm.outcome) recoveries++;
    else expect(outcome).toEqual({ kind: 'machine', message: code });
    expect(leakedFiles).toBe(0);
  }
  // A reducer that cannot read a map output asks the worker again.
  expect(recoveries).toBe(name === 'writeSync' ? 0 : 1);
});
