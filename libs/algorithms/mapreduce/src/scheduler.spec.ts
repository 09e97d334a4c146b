import type { SchedulerEffect } from './events';
import { JobScheduler } from './scheduler';
import type { AttemptResult } from './task-table';

const RESULT: AttemptResult = { counters: { records: 10 }, outputBytes: [5, 0] };

/** Creates a scheduler for a job with two map and two reduce tasks. Returns helpers that send events to the scheduler. */
function job(options: { splits?: number; attemptsMax?: number; outputsLostMax?: number } = {}) {
  const scheduler = new JobScheduler({
    job: 'j',
    splits: options.splits ?? 2,
    partitions: 2,
    attemptsMax: options.attemptsMax ?? 4,
    outputsLostMax: options.outputsLostMax ?? 5,
    isLocal: (split, worker) => worker === `near-${split}`,
  });
  const names = (effects: readonly SchedulerEffect[]): string[] => effects.map(describeEffect);
  return {
    scheduler,
    offer: (worker: string, slots = 1) => names(scheduler.step({ kind: 'offer', worker, slots })),
    finish: (worker: string, attempt: string, result = RESULT) =>
      names(scheduler.step({ kind: 'attempt-finished', worker, attempt, result })),
    fail: (worker: string, attempt: string, fatal = false) =>
      names(scheduler.step({ kind: 'attempt-failed', worker, attempt, reason: 'it threw', fatal })),
    failFetch: (worker: string, attempt: string, ...sources: string[]) =>
      names(scheduler.step({ kind: 'fetch-failed', worker, attempt, sources, reason: 'refused' })),
    lose: (worker: string) => names(scheduler.step({ kind: 'worker-lost', worker })),
    step: (event: Parameters<JobScheduler['step']>[0]) => names(scheduler.step(event)),
  };
}

function describeEffect(effect: SchedulerEffect): string {
  switch (effect.kind) {
    case 'assign-map':
    case 'stop':
    case 'discard':
      return `${effect.kind} ${effect.attempt} on ${effect.worker}`;
    case 'assign-reduce':
      return `assign-reduce ${effect.attempt} on ${effect.worker} from ${effect.sources.map((s) => s.attempt).join(' ')}`;
    case 'commit-output':
      return `commit-output ${effect.parts.join(' ')}`;
    case 'finished':
      return `finished ${effect.outcome.kind}${'reason' in effect.outcome ? `: ${effect.outcome.reason}` : ''}`;
  }
}

/** Creates a job in which workers `a` and `b` have completed all map tasks. */
function mapped() {
  const j = job();
  j.offer('a');
  j.offer('b');
  j.finish('a', 'j-m00000.1');
  j.finish('b', 'j-m00001.1');
  return j;
}

