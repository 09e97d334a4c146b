import { invariant } from '@synod/invariant';
import {
  advanceFence,
  type AttemptName,
  type AttemptReport,
  claimFence,
  type Fence,
  type FenceRow,
  type FenceVerdict,
  parseAttemptId,
  taskName,
  type WorkerEffect,
} from '@synod/mapreduce';
import { type JobWorld, promise } from './job-world';
import type { Checkpoint, SimJob } from './sim-job';

/** Simulated size of each record, in bytes. It is large enough for the scheduler to plan several reduce tasks. */
const RECORD_BYTES = 2 ** 19;

export type Order = WorkerEffect & { kind: 'assign-map' | 'assign-reduce' };

/** Records of a map output, by partition. */
export type Partitions = readonly (readonly number[])[];

/** Callbacks that a simulated worker provides to one task attempt. */
export interface Executor {
  /** Waits for the simulated processing time of one record, and then calls `next`. Skips the call if the attempt has been stopped. */
  readonly work: (fraction: number, next: () => void) => void;
  readonly end: (report: AttemptReport, output?: Partitions) => void;
}

/**
 * Model of an executor that runs one task attempt. It writes one record to the store per transaction, with the same fencing rule as
 * production code.
 */
export class SimAttempt {
  private readonly name: AttemptName;
  private readonly results: number[] = [];
  private readonly feedsReduces: boolean;
  private at: Checkpoint = { cursor: 0, emitted: 0, skipped: [] };
  private fence: FenceRow<Checkpoint> | undefined;

  constructor(
    private readonly world: JobWorld,
    private readonly job: SimJob,
    private readonly order: Order,
    private readonly input: readonly number[],
    private readonly executor: Executor,
  ) {
    const name = parseAttemptId(order.attempt);
    invariant(name !== undefined, 'attempt-ids-parse');
    this.name = name;
    this.feedsReduces = name.kind === 'map' && job.plan.partitions > 0;
  }

  start(): void {
    promise(this.feedsReduces || this.job.prepared, 'output-opens-before-use', this.order.attempt);
    if (this.job.target === 'files' || this.feedsReduces) return this.nextRecord();
    this.transact([], (fence) => claimFence(fence, this.name));
  }

  private nextRecord(): void {
    const { job, order, fence } = this;
    const record = this.input[this.at.cursor];
    if (record === undefined) return this.finish();
    const listed = order.skip.includes(record);
    const bug = !listed && job.bug?.record === record && job.bug.task === this.name.kind ? job.bug.kind : undefined;
    if (bug === 'hiccup') job.bug = undefined;
    if (bug === 'crash' || (bug !== undefined && job.plan.skipsMax === 0)) {
      const named = bug !== 'crash' || order.careful;
      return this.executor.end({
        kind: 'user-error',
        attempt: order.attempt,
        reason: bug,
        record: named ? record : undefined,
      });
    }
    const batch = listed || bug !== undefined ? [] : [record];
    const { cursor, emitted, skipped } = this.at;
    const next = {
      cursor: cursor + 1,
      emitted: emitted + batch.length,
      skipped: bug === undefined ? skipped : [...skipped, record],
    };
    this.at = next;
    if (fence !== undefined) return this.transact(batch, (read) => advanceFence(read, fence, next));
    this.results.push(...batch);
    this.work(() => this.nextRecord());
  }

  /** Retries a transaction until its outcome is known. A transaction in flight may still commit after the task attempt has died. */
  private transact(batch: readonly number[], decide: (fence: Fence<Checkpoint>) => FenceVerdict<Checkpoint>): void {
    const { world, job } = this;
    const { attempt } = this.order;
    const task = taskName(this.name.kind, this.name.index);
    const answerLost = world.strikes(10);
    if (answerLost) this.work(() => this.transact(batch, decide));
    world.later(world.callMs(), () => {
      const verdict = decide({ open: job.open, row: job.fences.get(task) });
      world.log('store', attempt, verdict);
      world.probes.sometimes(`fence-${verdict.kind}`);
      if (verdict.kind === 'write') {
        job.fences.set(task, verdict.row);
        job.publish(batch);
      }
      if (!answerLost) this.work(() => this.answered(verdict));
    });
  }

  private answered(verdict: FenceVerdict<Checkpoint>): void {
    if (verdict.kind === 'refused')
      return this.executor.end({ kind: 'machine-fault', attempt: this.order.attempt, reason: 'fenced' });
    if (this.fence === undefined && verdict.row.checkpoint !== undefined) {
      this.world.probes.sometimes('task-resumed');
      this.at = verdict.row.checkpoint;
    }
    this.fence = verdict.row;
    this.nextRecord();
  }

  private finish(): void {
    const { job, results } = this;
    const { attempt } = this.order;
    const { emitted, skipped } = this.at;
    const shift = job.nondeterministic ? this.world.random.below(2) : 0;
    const length = this.feedsReduces ? job.plan.partitions : 0;
    const output = Array.from({ length }, (_, partition) =>
      results.filter((record) => (record + shift) % length === partition),
    );
    if (!this.feedsReduces) job.staged.set(attempt, results);
    const result = {
      counters: { [this.name.kind]: emitted },
      outputBytes: output.map((records) => records.length * RECORD_BYTES),
      digest: output.join('|'),
      skippedCount: skipped.length,
      skipped,
    };
    this.executor.end({ kind: 'finished', attempt, result }, this.feedsReduces ? output : undefined);
  }

  private work(next: () => void): void {
    this.executor.work(this.at.cursor / Math.max(1, this.input.length), next);
  }
}
