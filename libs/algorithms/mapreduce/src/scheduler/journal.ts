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
  /** Number of attempts and number of lost outputs that the task had when it completed. Both are for display only. */
  readonly attempts: number;
  readonly outputsLost: number;
}

/** History of user-code errors in one task. */
export interface Blame<P extends Payloads = Payloads> {
  readonly errors: number;
  /**
   * Mode of the task's next attempt. A `repeat` attempt is a plain retry. A `careful` attempt is a retry that tracks which record it is
   * processing. If a retry fails on a known record, that record is skipped or the job fails.
   */
  readonly next: 'first' | 'repeat' | 'careful';
  readonly skip: readonly P['record'][];
  /**
   * Epoch and counter of the last attempt assigned before the task's latest error. The scheduler ignores reports from this attempt and
   * earlier ones, so that no error counts twice.
   */
  readonly obsolete: AttemptRank;
}

/** Journal entry about an unfinished job. */
export type JobEntry<P extends Payloads = Payloads> = { readonly job: JobId } & (
  | { readonly kind: 'submitted'; readonly owner: string; readonly spec: P['spec']; readonly atMs: number }
  | { readonly kind: 'planned'; readonly plan: JobPlan<P> }
  | { readonly kind: 'reduces-planned'; readonly starts: readonly number[]; readonly bytes: readonly number[] }
  | { readonly kind: 'blamed'; readonly task: TaskKind; readonly index: number; readonly blame: Blame<P> }
  | { readonly kind: 'completed'; readonly task: TaskKind; readonly index: number; readonly completion: Completion<P> }
  | { readonly kind: 'commit-begun' }
  | { readonly kind: 'decided'; readonly outcome: JobOutcome<P>; readonly atMs: number }
);

/**
 * Journal entry: state that must survive a crash of the master, as plain JSON. Task assignments and lost outputs are not journaled, because
 * the next master learns them from the workers.
 */
export type JournalEntry<P extends Payloads = Payloads> =
  | JobEntry<P>
  | { readonly kind: 'ended'; readonly job: JobId; readonly view: JobView<P>; readonly skipped: readonly P['record'][] }
  /** List of workers. After a failover, the new master waits for them to register before it assigns tasks. */
  | { readonly kind: 'roster'; readonly workers: readonly WorkerName[] };

/** Atomic write to the journal. A crash may lose the latest writes, but never leaves a gap. */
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

/** Sorts journal entries for replay. Each entry comes after the entries that it depends on, and jobs stay in chronological order. */
export function inReplayOrder<P extends Payloads>(entries: Iterable<JournalEntry<P>>): JournalEntry<P>[] {
  return [...entries].sort((a, b) => REPLAY_ORDER[a.kind] - REPLAY_ORDER[b.kind] || timeOf(a) - timeOf(b));
}

function timeOf(entry: JournalEntry): number {
  if (entry.kind === 'ended') return entry.view.submittedMs + entry.view.elapsedMs;
  return entry.kind === 'submitted' ? entry.atMs : 0;
}
