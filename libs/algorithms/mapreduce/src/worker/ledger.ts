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
   * Session with the newest master. The worker sends reports to this session and ignores commands from any other. The session may already
   * be disconnected.
   */
  get session(): Session | undefined {
    return this.current;
  }

  /** Switches to the session of a master, and returns the content of the registration. Returns undefined if the master is deposed. */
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
   * Keeps the report of an attempt until a master acknowledges it.
   * @param leaves data that the attempt leaves on this worker
   * @returns true if the worker must send the report; false if the job is forgotten or the attempt has already ended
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
