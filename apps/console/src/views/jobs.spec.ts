import type { JobStatus } from '@synod/sdk';
import { listJobs, readJob } from './jobs';

const JOBS = Array.from({ length: 10_000 }, (_, index) => ({
  jobId: `j${index}`,
  state: index % 100 === 0 ? 'mapping' : 'succeeded',
  stages: [] as JobStatus['stages'],
}));
const master = { list: () => Promise.resolve(JOBS as JobStatus[]) };

async function page(filter: 'all' | 'running', skip: number) {
  const { count, rows: jobs } = await listJobs(master, { filter, skip });
  return [count, jobs.length, jobs[0]?.id, jobs.at(-1)?.id];
}

it('ten thousand jobs come in small pages, newest first, and no page is empty', async () => {
  expect(await page('all', 0)).toEqual([10_000, 25, 'j9999', 'j9975']);
  expect(await page('running', 25)).toEqual([100, 25, 'j7400', 'j5000']);
  expect(await page('all', 1e6)).toEqual([10_000, 25, 'j24', 'j0']);
});

it('records with an equal error form one group, whatever their text and position', async () => {
  const skipped = [
    { document: 'a: b', message: 'map failed on "x\\": y" at byte 0 of a: b: Error: no (j.ts:6:1)' },
    { document: 'c', message: 'map failed on "z" at line 7 of c: Error: no (j.ts:6:1)' },
    { document: 'c', message: 'map failed on "z" at line 8 of c: Error: other (j.ts:6:1)' },
    { document: '', message: 'reduce failed on the key "k": Error: no' },
    { document: '', message: 'another form' },
  ];
  const masters = { details: () => Promise.resolve({ job: { stages: [] }, skipped, timeline: [] }) };
  const { badRecords } = await readJob(masters as never, 'j');
  expect(badRecords.map(({ count, name }) => [count, name])).toEqual([
    [2, 'map failed: Error: no (j.ts:6:1)'],
    [1, 'map failed: Error: other (j.ts:6:1)'],
    [1, 'reduce failed: Error: no'],
    [1, 'another form'],
  ]);
});

it.each([
  ['mapping', 'waiting'],
  ['failed', 'unstarted'],
])('in a pipeline that is %s, a stage without a job is %s', async (state, shown) => {
  const job = { state, stages: [{ state: 'succeeded' }, { state: 'waiting' }] };
  const masters = { details: () => Promise.resolve({ job, skipped: [], timeline: [] }) };
  expect((await readJob(masters as never, 'j')).stages).toEqual([{ state: 'succeeded' }, { state: shown }]);
});
