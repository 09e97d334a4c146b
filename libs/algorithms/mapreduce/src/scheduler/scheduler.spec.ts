import { aResult, TestMaster } from '../testing/test-master';
import { BACKLOG_MAX, QUEUED_MAX } from './dispatch';
import { HISTORY_JOBS_MAX } from './history';

const SUCCEEDED = { outcome: { kind: 'succeeded' } };

describe('a job', () => {
  it('waits for a worker, runs maps and then reduces, and commits one attempt for each part', () => {
    const master = new TestMaster().submit(2, { partitions: 2, reduceStarts: [0, 1] }).tick(3_600_000);
    master.register('a', { slots: 4 }).finish({ outputBytes: [5, 0] });
    expect(master.seen('assign-reduce')).toEqual([]);
    master.finishAll({ outputBytes: [5, 5] });
    expect(master.seen('assign-reduce').map(({ sources }) => sources)).toEqual([
      [{ address: 'a', attempts: ['j-m00000.1.1', 'j-m00001.1.2'] }],
      [{ address: 'a', attempts: ['j-m00001.1.2'] }],
    ]);
    expect(master.seen('commit')).toMatchObject([{ parts: ['j-r00000.1.3', 'j-r00001.1.4'] }]);
    expect(master.view()).toMatchObject({ ...SUCCEEDED, progress: 1, counters: { tasks: 4 } });
  });

  it.each([0, 8])('succeeds with no input and %i partitions', (partitions) => {
    expect(new TestMaster().register('a').submit(0, { partitions }).finishAll().view()).toMatchObject(SUCCEEDED);
  });

  it('without a reduce phase keeps the finished maps of a lost worker', () => {
    const master = new TestMaster()
      .register('a')
      .submit(2, { partitions: 0 })
      .finish()
      .lose('a')
      .register('b')
      .finishAll();
    expect(master.seen('commit')).toMatchObject([{ parts: ['j-m00000.1.1', 'j-m00001.1.3'] }]);
  });

  it('with an early reduce runs on one worker without waiting for the journal, and disturbs no other worker', () => {
    const master = new TestMaster().register('a').submit(1, { job: 'other', partitions: 0 }).register('b');
    master.submit(1, { earlyReduce: true }).finish().flush(0).finish();
    expect(master.seen('assign-reduce')).toMatchObject([{ worker: 'b' }]);
    expect(master.finish().seen('commit')).toMatchObject([{ job: 'other' }]);
    expect(master.flush().seen('forget-job')).toMatchObject([
      { worker: 'a', job: 'other' },
      { worker: 'b', job: 'j' },
    ]);
  });

  it('frees its slots when it is cancelled', () => {
    const master = new TestMaster()
      .register('a')
      .submit(5)
      .submit(1, { job: 'other' })
      .step({ kind: 'cancel', job: 'j', reason: 'why' });
    expect(master.view()?.outcome).toEqual({ kind: 'cancelled', reason: 'why' });
    expect(master.seen('forget-job')).toMatchObject([{ worker: 'a', job: 'j' }]);
    expect(master.seen('assign-map').at(-1)?.job).toBe('other');
  });

  it('cannot be cancelled after its commit has begun', () => {
    const master = new TestMaster().register('a').submit(1).finish().flush(0).finish();
    expect(master.step({ kind: 'cancel', job: 'j', reason: 'late' }).flush().view()).toMatchObject(SUCCEEDED);
  });

  it('may name a counter like a property of Object', () => {
    const master = new TestMaster()
      .register('a')
      .submit(1)
      .finishAll({ counters: { constructor: 2 } });
    expect(JSON.stringify(master.view()?.counters)).toBe('{"constructor":4}');
  });

  it('fails if its tasks together name too many counters', () => {
    const master = new TestMaster().register('a').submit(200);
    for (let task = 0; task <= 128; task++) master.finish({ counters: { [`file${task}`]: 1 } });
    expect(master.view()?.outcome).toMatchObject({
      reason: expect.stringContaining('more than 128 counters, such as "file128"') as string,
    });
  });

  it('estimates the time left from its speed, without the time in the queue', () => {
    const master = new TestMaster().submit(4, { partitions: 0 }).tick(60_000).register('a');
    expect(master.view()).toMatchObject({ progress: 0, remainingMs: undefined });
    expect(master.finish().view()).toMatchObject({ progress: 0.25, remainingMs: 300 });
    master.tick(50).step({ ...master.next(), kind: 'progress', fraction: 0.5 });
    expect(master.view()).toMatchObject({ progress: 0.375, remainingMs: 250 });
  });
});

