import type { AttemptId } from '../ids';
import type { Registration, SchedulerEffect, SchedulerEvent } from '../scheduler/events';
import type { JournalEntry } from '../scheduler/journal';
import type { AttemptReport, AttemptResult, JobPlan } from '../scheduler/model';
import { Scheduler } from '../scheduler/scheduler';
import type { JobView } from '../scheduler/views';

type Effect<K extends SchedulerEffect['kind']> = SchedulerEffect & { kind: K };
export type Assigned = Effect<'assign-map' | 'assign-reduce'>;
type WithoutAttempt<R> = R extends unknown ? Omit<R, 'attempt'> : never;

export function aResult(result: Partial<AttemptResult> = {}): AttemptResult {
  return { counters: { tasks: 1 }, outputBytes: [10], digest: 'same', skippedCount: 0, skipped: [], ...result };
}

/** Test host for a scheduler. Keeps the journal in memory, and completes the `open`, `commit` and `release` effects immediately. */
export class TestMaster {
  readonly scheduler: Scheduler;
  /** Assigned attempts that have not reported, oldest first. */
  readonly open = new Map<AttemptId, Assigned>();
  /** Number of further journal writes that become durable immediately. Writes beyond this number wait for `flush`. */
  private writesLeft = Infinity;
  private readonly effects: SchedulerEffect[] = [];
  private readonly pending: Effect<'journal'>[] = [];

  constructor(
    readonly journal = new Map<string, string>(),
    private readonly epoch = 1,
    private nowMs = 0,
  ) {
    const entries = [...journal.values()].reverse().map((json) => JSON.parse(json) as JournalEntry);
    this.scheduler = new Scheduler({ epoch, journal: entries, nowMs, describeSplit: (_, index) => `split ${index}` });
    this.tick(0);
  }

  /** Simulates a failover and returns the new master. The new master sees only the durable journal entries. */
  successor(): TestMaster {
    return new TestMaster(new Map(this.journal), this.epoch + 1, this.nowMs);
  }

  step(event: SchedulerEvent): this {
    const answers: SchedulerEvent[] = [];
    for (const effect of this.scheduler.step(event, this.nowMs)) {
      if (effect.kind === 'journal') this.pending.push(effect);
      else this.effects.push(effect);
      if (effect.kind === 'assign-map' || effect.kind === 'assign-reduce') this.open.set(effect.attempt, effect);
      if (effect.kind === 'open') answers.push({ kind: 'opened', job: effect.job });
      if (effect.kind === 'commit') answers.push({ kind: 'committed', job: effect.job });
      if (effect.kind === 'release') answers.push({ kind: 'released', job: effect.job });
    }
    for (const answer of answers) this.step(answer);
    return this.flush(this.writesLeft);
  }

  /** Lets `count` further journal writes become durable. */
  flush(count = Infinity): this {
    const batch = this.pending.splice(0, count);
    this.writesLeft = count - batch.length;
    for (const { write } of batch) {
      if (write.kind === 'put') this.journal.set(write.key, JSON.stringify(write.entry));
      else for (const key of this.journal.keys()) if (key.startsWith(write.prefix)) this.journal.delete(key);
    }
    const last = batch.at(-1);
    return last === undefined ? this : this.step({ kind: 'journaled', position: last.position });
  }

  /** Lets time pass without a tick. */
  pass(ms: number): this {
    this.nowMs += ms;
    return this;
  }

  tick(ms: number): this {
    return this.pass(ms).step({ kind: 'tick' });
  }

  register(worker: string, state: Partial<Registration> = {}): this {
    const idle = { node: worker, address: worker, slots: 1, running: [], outputs: [], reports: [], jobs: [] };
    return this.step({ kind: 'register', worker, ...idle, ...state });
  }

  lose(worker: string): this {
    for (const assigned of this.open.values()) if (assigned.worker === worker) this.open.delete(assigned.attempt);
    return this.step({ kind: 'worker-lost', worker, reason: 'killed' });
  }

  submit(
    maps: number,
    { job = 'j', owner = '', ...plan }: Partial<JobPlan & { job: string; owner: string }> = {},
  ): this {
    const splitBytes = new Array<number>(maps).fill(100);
    const rules = { deterministic: true, backups: { map: true, reduce: true }, skipsMax: 0 };
    return this.step({
      kind: 'submit',
      job,
      owner,
      spec: {},
      plan: { input: {}, splitBytes, partitions: 1, reduceStarts: 'by-size', ...rules, ...plan },
    });
  }

  /** Returns the oldest attempt that has not reported yet. If `worker` is given, considers only that worker's attempts. */
  next(worker?: string): Assigned {
    for (const assigned of this.open.values()) if (worker === undefined || assigned.worker === worker) return assigned;
    throw new Error(`no attempt is open on ${worker ?? 'any worker'}`);
  }

  report(report: WithoutAttempt<AttemptReport>, { worker, attempt } = this.next()): this {
    this.open.delete(attempt);
    return this.step({ kind: 'report', worker, report: { ...report, attempt } });
  }

  /** Lets 100 ms pass, and reports the success of an attempt. */
  finish(result: Partial<AttemptResult> = {}, assigned = this.next()): this {
    this.nowMs += 100;
    return this.report({ kind: 'finished', result: aResult(result) }, assigned);
  }

  finishAll(result: Partial<AttemptResult> = {}): this {
    while (this.open.size > 0) this.finish(result);
    return this;
  }

  /** Returns all effects of one kind so far. */
  seen<K extends SchedulerEffect['kind']>(kind: K): Effect<K>[] {
    return this.effects.filter((effect): effect is Effect<K> => effect.kind === kind);
  }

  view(job = 'j'): JobView | undefined {
    return this.scheduler.view(job);
  }
}
