import { TestMaster } from '../../testing/test-master';
import { Penalties } from './penalties';

const NO_BACKUPS = { backups: { map: false, reduce: false } };
const WORKERS = [{ worker: 'a' }, { worker: 'b' }, { worker: 'c' }];
const MINUTE_MS = 60_000;

function eligibleAt(penalties: Penalties, nowMs: number): string {
  return penalties
    .eligible(WORKERS, nowMs)
    .map(({ worker }) => worker)
    .join('');
}

it('a job with long maps loses two rounds of fetches to a broken link', () => {
  const master = new TestMaster().register('a').register('b').submit(16, NO_BACKUPS);
  let failures = 0;
  for (let round = 0; round < 100 && master.view()?.phase !== 'ended'; round++) {
    master.tick(30_000);
    for (const next of [...master.open.values()]) {
      const sources = next.kind === 'assign-reduce' ? next.sources : [];
      const remote = sources.find(({ address }) => address !== next.worker);
      if (remote === undefined) master.finish({}, next);
      else master.report({ kind: 'fetch-failed', reason: 'no route', sources: remote.attempts }, next);
      if (remote !== undefined) failures++;
    }
  }
  expect([master.view()?.outcome, failures]).toEqual([{ kind: 'succeeded' }, 2]);
});

it('a worker with a hung disk holds up two tasks, and not each one', () => {
  const master = new TestMaster().register('hung').register('b');
  master.submit(10, { ...NO_BACKUPS, partitions: 0, mapsRunningMax: 1 });
  while (master.open.size > 0) {
    if (master.next().worker === 'b') master.tick(10_000).finish();
    else master.tick(MINUTE_MS).report({ kind: 'machine-fault', reason: 'no progress' });
  }
  expect(master.view()).toMatchObject({ outcome: { kind: 'succeeded' }, faultCount: 2 });
});

it('faults with a success between them cost a worker only short pauses', () => {
  const penalties = new Penalties();
  penalties.faulted('a', { startedMs: 0, nowMs: MINUTE_MS });
  penalties.succeeded('a');
  penalties.faulted('a', { startedMs: 2 * MINUTE_MS, nowMs: 3 * MINUTE_MS });
  expect(eligibleAt(penalties, 3 * MINUTE_MS + 100)).toBe('abc');
});

it('fetches that fail in one incident break no link', () => {
  const penalties = new Penalties();
  penalties.unreachable('a', 'b', { startedMs: 0, nowMs: 12_000 });
  penalties.unreachable('a', 'c', { startedMs: 3_000, nowMs: 15_000 });
  expect(eligibleAt(penalties, 20_000)).toBe('abc');
});

it('a worker that can fetch from nobody is left out, and gets another try after ten minutes', () => {
  const penalties = new Penalties();
  for (const [round, holder] of ['a', 'b', 'a'].entries())
    penalties.unreachable(holder, 'c', { startedMs: round * 12_000, nowMs: (round + 1) * 12_000 });
  expect([eligibleAt(penalties, MINUTE_MS), eligibleAt(penalties, 11 * MINUTE_MS)]).toEqual(['ab', 'abc']);
});

it('the other end of a broken link gets the tasks when the first end is gone', () => {
  const penalties = new Penalties();
  for (const startedMs of [0, 12_000]) penalties.unreachable('a', 'b', { startedMs, nowMs: startedMs + 12_000 });
  expect(eligibleAt(penalties, MINUTE_MS)).toBe('bc');
  expect(penalties.eligible([{ worker: 'a' }], MINUTE_MS)).toHaveLength(1);
});
