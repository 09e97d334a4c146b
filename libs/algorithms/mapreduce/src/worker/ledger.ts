import type { AttemptId, JobId } from '../ids';
import { parseAttemptId } from '../scheduler/attempt-id';

/** Work that a worker lists in its registration. */
export interface Inventory<Report> {
  readonly running: AttemptId[];
  readonly outputs: AttemptId[];
  readonly reports: Report[];
  readonly jobs: JobId[];
}

interface JobWork<Report> {
  readonly running: Set<AttemptId>;
  readonly outputs: Set<AttemptId>;
  readonly reports: Map<AttemptId, Report>;
}

/**
 * Worker side of the master-worker protocol, without I/O. Decides which master to obey. Also tracks the worker's attempts, map outputs and
 * reports, so that a master can adopt them after a reconnect or a failover.
 */
export class WorkerLedger<Session, Report> {
  /** Highest epoch of any master so far (invariant `workers-obey-the-newest-master`). */
  private epoch = 0;
  private current: Session | undefined;
  private readonly jobs = new Map<JobId, JobWork<Report>>();

  /**
   * Session with the newest master; it may already be disconnected. The worker sends its reports to this session, and ignores commands from
   * all other sessions.
   */
  get session(): Session | undefined {
    return this.current;
  }

  /** Whether the worker has received an attempt of any job that it has not forgotten yet. */
  get holdsJobs(): boolean {
    return this.jobs.size > 0;
  }

  /**
   * Switches to a master's session, and returns the state that the worker must report in its registration. Returns undefined if the worker
   * has already seen a newer master.
   */
  welcome(session: Session, epoch: number): Inventory<Report> | undefined {
    if (epoch < this.epoch) return undefined;
    this.epoch = epoch;
    this.current = session;
    const work = [...this.jobs.values()];
    return {
      running: work.flatMap(({ running }) => [...running]),
      outputs: work.flatMap(({ outputs }) => [...outputs]),
      reports: work.flatMap(({ reports }) => [...reports.values()]),
      jobs: [...this.jobs.keys()],
    };
  }

  assigned(job: JobId, attempt: AttemptId): void {
    const work: JobWork<Report> = this.jobs.get(job) ?? { running: new Set(), outputs: new Set(), reports: new Map() };
    work.running.add(attempt);
    this.jobs.set(job, work);
  }

  isRunning(attempt: AttemptId): boolean {
    return this.workOf(attempt)?.running.has(attempt) === true;
  }

  /**
   * Stores an attempt's final report until a master acknowledges it.
   * @param leaves data that the attempt leaves on this worker
   * @returns true if the worker must send the report; false if the worker has dropped the job or the attempt had already finished
   */
  ended(attempt: AttemptId, report: Report, leaves: 'map-output' | 'nothing'): boolean {
    const work = this.workOf(attempt);
    if (work?.running.delete(attempt) !== true) return false;
    work.reports.set(attempt, report);
    if (leaves === 'map-output') work.outputs.add(attempt);
    return true;
  }

  acknowledged(attempt: AttemptId): void {
    this.workOf(attempt)?.reports.delete(attempt);
  }

  discarded(attempt: AttemptId): void {
    this.workOf(attempt)?.outputs.delete(attempt);
  }

  /** Forgets a job. Returns the attempts to stop and the map outputs to delete. */
  forget(job: JobId): Pick<Inventory<Report>, 'running' | 'outputs'> {
    const { running = [], outputs = [] } = this.jobs.get(job) ?? {};
    this.jobs.delete(job);
    return { running: [...running], outputs: [...outputs] };
  }

  private workOf(attempt: AttemptId): JobWork<Report> | undefined {
    return this.jobs.get(parseAttemptId(attempt)?.job ?? '');
  }
}
