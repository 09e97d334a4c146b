import { TestMaster } from '../../testing/test-master';

const EXIT = { kind: 'user-error', reason: 'exited' } as const;
const FULL_DISK = { kind: 'machine-fault', reason: 'no space left' } as const;

// Dean & Ghemawat, §4.6.
describe('an error of user code', () => {
  it('fails the job after one repeat, and names the record', () => {
    const error = { kind: 'user-error', reason: 'boom', record: 7 } as const;
    const master = new TestMaster().register('a').submit(1).report(error);
    expect(master.next().careful).toBe(false);
    expect(master.report(error).view()).toMatchObject({
      outcome: { cause: 'user', reason: 'map task 0 failed 2 times: boom', record: 7 },
      maps: { failures: 2 },
    });
  });

  it('without a record is repeated in careful mode, and the record is then skipped', () => {
    const master = new TestMaster().register('a').submit(1, { skipsMax: 2 }).report(EXIT);
    expect(master.next()).toMatchObject({ careful: true, skip: [] });
    const next = master
      .report({ ...EXIT, record: 7 })
      .successor()
      .register('a');
    expect(next.next()).toMatchObject({ careful: false, skip: [7] });
    expect(
      next
        .finish({ skippedCount: 1, skipped: [9] })
        .finish()
        .view(),
    ).toMatchObject({ outcome: { kind: 'succeeded' }, skippedCount: 2 });
    expect(next.successor().scheduler.skipped('j')).toEqual([7, 9]);
  });

  it('fails the job if even careful mode finds no record to skip', () => {
    const master = new TestMaster().register('a').submit(1, { skipsMax: 9 }).report(EXIT).report(EXIT);
    expect(master.view()?.outcome).toMatchObject({ cause: 'user' });
  });

  it('fails the job when all tasks together skip too many records', () => {
    const master = new TestMaster()
      .register('a')
      .submit(2, { skipsMax: 3, partitions: 0 })
      .finishAll({ skippedCount: 2 });
    expect(master.view()?.outcome).toMatchObject({ cause: 'too-many-skips' });
  });

  const recordsOf = (count: number) => Array.from({ length: count }, (_, at) => ({ stage: 'map', id: `/a:${at}` }));

  it.each([2, 1_000])('counts once if two tasks skip the same %d records', (count) => {
    const skipped = recordsOf(count);
    const master = new TestMaster()
      .register('a')
      .submit(2, { skipsMax: count, partitions: 0 })
      .finishAll({ skippedCount: count, skipped });
    expect(master.view()).toMatchObject({ outcome: { kind: 'succeeded' }, skippedCount: count });
    expect(master.successor().scheduler.skipped('j')).toEqual(skipped);
  });

  it('counts once if its tasks run again after the loss of their worker', () => {
    const result = { skippedCount: 1, skipped: recordsOf(1) };
    const master = new TestMaster().register('a').submit(2, { skipsMax: 1 }).finish(result).finish(result);
    master.lose('a');
    master.register('b').finish(result).finish(result).finishAll();
    expect(master.view()).toMatchObject({ outcome: { kind: 'succeeded' }, skippedCount: 1 });
    expect(master.scheduler.skipped('j')).toEqual(result.skipped);
  });

  it('counts once if it crashes one task, and throws in another', () => {
    const [record] = recordsOf(1);
    const master = new TestMaster().register('a').submit(2, { skipsMax: 1, partitions: 0 });
    master.finish({ skippedCount: 1, skipped: [record] });
    master.report({ ...EXIT, record }).report({ ...EXIT, record });
    expect(master.finishAll().view()).toMatchObject({ outcome: { kind: 'succeeded' }, skippedCount: 1 });
  });
});

it('bad input fails the job without a repeat', () => {
  const master = new TestMaster().register('a').submit(1).report({ kind: 'input-error', reason: 'not gzip' });
  expect(master.view()?.outcome).toMatchObject({ cause: 'input', reason: 'not gzip' });
});

