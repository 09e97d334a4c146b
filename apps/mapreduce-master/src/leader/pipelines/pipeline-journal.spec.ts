import { mkdirSync, writeFileSync } from 'node:fs';
import type { mapreduceV1 } from '@synod/messages';
import { MasterBench } from '../../testing/master-bench';
import { joinStages, submitPipeline } from '../../testing/pipeline-specs';
import { pipelineEntriesIn } from './pipeline-journal';

const [ENDED, RUNNING, CANCELLED] = ['report-21a34066af', 'report-f8fec6dc40', 'report-6570222373'];

let bench: MasterBench;
beforeEach(() => void (bench = new MasterBench()));
afterEach(() => bench.close());

it('a master continues the pipelines of a journal in format 1', async () => {
  await bench.loadJournal('pipeline-journal-1.jsonl');
  for (const folder of [`${RUNNING}-1dfe8ad459dd`, `${CANCELLED}-0f4c3bcd1517`]) {
    mkdirSync(bench.at(`scratch/${folder}/1`), { recursive: true });
    writeFileSync(bench.at(`scratch/${folder}/1/part-00000`), 'row\n');
  }
  const master = await bench.addMaster('master1');
  const worker = await bench.addWorker('w1');
  for (const id of [RUNNING, CANCELLED]) await master.runToEnd(id, () => worker.finish());
  expect(await Promise.all([ENDED, RUNNING, CANCELLED].map((id) => master.job(id)))).toMatchObject([
    { state: 'JOB_STATE_SUCCEEDED', maps: { completed: 3 }, output: bench.at('done') },
    { state: 'JOB_STATE_SUCCEEDED', maps: { completed: 3 }, snapshotTs: '42' },
    { state: 'JOB_STATE_CANCELLED', reason: 'cancelled by a client' },
  ]);
  const sources = (worker.orders as mapreduceV1.RunMap__Output[]).map(({ source }) => source);
  expect([sources.sort(), bench.list('scratch')]).toEqual([['in0', 'in1'], []]);
});

it('a master continues the job of a stage that release 0.5.0 has begun, and knows the request of its pipeline', async () => {
  const id = 'report-9a327102c6';
  await bench.loadJournal('pipeline-journal-1-running-stage.jsonl');
  for (const stage of [1, 2]) {
    mkdirSync(bench.at(`scratch/${id}-9b3c11e4f285/${stage}`), { recursive: true });
    writeFileSync(bench.at(`scratch/${id}-9b3c11e4f285/${stage}/part-00000`), 'row\n');
  }
  const master = await bench.addMaster('master1');
  const repeat = (fingerprint: string) =>
    submitPipeline(master, joinStages(bench), { requestId: 'nightly', fingerprint });
  expect(await repeat('first')).toBe(id);
  await expect(repeat('second')).rejects.toMatchObject({ details: { reason: 'request-id-reused' } });
  // The new master waits for the worker that the journal names.
  const worker = await bench.addWorker('w0');
  await master.runToEnd(id, () => worker.finish());
  expect(await master.job(id)).toMatchObject({ state: 'JOB_STATE_SUCCEEDED', maps: { completed: 4 } });
  expect([worker.orders.length, bench.list('out'), bench.list('scratch')]).toEqual([
    2,
    ['part-00000', 'part-00001'],
    [],
  ]);
});

it('an entry of a later format is refused', () => {
  const entries = new Map([['pipelines/p/ended', '{"format":2}']]);
  expect(() => pipelineEntriesIn(entries)).toThrow('has format 2; use the release that wrote it');
});
