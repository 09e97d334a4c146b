import { aResult, TestMaster } from '../../testing/test-master';
import { ADOPTION_MS, RECONNECT_MS } from '../roster';

const [FIRST, SECOND, THIRD] = ['j-m00000.1.1', 'j-m00001.1.2', 'j-m00002.1.3'];

describe('the journal', () => {
  it('holds back the answer to the client and the first map', () => {
    const master = new TestMaster().register('a').flush(0).submit(1);
    expect([master.seen('accepted').length, master.open.size]).toEqual([0, 0]);
    expect([master.flush().seen('accepted').length, master.open.size]).toEqual([1, 1]);
  });

  it('holds back acknowledgements and reduces, but not the next map', () => {
    const master = new TestMaster().register('a').submit(2).flush(0).finish().finish();
    expect([master.seen('acknowledge').length, master.open.size]).toEqual([0, 0]);
    expect([master.flush().seen('acknowledge').length, master.open.size]).toEqual([2, 1]);
  });

  // Invariant `job-outcome-is-final`: the next master would continue a job whose outcome is not in the journal.
  it('holds back the release of a cancelled job until the outcome is durable', () => {
    const master = new TestMaster().register('a').submit(1).flush(0).step({ kind: 'cancel', job: 'j', reason: '' });
    expect(master.seen('release')).toEqual([]);
    expect(master.flush().seen('release')).toMatchObject([{ job: 'j' }]);
  });

  it('does not grow when a map is repeated', () => {
    const master = new TestMaster().register('a').submit(2).finish();
    const keys = [...master.journal.keys()];
    for (let round = 0; round < 9; round++) master.lose('a').register('a').finish();
    expect(master.view()).toMatchObject({ mapsRerun: 9, counters: { tasks: 1 } });
    expect([...master.journal.keys()]).toEqual(keys);
  });
});

describe('a new master', () => {
  it('adopts outputs, unacknowledged results and running attempts, and repeats nothing', () => {
    const master = new TestMaster().register('a').submit(3).finish().flush(0).finish().successor().register('idle');
    master.register('a', {
      outputs: [FIRST, SECOND],
      reports: [{ kind: 'finished', attempt: SECOND, result: aResult() }],
      running: [THIRD],
    });
    expect(master.view()?.maps).toMatchObject({ completed: 2, running: 1 });
    expect([...master.seen('assign-map'), ...master.seen('discard'), ...master.seen('stop')]).toEqual([]);
  });

  it('waits only briefly for a missing worker, and starts new jobs meanwhile', () => {
    const master = new TestMaster().register('a').submit(2).finish().successor().register('b', { slots: 9 });
    expect(master.submit(1, { job: 'new' }).tick(ADOPTION_MS - 1).open.size).toBe(1);
    expect(master.tick(1).open.size).toBe(3);
  });

  it('does not wait for a worker whose node has restarted', () => {
    const master = new TestMaster().register('a').submit(2).finish().successor();
    expect(master.register('a2', { node: 'a', slots: 9 }).open.size).toBe(2);
  });

  it('does not count an error again that the previous master has journaled', () => {
    const error = { kind: 'user-error', attempt: FIRST, reason: 'boom', record: 7 } as const;
    const master = new TestMaster()
      .register('a')
      .submit(1)
      .report(error)
      .successor()
      .register('a', { reports: [error] });
    expect(master.view()).toMatchObject({ phase: 'mapping', maps: { failures: 1 } });
  });

  it('repeats a map that failed after the loss of its output, even if the worker still lists the output', () => {
    const master = new TestMaster()
      .register('a')
      .submit(1)
      .finish()
      .report({ kind: 'fetch-failed', reason: 'no route', sources: [FIRST] })
      .tick(100)
      .report({ kind: 'user-error', reason: 'boom', record: 7 })
      .successor()
      .register('a', { outputs: [FIRST] });
    expect(master.seen('discard')).toMatchObject([{ attempt: FIRST }]);
    expect(master.next().kind).toBe('assign-map');
  });

  it('estimates the time left from the average speed, and then from the speed of adopted attempts', () => {
    const master = new TestMaster()
      .register('a')
      .submit(2, { partitions: 0 })
      .finish()
      .successor()
      .register('a', { running: [SECOND] });
    expect(master.view()?.remainingMs).toBe(100);
    for (const fraction of [0.5, 0.6])
      master.tick(500).step({ kind: 'progress', worker: 'a', attempt: SECOND, fraction });
    expect(master.view()?.remainingMs).toBe(2_000);
  });

  it.each([2, 3, 4, 5, 6, 7, 8, 9, 10])('finishes a job whose master died after %i journal writes', (writes) => {
    const dead = new TestMaster().register('a').flush(writes).submit(2).finishAll();
    const master = dead.successor().register('a').finishAll();
    expect(master.view()).toMatchObject({ outcome: { kind: 'succeeded' }, counters: { tasks: 3 } });
    expect(new Set([...dead.seen('commit'), ...master.seen('commit')].map(({ parts }) => parts.join())).size).toBe(1);
    expect([...master.journal.keys()]).toEqual(['roster', 'ended/j/view']);
  });

  it('plans a job whose plan was not journaled', () => {
    expect(new TestMaster().flush(1).submit(1).successor().seen('plan')).toMatchObject([{ job: 'j' }]);
  });
});

describe('a worker with a broken session', () => {
  const disconnected = (): TestMaster =>
    new TestMaster()
      .register('a')
      .submit(2)
      .finish()
      .register('b', { slots: 2 })
      .step({ kind: 'worker-disconnected', worker: 'a' });

  it('keeps its work if it returns in time', () => {
    const master = disconnected()
      .tick(RECONNECT_MS - 1)
      .register('a', { outputs: [FIRST], running: [SECOND] });
    expect(master.tick(1).seen('assign-map')).toHaveLength(2);
  });

  it('does not keep an assignment that never arrived', () => {
    const master = disconnected().register('a', { outputs: [FIRST] });
    expect(master.seen('assign-map').map(({ index }) => index)).toEqual([0, 1, 1]);
  });

  it('saves the repeat of a map even if it returns late', () => {
    const master = disconnected().tick(RECONNECT_MS);
    expect(master.view()).toMatchObject({ maps: { completed: 0 }, faults: [{ node: 'a' }] });
    expect(master.register('a', { outputs: [FIRST] }).view()?.maps.completed).toBe(1);
    expect(master.seen('stop')).toMatchObject([{ worker: 'b' }]);
  });

  it('forgets a job that has ended meanwhile', () => {
    const master = disconnected()
      .step({ kind: 'cancel', job: 'j', reason: '' })
      .register('a', { running: [SECOND] });
    expect(master.seen('forget-job').at(-1)).toMatchObject({ worker: 'a', job: 'j' });
  });
});
