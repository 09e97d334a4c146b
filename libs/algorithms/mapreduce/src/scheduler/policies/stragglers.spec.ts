import { TestMaster } from '../../testing/test-master';
import type { JobPlan } from '../model';

/** Returns a master with two workers: `fast` has finished a map task in 10 s, and `slow` is still running the first map task. */
function race(plan: Partial<JobPlan> = {}): TestMaster {
  const master = new TestMaster().register('slow').register('fast').submit(2, plan).tick(9_900);
  return master.finish({}, master.next('fast'));
}

// Dean & Ghemawat, §3.6.
describe('a backup attempt', () => {
  it('replaces a straggler, whose late result is discarded and not counted', () => {
    const master = race().tick(10_001);
    const { attempt } = master.next('slow');
    expect(master.finish({}, master.next('fast')).seen('stop')).toMatchObject([{ attempt }]);
    expect(master.finishAll().seen('discard')).toMatchObject([{ attempt }]);
    expect(master.view()).toMatchObject({ backupCount: 1, counters: { tasks: 3 } });
  });

  it('starts early only for an attempt at less than half of the usual rate', () => {
    const backupsAt = (fraction: number): unknown => {
      const master = race();
      return master
        .step({ ...master.next('slow'), kind: 'progress', fraction })
        .tick(0)
        .view()?.backupCount;
    };
    expect([backupsAt(0.4), backupsAt(0.6)]).toEqual([1, 0]);
  });

  it('does not start for a task that is merely large', () => {
    expect(
      race({ splitBytes: [1_000, 100] })
        .tick(90_000)
        .view()?.backupCount,
    ).toBe(0);
  });

  it('does not start for a job with side effects', () => {
    expect(
      race({ backups: { map: false, reduce: true } })
        .tick(90_000)
        .view()?.backupCount,
    ).toBe(0);
  });

  it('starts for at most a tenth of the running attempts', () => {
    const master = new TestMaster().register('slow', { slots: 31 }).submit(31).finish().register('idle', { slots: 31 });
    for (let tick = 0; tick < 31; tick++) master.tick(5_000);
    expect(master.view()?.backupCount).toBe(3);
  });
});
