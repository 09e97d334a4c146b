import type { JobOutcome } from '../scheduler/model';
import { type JobView, SKIPPED_LISTED_MAX } from '../scheduler/views';
import type { PipelineEntry, PipelineEvent } from './model';
import { STAGES_RUNNING_MAX } from './pipeline';
import { HISTORY_PIPELINES_MAX, Pipelines } from './pipelines';

const SUCCEEDED = { kind: 'succeeded' } as const;
const CANCELLED = { kind: 'cancelled', reason: 'enough' } as const;
/** Stages 0 and 1 are independent, and stage 2 reads both. */
const JOIN = [[], [], [0, 1]];

/** Host whose journal is durable at once. The test decides when each job ends. */
class Host {
  readonly journal = new Map<string, PipelineEntry>();
  readonly jobs = new Map<string, { outcome?: JobOutcome; skipped?: unknown[] }>();
  machine = this.replay();

  /** Returns the effects other than writes, each as its kind and its job. */
  step(event: PipelineEvent): string[] {
    const seen: string[] = [];
    let position = 0;
    for (const effect of this.machine.step(event, 0)) {
      if (effect.kind === 'start-stage') this.jobs.set(effect.job, {});
      if (effect.kind !== 'journal') {
        seen.push(`${effect.kind} ${'job' in effect ? effect.job : effect.pipeline}`);
        continue;
      }
      const { write } = effect;
      position = effect.position;
      if (write.kind === 'put') this.journal.set(write.key, write.entry);
      else for (const key of this.journal.keys()) if (key.startsWith(write.prefix)) this.journal.delete(key);
    }
    return position === 0 ? seen : [...seen, ...this.step({ kind: 'journaled', position })];
  }

  submit(afters: readonly number[][], pipeline = 'p', spec = ''): string[] {
    const stages = afters.map((after, index) => ({ name: `s${index}`, job: `${pipeline}${index}`, after }));
    return this.step({ kind: 'submit', graph: { pipeline, owner: '', spec, stages, scratch: `/${pipeline}` } });
  }

  start(afters: readonly number[][]): string[] {
    this.submit(afters);
    return this.step({ kind: 'checked', pipeline: 'p' });
  }

  end(job: string, outcome: JobOutcome, skipped: unknown[] = []): string[] {
    this.jobs.set(job, { outcome, skipped });
    return this.step({ kind: 'job-ended', job });
  }

  takeOver(): string[] {
    this.machine = this.replay();
    return this.step({ kind: 'tick' });
  }

  outcomeAfterRelease(pipeline = 'p'): JobOutcome | undefined {
    this.step({ kind: 'released', pipeline });
    return this.machine.view(pipeline)?.outcome;
  }

  private replay(): Pipelines {
    const { jobs } = this;
    const skipped = (job: string) => jobs.get(job)?.skipped ?? [];
    const view = (job: string) =>
      jobs.get(job) && ({ job, outcome: jobs.get(job)?.outcome, skippedCount: skipped(job).length } as JobView);
    return new Pipelines({ journal: this.journal.values(), jobs: { spec: view, view, skipped }, nowMs: 0 });
  }
}

let host: Host;
beforeEach(() => void (host = new Host()));

it('no stage starts before the check has passed', () => {
  expect(host.submit(JOIN)).toEqual(['accepted p', 'check p']);
  expect(host.step({ kind: 'tick' })).toEqual([]);
  expect(host.takeOver()).toEqual(['check p']);
  expect(host.step({ kind: 'checked', pipeline: 'p' })).toEqual(['start-stage p0', 'start-stage p1']);
});

it('a stage waits for all its inputs, and a finished stage does not run again after its job was evicted', () => {
  host.start(JOIN);
  expect(host.end('p0', SUCCEEDED)).toEqual([]);
  host.jobs.delete('p0');
  expect(host.takeOver()).toEqual([]);
  expect(host.end('p1', SUCCEEDED)).toEqual(['start-stage p2']);
  expect(host.end('p2', SUCCEEDED)).toEqual(['release p']);
  expect([host.outcomeAfterRelease(), [...host.journal.keys()]]).toEqual([SUCCEEDED, ['p/ended']]);
});