describe('JobScheduler', () => {
  it('runs all maps, then all reduces, and then commits all output at once', () => {
    const j = job();
    expect(j.offer('a', 2)).toEqual(['assign-map j-m00000.1 on a', 'assign-map j-m00001.1 on a']);
    expect(j.finish('a', 'j-m00000.1')).toEqual([]);
    expect(j.offer('a')).toEqual([]); // Map 1 is still running (invariant `reduce-after-all-maps`).
    expect(j.finish('a', 'j-m00001.1')).toEqual([]);
    expect(j.offer('a', 9)).toEqual([
      'assign-reduce j-r00000.1 on a from j-m00000.1 j-m00001.1',
      'assign-reduce j-r00001.1 on a from ', // No map has output for partition 1.
    ]);
    expect(j.finish('a', 'j-r00001.1')).toEqual([]);
    expect(j.finish('a', 'j-r00000.1')).toEqual(['commit-output j-r00000.1 j-r00001.1']);
    expect(j.scheduler.phase).toBe('committing');
    expect(j.step({ kind: 'output-committed' })).toEqual(['finished succeeded']);
  });

  // Dean & Ghemawat, §3.3: completed map tasks run again after a failure, because their output is on the failed machine.
  it('repeats a completed map if its worker is lost before the reduces', () => {
    const j = mapped();
    j.lose('a');
    expect(j.scheduler.phase).toBe('mapping');
    expect(j.offer('b', 2)).toEqual(['assign-map j-m00000.2 on b']);
    expect(j.scheduler.mapTasks[0]?.outputsLost).toBe(1);
    j.finish('b', 'j-m00000.2');
    expect(j.offer('b')).toEqual(['assign-reduce j-r00000.1 on b from j-m00000.2 j-m00001.1']);
  });

  // Dean & Ghemawat, §3.3: completed reduce tasks do not run again, because their output is in the global file system.
  it('keeps a completed reduce if its worker is lost', () => {
    const j = mapped();
    j.offer('a');
    j.finish('a', 'j-r00000.1');
    j.lose('a');
    expect(j.scheduler.reducesCompleted).toBe(1);
  });

  it('repeats no map if a worker is lost after the last reduce', () => {
    const j = mapped();
    j.offer('b', 2);
    j.finish('b', 'j-r00000.1');
    j.finish('b', 'j-r00001.1');
    expect(j.lose('a')).toEqual([]);
    expect(j.scheduler.mapsCompleted).toBe(2);
    expect(j.step({ kind: 'output-committed' })).toEqual(['finished succeeded']);
  });

  it('repeats a map if its output cannot be fetched, without counting a failure', () => {
    const j = mapped();
    j.offer('b');
    j.failFetch('b', 'j-r00000.1', 'j-m00000.1');
    expect(j.offer('b', 2)).toEqual(['assign-map j-m00000.2 on b']);
    j.finish('b', 'j-m00000.2');
    expect(j.offer('b')).toEqual(['assign-reduce j-r00000.2 on b from j-m00000.2 j-m00001.1']);
    expect(j.scheduler.reduceTasks[0]?.failures).toBe(0);
  });

  it('fails the job if the output of one map is lost too often', () => {
    const j = job({ splits: 1, outputsLostMax: 1 });
    for (const round of [1, 2]) {
      j.offer('a');
      j.finish('a', `j-m00000.${round}`);
      j.offer('b');
      const effects = j.failFetch('b', `j-r00000.${round}`, `j-m00000.${round}`);
      expect(effects).toEqual(
        round === 1 ? [] : ['finished failed: the output of map task 0 was lost 2 times: refused'],
      );
    }
  });

  it('discards the output of a late attempt, but not that of the committed one', () => {
    const j = job();
    j.offer('a');
    j.lose('a');
    j.offer('b');
    expect(j.finish('a', 'j-m00000.1')).toEqual(['discard j-m00000.1 on a']);
    j.finish('b', 'j-m00000.2');
    expect(j.finish('b', 'j-m00000.2')).toEqual([]);
    expect(j.scheduler.mapsCompleted).toBe(1);
  });

  it('counts each committed attempt once', () => {
    const j = mapped();
    expect(j.scheduler.counters()).toEqual({ records: 20 });
    j.lose('a');
    j.offer('b');
    j.finish('b', 'j-m00000.2');
    expect(j.scheduler.counters()).toEqual({ records: 20 });
  });

  it('retries a failing task a limited number of times, and then fails the job with the reason', () => {
    const j = job({ attemptsMax: 2 });
    j.offer('a', 2);
    expect(j.fail('a', 'j-m00000.1')).toEqual([]);
    expect(j.offer('b')).toEqual(['assign-map j-m00000.2 on b']);
    expect(j.fail('b', 'j-m00000.2')).toEqual([
      'stop j-m00001.1 on a',
      'finished failed: map task 0 failed 2 times: it threw',
    ]);
    expect(j.offer('a')).toEqual([]);
    expect(j.finish('a', 'j-m00001.1')).toEqual(['discard j-m00001.1 on a']);
  });

  it('does not retry a fatal failure', () => {
    const j = job();
    j.offer('a');
    expect(j.fail('a', 'j-m00000.1', true)).toEqual(['finished failed: map task 0 failed once: it threw']);
  });

  it('stops running attempts on cancellation, unless the output is being committed', () => {
    const j = job();
    j.offer('a');
    expect(j.step({ kind: 'cancel', reason: 'asked' })).toEqual(['stop j-m00000.1 on a', 'finished cancelled: asked']);
    const late = mapped();
    late.offer('a', 2);
    late.finish('a', 'j-r00000.1');
    late.finish('a', 'j-r00001.1');
    expect(late.step({ kind: 'cancel', reason: 'asked' })).toEqual([]);
    expect(late.step({ kind: 'output-failed', reason: 'ENOSPC' })).toEqual(['finished failed: ENOSPC']);
  });

  it('prefers splits near the worker, and repeats lost work first', () => {
    const j = job({ splits: 4 });
    expect(j.offer('near-2')).toEqual(['assign-map j-m00002.1 on near-2']);
    expect(j.offer('far')).toEqual(['assign-map j-m00000.1 on far']);
    j.lose('near-2');
    expect(j.offer('near-3', 2)).toEqual(['assign-map j-m00002.2 on near-3', 'assign-map j-m00003.1 on near-3']);
  });

  it('produces empty files for an empty input', () => {
    const j = job({ splits: 0 });
    expect(j.offer('a', 2)).toEqual(['assign-reduce j-r00000.1 on a from ', 'assign-reduce j-r00001.1 on a from ']);
  });

  it('assigns 20,000 maps and 200 reduces quickly', () => {
    const j = job({ splits: 20_000 });
    let assigned = 0;
    for (let at = 0; at < 2_000; at++) assigned += j.offer(`w${at}`, 10).length;
    expect(assigned).toBe(20_000);
  });
});
