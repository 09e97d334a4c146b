import type { Counters } from '../counters';
import type { AttemptId, JobId, TaskKind, WorkerId } from '../ids';
import { type AttemptRank, taskName } from './attempt-id';
import type { JobOutcome, JobPlan, Payloads } from './model';
import type { PackedSizes } from './policies/partition-sizes';
import type { JobView } from './views';

/** Identity of one worker process. */
export interface WorkerName {
  readonly worker: WorkerId;
  readonly node: string;
}

/** Journaled result of a task's successful attempt. */
export interface Completion<P extends Payloads = Payloads> extends WorkerName {
  readonly attempt: AttemptId;
  readonly counters: Counters;
  readonly digest: string;
  readonly sizes: PackedSizes;
  readonly skippedCount: number;
  readonly skipped: readonly P['record'][];
  /** Number of attempts and of lost outputs that the task had until this completion. Only for display. */
  readonly attempts: number;
  readonly outputsLost: number;
}

/** History of the errors of user code in one task. */
export interface Blame<P extends Payloads = Payloads> {
  readonly errors: number;
  /** Mode of the task's next attempt. An error in a `repeat` or a `careful` attempt fails the job or skips the record. */
  readonly next: 'first' | 'repeat' | 'careful';
  readonly skip: readonly P['record'][];
  /** Rank of the last attempt assigned before the latest error. Reports up to this rank are ignored, so no error counts twice. */
  readonly obsolete: AttemptRank;
}

/** Fact about a job that has not ended. */
export type JobEntry<P extends Payloads = Payloads> = { readonly job: JobId } & (
  | { readonly kind: 'submitted'; readonly owner: string; readonly spec: P['spec']; readonly atMs: number }
  | { readonly kind: 'planned'; readonly plan: JobPlan<P> }
  | { readonly kind: 'reduces-planned'; readonly starts: readonly number[]; readonly bytes: readonly number[] }
  | { readonly kind: 'blamed'; readonly task: TaskKind; readonly index: number; readonly blame: Blame<P> }
  | { readonly kind: 'completed'; readonly task: TaskKind; readonly index: number; readonly completion: Completion<P> }
  | { readonly kind: 'commit-begun' }
  | { readonly kind: 'decided'; readonly outcome: JobOutcome<P>; readonly atMs: number }
);

/** Fact that must survive the master. Plain JSON. Assignments and lost outputs are not journaled: the next master asks the workers. */
export type JournalEntry<P extends Payloads = Payloads> =
  | JobEntry<P>
  | { readonly kind: 'ended'; readonly job: JobId; readonly view: JobView<P>; readonly skipped: readonly P['record'][] }
  /** Workers for which the next master waits before it assigns tasks. */
  | { readonly kind: 'roster'; readonly workers: readonly WorkerName[] };

/** Change of the journal. Each write is atomic. After a crash, a prefix of the writes survives. */
export type JournalWrite<P extends Payloads = Payloads> =
  | { readonly kind: 'put'; readonly key: string; readonly entry: JournalEntry<P> }
  | { readonly kind: 'erase'; readonly prefix: string };

export const runningPrefix = (job: JobId): string => `running/${job}/`;
export const endedPrefix = (job: JobId): string => `ended/${job}/`;

/** Returns the key of an entry. An entry replaces any earlier entry with its key, so retries do not make the journal grow. */
export function keyOf(entry: JournalEntry): string {
  if (entry.kind === 'roster') return 'roster';
  if (entry.kind === 'ended') return `${endedPrefix(entry.job)}view`;
  const key = runningPrefix(entry.job) + entry.kind;
  return 'task' in entry ? `${key}/${taskName(entry.task, entry.index)}` : key;
}

const REPLAY_ORDER: Readonly<Record<JournalEntry['kind'], number>> = {
  roster: 0,
  ended: 1,
  submitted: 2,
  planned: 3,
  'reduces-planned': 4,
  blamed: 5,
  completed: 6,
  'commit-begun': 7,
  decided: 8,
};

/** Sorts entries so that each follows the entries on which it depends, and jobs keep their order in time. */
export function inReplayOrder<P extends Payloads>(entries: Iterable<JournalEntry<P>>): JournalEntry<P>[] {
  return [...entries].sort((a, b) => REPLAY_ORDER[a.kind] - REPLAY_ORDER[b.kind] || timeOf(a) - timeOf(b));
}

function timeOf(entry: JournalEntry): number {
  if (entry.kind === 'ended') return entry.view.submittedMs + entry.view.elapsedMs;
  return entry.kind === 'submitted' ? entry.atMs : 0;
}
