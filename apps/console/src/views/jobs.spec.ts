import type { JobProgress } from '@synod/client';
import { listJobs } from './jobs';

const JOBS = Array.from({ length: 10_000 }, (_, index) => ({
  jobId: `j${index}`,
  state: index % 100 === 0 ? 'mapping' : 'succeeded',
}));
const master = { list: () => Promise.resolve(JOBS as JobProgress[]) };

async function page(filter: 'all' | 'running', skip: number) {
  const { count, jobs } = await listJobs(master, { filter, skip });
  return [count, jobs.length, jobs[0]?.id, jobs.at(-1)?.id];
}

it('ten thousand jobs come in small pages, newest first, and no page is empty', async () => {
  expect(await page('all', 0)).toEqual([10_000, 25, 'j9999', 'j9975']);
  expect(await page('running', 25)).toEqual([100, 25, 'j7400', 'j5000']);
  expect(await page('all', 1e6)).toEqual([10_000, 25, 'j24', 'j0']);
});
