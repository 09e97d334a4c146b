import os from 'node:os';
import type { JobLimits } from '@synod/engine';
import { readConfig } from '../config';
import { type Limits, limitsOf } from './limits';

beforeEach(() => void jest.spyOn(os, 'availableParallelism').mockReturnValue(8));
afterEach(() => jest.restoreAllMocks());

function taskOn(memoryMb: number, flags: string[] = [], job: JobLimits = {}): Limits & { slots: number } {
  const argv = ['--node-id', 'w', '--data-dir', 'data', '--consensus', 'localhost:2379', ...flags];
  const config = readConfig({ argv, env: { SYNOD_MEMORY_MB: String(memoryMb) } });
  return { ...limitsOf(job, { ...config, heapMb: config.executorHeapMb }), slots: config.slots };
}

it.each([
  [100, 1, 128, 256],
  [512, 1, 192, 384],
  [1_664, 1, 512, 1_536],
  [2_176, 2, 512, 1_024],
  [65_536, 2, 512, 2_048],
])('a worker with %i MiB has %i slots, with heaps of %i in %i MiB', (workerMb, slots, heapMb, memoryMb) => {
  expect(taskOn(workerMb)).toMatchObject({ slots, heapMb, memoryMb });
});

it('the flags of a worker hold even beyond its memory', () => {
  expect(taskOn(512, ['--slots', '4', '--executor-heap-mb', '1024'])).toMatchObject({
    slots: 4,
    heapMb: 1_024,
    memoryMb: 1_152,
  });
});

it('a job can raise its limit up to the memory of all executors', () => {
  expect(taskOn(2_176, [], { memoryMb: 1_500 })).toMatchObject({ memoryMb: 1_500, fillsWorker: false });
  for (const job of [{ memoryMb: 9_000 }, { heapMb: 9_000 }])
    expect(taskOn(2_176, [], job)).toMatchObject({ memoryMb: 2_048, fillsWorker: true });
});