it('a stage that an overloaded host has not started is offered again at the next tick', () => {
  host.start([[]]);
  host.jobs.clear();
  expect(host.step({ kind: 'tick' })).toEqual(['start-stage p0']);
});

it('a wide pipeline starts a further stage whenever one ends', () => {
  expect(host.start(Array.from({ length: 40 }, () => []))).toHaveLength(STAGES_RUNNING_MAX);
  expect(host.end('p3', SUCCEEDED)).toEqual([`start-stage p${STAGES_RUNNING_MAX}`]);
});

it('a failed stage stops the others, and the release waits for their end', () => {
  host.start(JOIN);
  const failure = { kind: 'failed', cause: 'user', reason: 'threw', record: 7 } as const;
  expect(host.end('p1', failure)).toEqual(['cancel-stage p0']);
  expect(host.end('p0', CANCELLED)).toEqual(['release p']);
  expect(host.outcomeAfterRelease()).toEqual({ ...failure, reason: 'stage s1: threw' });
});

it('the next master continues a cancellation', () => {
  host.start(JOIN);
  host.step({ kind: 'cancel', pipeline: 'p', reason: 'enough' });
  expect(host.takeOver()).toEqual(['cancel-stage p0', 'cancel-stage p1']);
});

it('a cancellation has no effect if the last stage still commits', () => {
  host.start([[]]);
  host.step({ kind: 'cancel', pipeline: 'p', reason: 'enough' });
  host.end('p0', SUCCEEDED);
  expect(host.outcomeAfterRelease()).toEqual(SUCCEEDED);
});

it('scratch data counts as abandoned after any end of its pipeline, and not before', () => {
  host.submit(JOIN);
  host.step({ kind: 'cancel', pipeline: 'p', reason: 'enough' });
  expect(host.machine.abandonedScratch()).toEqual([]);
  expect(host.outcomeAfterRelease()).toEqual(CANCELLED);
  host.takeOver();
  expect(host.machine.abandonedScratch()).toEqual(['/p']);
});

it('a record that several stages skip counts once, and a key counts in each stage', () => {
  const [record, key] = [
    { stage: 'map', id: '/a:0' },
    { stage: 'reduce', id: 'k' },
  ];
  const counted = () => [host.machine.view('p')!.jobs.map((job) => job?.skippedCount), host.machine.skipped('p')];
  host.start(JOIN);
  for (const job of ['p0', 'p1']) host.jobs.set(job, { skipped: [record, key] });
  expect(counted()).toEqual([
    [2, 1, undefined],
    [record, key, key],
  ]);
  for (const job of ['p1', 'p0']) host.end(job, SUCCEEDED, [record, key]);
  host.takeOver();
  expect(counted()).toEqual([
    [1, 2, 0],
    [key, record, key],
  ]);
});

it('the journal holds a bounded number of skipped records for all stages together', () => {
  host.start(JOIN);
  for (const job of ['p0', 'p1']) host.end(job, SUCCEEDED, new Array<number>(SKIPPED_LISTED_MAX - 1).fill(1));
  const stored = [...host.journal.values()].flatMap((entry) => (entry.kind === 'stage' ? entry.skipped : []));
  expect([stored.length, host.machine.skipped('p').length]).toEqual([SKIPPED_LISTED_MAX, SKIPPED_LISTED_MAX]);
});

it.each([
  ['number', HISTORY_PIPELINES_MAX, ''],
  ['size', 3, 'x'.repeat(5 * 2 ** 20)],
])('the history of pipelines is bounded in %s', (_, kept, spec) => {
  for (let at = 0; at <= kept; at++) {
    const pipeline = `p${at}-`;
    host.submit([[]], pipeline, spec);
    host.step({ kind: 'cancel', pipeline, reason: 'enough' });
    host.outcomeAfterRelease(pipeline);
  }
  expect([host.machine.ids().length, host.journal.size]).toEqual([kept, kept]);
  expect([host.machine.view('p0-'), host.machine.placeOf('p0-0')]).toEqual([undefined, undefined]);
});