describe('the fair queue', () => {
  const turns = (master: TestMaster): string =>
    master
      .seen('assign-map')
      .map(({ job }) => job)
      .join('');

  it('lets a small job pass a large job on a single slot', () => {
    const master = new TestMaster()
      .register('a')
      .submit(4, { job: 'l', partitions: 0 })
      .submit(2, { job: 's', partitions: 0 });
    expect(turns(master.finishAll())).toBe('lslsll');
  });

  it('gives a user with three jobs as many slots as a user with one job', () => {
    const master = new TestMaster();
    for (const job of 'abc') master.submit(9, { job, owner: 'ann' });
    expect(turns(master.submit(9, { job: 'z', owner: 'zoe' }).register('w', { slots: 6 }))).toBe('azbzcz');
  });

  it('queues tiny tasks behind a busy slot, but only while no other job waits', () => {
    const instantly = { kind: 'finished', result: aResult() } as const;
    const master = new TestMaster().register('a').submit(99).report(instantly);
    expect(master.open.size).toBe(1 + QUEUED_MAX);
    master.submit(1, { job: 'k' });
    for (let task = 0; task <= QUEUED_MAX; task++) master.report(instantly);
    expect(turns(master).indexOf('k')).toBe(2 + QUEUED_MAX);
  });

  it('sizes the queue of a slot by the pace of the tasks, without their time in the queue', () => {
    const master = new TestMaster().register('a').submit(99);
    for (let task = 0; task < 50; task++) master.tick(20).report({ kind: 'finished', result: aResult() });
    expect(master.open.size).toBe(5);
  });

  it('moves a tiny task from behind a stuck attempt as soon as another worker is free', () => {
    const master = new TestMaster().register('a').submit(3).report({ kind: 'finished', result: aResult() });
    const [, queued] = master.open.values();
    master.step({ ...master.next(), kind: 'progress', fraction: 0 });
    expect(master.tick(1_000).seen('recall')).toEqual([]);
    expect(master.register('b').tick(100).seen('recall')).toMatchObject([{ attempt: queued?.attempt }]);
    expect(master.report({ kind: 'stopped' }, queued).next('b').index).toBe(queued?.index);
  });

  it('recalls queued tasks on a busy cluster, so that another job gets the next slot', () => {
    const master = new TestMaster().register('a').submit(99).report({ kind: 'finished', result: aResult() });
    const [, ...queued] = master.open.values();
    master.step({ ...master.next(), kind: 'progress', fraction: 0 });
    expect(master.tick(1_000).seen('recall')).toEqual([]);
    expect(master.submit(1, { job: 'k' }).tick(100).seen('recall')).toHaveLength(QUEUED_MAX);
    for (const attempt of queued) master.report({ kind: 'stopped' }, attempt);
    expect(master.finish().next().job).toBe('k');
  });

  it('runs no more maps at once than a rate-limited job allows', () => {
    const master = new TestMaster().register('a', { slots: 8 }).submit(9, { mapsRunningMax: 2 });
    expect([master.open.size, master.finish().open.size]).toEqual([2, 2]);
  });
});

// Dean & Ghemawat, §3.5.
describe('a master at scale', () => {
  it('journals under 3 bytes for each pair of 20,000 maps and 200 reduces, and starts the reduces in small steps', () => {
    const reduceStarts = Array.from({ length: 200 }, (_, partition) => partition);
    const result = { outputBytes: reduceStarts.map(() => 1_000) };
    const master = new TestMaster().register('a', { slots: 200 }).submit(20_000, { partitions: 200, reduceStarts });
    for (let map = 0; map < 20_000; map++) master.finish(result);
    expect([...master.journal.values()].join('').length).toBeLessThan(3 * 20_000 * 200);
    expect(master.open.size).toBe(5);
    expect(master.finishAll().view()).toMatchObject({ ...SUCCEEDED, counters: { tasks: 20_200 } });
  });

  it('finishes more than 1,000 queued jobs, and evicts the oldest from its history', () => {
    const master = new TestMaster();
    for (let job = 0; job <= HISTORY_JOBS_MAX; job++) master.submit(1, { job: `j${job}`, partitions: 0 });
    master.register('a', { slots: 4 }).finishAll();
    expect(master.seen('ended')).toHaveLength(HISTORY_JOBS_MAX + 1);
    expect(master.seen('evicted')).toMatchObject([{ job: 'j0' }]);
    expect(master.successor().scheduler.views()).toHaveLength(HISTORY_JOBS_MAX);
  });

  it('drops only the task lists of other jobs when a huge job ends', () => {
    const master = new TestMaster();
    for (const [job, maps] of Object.entries({ before: 1, huge: 70_000, after: 1 }))
      master.submit(maps, { job }).step({ kind: 'cancel', job, reason: '' });
    expect(master.scheduler.views().map(({ job }) => master.scheduler.tasks(job).length)).toEqual([0, 0, 1]);
  });

  it('fails only the job with the largest counters when counters fill the journal', () => {
    const master = new TestMaster().register('a').submit(99, { job: 'modest' }).submit(99).flush(0);
    const counters = { ['x'.repeat(2 ** 22)]: 1 };
    const phasesAfter = (tasks: number): string[] => {
      for (let task = 0; task < tasks; task++) master.finish(master.next().job === 'j' ? { counters } : {});
      return master
        .tick(0)
        .tick(0)
        .scheduler.views()
        .map(({ phase }) => phase);
    };
    expect(phasesAfter(62)).toEqual(['mapping', 'mapping']);
    expect(phasesAfter(2)).toEqual(['mapping', 'releasing']);
  });

  it('stops assigning while its journal is far behind', () => {
    const master = new TestMaster()
      .register('a')
      .submit(BACKLOG_MAX + 1)
      .flush(0)
      .finishAll();
    expect(master.view()?.maps.completed).toBe(BACKLOG_MAX);
    expect(master.flush().finishAll().view()).toMatchObject(SUCCEEDED);
  });
});
