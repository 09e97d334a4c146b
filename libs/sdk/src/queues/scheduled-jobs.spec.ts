import type { JobState } from '../api/jobs';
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
