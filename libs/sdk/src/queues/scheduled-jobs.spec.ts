import { SynodError } from '@synod/runtime';
import type { JobOptions, JobState } from '../api/jobs';
import { aQueue } from '../testing/memory-queues';
import { jobHandler, type JobStarter } from './scheduled-jobs';

it.each([
  ['failed', [{ state: 'dead', error: expect.stringContaining('job j1 failed: a mistake') as unknown }], 1],
  ['succeeded', [], 0],
] as const)(
  'a job that has %s is reported by a later worker, and no run overlaps it',
  async (end, left, warningCount) => {
    const { queues, settle, pass, peek, warnings } = aQueue();
    const latest = { state: 'mapping' as JobState, reason: 'a mistake' };
    let startCount = 0;
    const jobs = { run: async () => ({ id: `j${++startCount}` }), get: async () => ({ latest }) };
    const work = () => queues.work('mail', jobHandler(jobs as unknown as JobStarter, 'mail', { program: 'sort' }));
    await settle(queues.schedule('s', { cron: '* * * * * *', queue: 'mail', overlap: 'skip' }));
    const first = work();
    await pass(20_000);
    await settle(Promise.all([first.close(), queues.unschedule('s')]));
    latest.state = end;
    work();
    await pass(3_000);
    expect(startCount).toBe(1);
    expect(await peek()).toMatchObject(left);
    expect(warnings).toHaveLength(warningCount);
  },
);

it('a late and repeated start has its due time, and follows the job that an earlier program has started', async () => {
  const { queues, settle, pass, peek } = aQueue();
  const starts: JobOptions[] = [];
  const followed: string[] = [];
  const jobs = {
    async run(_: string, options: JobOptions) {
      if (starts.push(options) === 1) throw new SynodError('outcome-unknown', 'the answer is lost');
      throw new SynodError('already-exists', 'another request', { reason: 'request-id-reused', hint: 'j1' });
    },
    async get(id: string) {
      followed.push(id);
      return { latest: { state: 'succeeded' } };
    },
  };
  const { nextAtMs } = await settle(queues.schedule('s', { cron: '* * * * *', queue: 'mail' }));
  await pass(60_500);
  await settle(queues.unschedule('s'));
  await pass(30_000);
  queues.work('mail', jobHandler(jobs as unknown as JobStarter, 'mail', { program: 'sort' }));
  await pass(30_000);
  const start = { time: new Date(nextAtMs!), requestId: `s@${new Date(nextAtMs!).toISOString()}` };
  expect(starts).toMatchObject([start, start]);
  expect(followed).toEqual(['j1']);
  expect(await peek()).toEqual([]);
});
