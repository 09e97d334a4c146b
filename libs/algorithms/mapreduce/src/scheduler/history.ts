import type { JobId } from '../ids';
import { endedPrefix, type JournalEntry, runningPrefix } from './journal';
import type { Payloads } from './model';
import type { EffectQueue } from './effect-queue';
import type { TaskView } from './views';

/** Limits on the ended jobs that clients can look up. The latest job is always kept. */
export const HISTORY_JOBS_MAX = 1_000;
const HISTORY_BYTES_MAX = 8 * 2 ** 20;
/** Approximate memory for the view of one task. */
const TASK_VIEW_BYTES = 128;

type EndedEntry<P extends Payloads> = JournalEntry<P> & { kind: 'ended' };

/** The most recently ended jobs. Each has one journal entry. Their task lists are kept only in memory. */
export class History<P extends Payloads> {
  readonly jobs = new Map<JobId, EndedEntry<P> & { readonly tasks: readonly TaskView[]; readonly bytes: number }>();
  private bytes = 0;

  constructor(private readonly effects: EffectQueue<P>) {}

  /** Replaces all journal entries of a job by one, and evicts the oldest jobs. */
  add(entry: EndedEntry<P>, tasks: readonly TaskView[]): void {
    this.remember(entry, tasks);
    this.effects.put(entry);
    this.effects.erase(runningPrefix(entry.job));
    for (const { job, bytes } of this.jobs.values()) {
      if (job === entry.job || (this.jobs.size <= HISTORY_JOBS_MAX && this.bytes <= HISTORY_BYTES_MAX)) return;
      this.jobs.delete(job);
      this.bytes -= bytes;
      this.effects.erase(endedPrefix(job));
      this.effects.emitWhenDurable({ kind: 'evicted', job });
    }
  }

  remember(entry: EndedEntry<P>, tasks: readonly TaskView[]): void {
    const bytes = JSON.stringify(entry).length + tasks.length * TASK_VIEW_BYTES;
    this.jobs.set(entry.job, { ...entry, tasks, bytes });
    this.bytes += bytes;
  }
}
