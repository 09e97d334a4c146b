import type { JobId } from '../ids';
import { endedPrefix, type JournalEntry, runningPrefix } from './journal';
import type { Payloads } from './model';
import type { EffectQueue } from './effect-queue';
import type { TaskView } from './views';

/** Limits on the history of finished jobs that clients can look up. The latest job is always kept. */
export const HISTORY_JOBS_MAX = 1_000;
export const HISTORY_BYTES_MAX = 8 * 2 ** 20;
/** Maximum total number of tasks that the job history keeps in memory, at about 128 bytes each. The latest job's tasks are always kept. */
const HISTORY_TASKS_MAX = 65_536;

type EndedEntry<P extends Payloads> = JournalEntry<P> & { kind: 'ended' };

/** History of recently finished jobs. Each job has one journal entry. The task lists of these jobs are kept only in memory. */
export class History<P extends Payloads> {
  readonly jobs = new Map<JobId, EndedEntry<P> & { readonly bytes: number }>();
  readonly tasks = new Map<JobId, readonly TaskView[]>();
  private bytes = 0;
  private taskCount = 0;

  constructor(
    private readonly effects: EffectQueue<P>,
    private readonly jobsMax = HISTORY_JOBS_MAX,
  ) {}

  /** Adds a finished job to the history, and evicts the oldest jobs. A single journal entry replaces all earlier entries of the job. */
  add(entry: EndedEntry<P>, tasks: readonly TaskView[]): void {
    this.remember(entry);
    this.keepTasks(entry.job, tasks);
    this.effects.put(entry);
    this.effects.erase(runningPrefix(entry.job));
    for (const { job, bytes } of this.jobs.values()) {
      if (job === entry.job || (this.jobs.size <= this.jobsMax && this.bytes <= HISTORY_BYTES_MAX)) return;
      this.jobs.delete(job);
      this.bytes -= bytes;
      this.dropTasks(job);
      this.effects.erase(endedPrefix(job));
      this.effects.emitWhenDurable({ kind: 'evicted', job });
    }
  }

  remember(entry: EndedEntry<P>): void {
    const bytes = JSON.stringify(entry).length;
    this.jobs.set(entry.job, { ...entry, bytes });
    this.bytes += bytes;
  }

  private keepTasks(job: JobId, tasks: readonly TaskView[]): void {
    this.taskCount += tasks.length;
    for (const oldest of this.tasks.keys()) {
      if (this.taskCount <= HISTORY_TASKS_MAX) break;
      this.dropTasks(oldest);
    }
    this.tasks.set(job, tasks);
  }

  private dropTasks(job: JobId): void {
    this.taskCount -= this.tasks.get(job)?.length ?? 0;
    this.tasks.delete(job);
  }
}