describe('a missing file or folder', () => {
  const missing = { kind: 'path-error', reason: 'ENOENT' } as const;
  const twoWorkers = () => new TestMaster().register('a').register('b').submit(1);

  it('on one worker counts as a machine fault', () => {
    expect(twoWorkers().report(missing).finishAll().view()).toMatchObject({
      outcome: { kind: 'succeeded' },
      faultCount: 1,
    });
  });

  it('fails the job after one attempt on each worker, even if the attempts are slow', () => {
    const master = twoWorkers().register('c');
    for (const worker of ['a', 'b', 'c']) master.tick(10_000).report(missing, master.next(worker));
    expect(master.view()?.outcome).toMatchObject({ cause: 'input', reason: 'ENOENT' });
  });

  it('fails the job only after the other worker has had time to reconnect', () => {
    const master = twoWorkers().step({ kind: 'worker-disconnected', worker: 'b' }).report(missing);
    expect(master.view()?.outcome).toBeUndefined();
    expect(master.tick(5_000).report(missing).view()?.outcome).toMatchObject({ cause: 'input' });
  });
});

describe('a machine fault', () => {
  it('moves the task to another worker at once', () => {
    expect(new TestMaster().register('a').register('b').submit(1).report(FULL_DISK).next().worker).toBe('b');
  });

  it('is retried after a pause, is visible, and never fails the job', () => {
    const master = new TestMaster().register('a').submit(1);
    for (let fault = 0; fault < 100; fault++) {
      expect(master.report(FULL_DISK).open.size).toBe(0);
      master.tick(5_000);
    }
    expect(master.finishAll().view()).toMatchObject({
      outcome: { kind: 'succeeded' },
      faultCount: 100,
      maps: { failures: 0 },
    });
    expect(master.view()?.faults.at(-1)).toMatchObject({ node: 'a', reason: 'no space left' });
  });

  it('in a fetch moves the map away from the unreachable worker, until the other worker has a fault too', () => {
    const master = new TestMaster().register('b').register('unreachable').submit(2).finish();
    const sources = [master.next().attempt];
    master.finish().report({ kind: 'fetch-failed', reason: 'no route', sources }, master.next('b')).tick(100);
    expect(master.view()?.faults.at(-1)?.reason).toMatch(/^cannot fetch from \S*unreachable\S*: no route$/);
    expect(master.next()).toMatchObject({ kind: 'assign-map', worker: 'b' });
    expect(master.report(FULL_DISK).next().worker).toBe('unreachable');
  });

  it('between two workers that cannot reach each other moves the job to one of them', () => {
    const master = new TestMaster()
      .register('a')
      .register('b')
      .submit(100, { backups: { map: false, reduce: false } });
    for (let step = 0; step < 2_000 && master.tick(100).view()?.phase !== 'ended'; step++) {
      if (master.open.size === 0) continue;
      const next = master.next();
      const remote =
        next.kind === 'assign-reduce' ? next.sources.find(({ address }) => address !== next.worker) : undefined;
      if (remote === undefined) master.finish();
      else master.report({ kind: 'fetch-failed', reason: 'no route', sources: remote.attempts });
    }
    expect(master.view()).toMatchObject({ outcome: { kind: 'succeeded' }, counters: { tasks: 101 } });
  });
});

// Dean & Ghemawat, §3.3, "Semantics in the presence of failures".
describe('a repeated map with different output', () => {
  const repeat = (master: TestMaster): unknown =>
    master.finish().successor().register('a').finishAll({ digest: 'other' }).view()?.outcome;

  it('fails the job and names the split, even after a takeover', () => {
    expect(repeat(new TestMaster().register('a').submit(1))).toMatchObject({
      cause: 'nondeterministic',
      reason: expect.stringContaining('split 0') as string,
    });
  });

  it('names skipped records as a cause', () => {
    const master = new TestMaster().register('a').submit(1, { skipsMax: 5 }).finish({ skippedCount: 1 });
    expect(master.successor().register('a').finishAll({ digest: 'other' }).view()?.outcome).toMatchObject({
      reason: expect.stringContaining('skipped 1 and 0 records') as string,
    });
  });

  it('is accepted if the job declares itself nondeterministic', () => {
    expect(repeat(new TestMaster().register('a').submit(1, { deterministic: false }))).toEqual({ kind: 'succeeded' });
  });
});
