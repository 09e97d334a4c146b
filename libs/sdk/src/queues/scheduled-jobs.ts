import { SynodError } from '@synod/runtime';
import type { Jobs } from '../api/jobs';
import type { Handler, Message } from '../api/queues';
import { PermanentError, RetryLaterError } from './handler-errors';
import type { ScheduledJob } from './schedules';

/** Pause between two looks at a running job. */
const POLL_MS = 1_000;
/** Number of failed looks after which the end of a job counts as unknown. With the backoff, they span about an hour. */
const POLL_ATTEMPTS_MAX = 13;

/** Calls with which a schedule starts and follows a job. */
export interface JobStarter extends Pick<Jobs, 'run' | 'get'> {
  /** Throws the errors that `run` would throw before it asks a master. */
  check(program: string, options: Omit<ScheduledJob, 'program'>): Promise<void>;
}

/**
 * Returns the handler for the queue of a scheduled job. The message of a due time starts the job, and is replaced by one with the job's id.
 * That message waits in the queue until the job ends, so a failed job becomes a dead letter even if the process that started it is gone.
 */
export function jobHandler(jobs: JobStarter, queue: string, { program, ...options }: ScheduledJob): Handler {
  const start = async ({ id, enqueuedAtMs, signal, transaction }: Message): Promise<void> => {
    const due = { ...options, time: new Date(enqueuedAtMs), requestId: id, signal };
    const jobId = await jobs.run(program, due).then((job) => job.id, startedEarlier);
    const following = { id, replace: true, delayMs: POLL_MS, attemptsMax: POLL_ATTEMPTS_MAX };
    await transaction((tx) => tx.enqueue(queue, { program, jobId }, following));
  };
  const follow = async (jobId: string, signal: AbortSignal): Promise<void> => {
    const { latest } = await jobs.get(jobId, { signal }).catch((cause: unknown) => {
      if (!(cause instanceof SynodError && cause.kind === 'not-found')) throw cause;
      throw new PermanentError(`the end of job ${jobId} is unknown, because the masters no longer have it`);
    });
    if (latest.state === 'failed') throw new PermanentError(`job ${jobId} failed: ${latest.reason}`);
    if (latest.state !== 'succeeded' && latest.state !== 'cancelled')
      throw new RetryLaterError(`job ${jobId} runs`, { delayMs: POLL_MS, countAttempt: false });
  };
  return (message) => {
    const jobId = (message.data as { jobId?: unknown } | null)?.jobId;
    return typeof jobId === 'string' ? follow(jobId, message.signal) : start(message);
  };
}

/** Returns the job that an earlier delivery of a start has submitted, before a deploy changed the program or its options. */
function startedEarlier(error: unknown): string {
  const { reason, hint } = error instanceof SynodError ? error.details : {};
  if (reason !== 'request-id-reused' || hint === undefined) throw error;
  return hint;
}
