import { defineJob } from '../api/define-job';
import type { JobDefinition } from '../api/job';
import { definePipeline } from '../api/pipeline';
import { runLocal } from '../local/run-local';
import { allSkippedReason } from './all-skipped';

function check(text: string): undefined {
  if (text.includes('bad')) throw new Error('a typo');
}

describe.each<[string, string, JobDefinition]>([
  ['map', 'record', { map: ({ value }) => check(value) }],
  ['async map', 'record', { map: async ({ value }) => check(value) }],
  ['mapBatch', 'record', { mapBatch: ({ bytes }) => check(Buffer.from(bytes).toString()) }],
  ['reduce', 'key', { map: ({ value, emit }) => emit(value, 1), reduce: check }],
])('a job that skips the errors of %s', (_, unit, job) => {
  const run = (...lines: string[]) => runLocal(defineJob({ ...job, onError: 'skip' }), lines);

  it(`fails if every ${unit} is skipped`, async () => {
    await expect(run('bad1', 'bad2')).rejects.toThrow(new RegExp(`every ${unit} has failed.*a typo`));
  });

  it(`succeeds if one ${unit} passes without a result, or if its only one is skipped`, async () => {
    expect((await run('bad1', 'good', 'bad2')).skipped).toHaveLength(2);
    expect((await run('bad1')).skipped).toHaveLength(1);
  });
});

it('a pipeline gives no total of 0 if every row is skipped', async () => {
  const pipeline = definePipeline({ onError: 'skip' }, ({ read }) =>
    read({ files: 'a', format: 'text' })
      .filter((line) => check(line) === undefined)
      .aggregate(({ count }) => ({ rows: count() }))
      .write({ folder: 'out' }),
  );
  await expect(runLocal(pipeline, { a: ['bad1', 'bad2'] })).rejects.toThrow('every record has failed');
});

it('a job fails although its function has emitted before each error', async () => {
  const job = defineJob({
    onError: 'skip',
    map({ value, emit }) {
      emit(value, 1);
      check(value);
    },
  });
  await expect(runLocal(job, ['bad1', 'bad2'])).rejects.toThrow('every record has failed');
});

it('a job succeeds if a worker that counts no batches has emitted a pair', () => {
  const skipped = ['a', 'b'].map((id) => ({ id, stage: 'map', message: 'a typo' }));
  expect(allSkippedReason({ 'map-output-pairs': 1 }, skipped)).toBeUndefined();
  expect(allSkippedReason({ 'map-output-pairs': 0 }, skipped)).toContain('every record has failed');
});
