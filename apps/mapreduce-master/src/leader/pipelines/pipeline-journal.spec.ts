import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { mapreduceV1 } from '@synod/messages';
import { jobKeys } from '@synod/metadata';
import { MasterBench } from '../../testing/master-bench';
import { pipelineEntriesIn } from './pipeline-journal';

const [ENDED, RUNNING, CANCELLED] = ['report-21a34066af', 'report-f8fec6dc40', 'report-6570222373'];

let bench: MasterBench;
beforeEach(() => void (bench = new MasterBench()));
afterEach(() => bench.close());

it('a master continues the pipelines of a journal in format 1', async () => {
  const sample = readFileSync(path.join(__dirname, '../../../testdata/pipeline-journal-1.jsonl'), 'utf8');
  const success = sample
    .replaceAll('/origin', bench.folder)
    .trim()
    .split('\n')
    .map((line) => {
      const [key, value] = JSON.parse(line) as [string, string];
      const stored = Buffer.concat([jobKeys.journal, Buffer.from(key)]);
      return { kind: 'put', key: stored, value: Buffer.from(`=${value}`) } as const;
    });
  await bench.coordination.transaction({ compare: [], success, failure: [] });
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

it('an entry of a later format is refused', () => {
  const entries = new Map([['pipelines/p/ended', '{"format":2}']]);
  expect(() => pipelineEntriesIn(entries)).toThrow('has format 2; use the release that wrote it');
});
