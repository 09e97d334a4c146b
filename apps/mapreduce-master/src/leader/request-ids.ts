import { createHash } from 'node:crypto';
import type { JobId } from '@synod/mapreduce';
import { SynodError } from '@synod/runtime';
import type { Acceptance, RequestIdentity } from '../job';
import type { Submission } from './admission';

/** Jobs and pipelines that the leader remembers. */
export interface KnownJobs {
  ids(): JobId[];
  acceptanceOf(id: JobId): Acceptance | undefined;
}

interface Pending {
  readonly request: RequestIdentity;
  readonly done: Promise<JobId>;
  /** Signals of the calls that wait for the submission. */
  readonly callers: AbortSignal[];
}

/** Returns a digest of plain data that does not depend on the order of fields. */
export function digestOf(data: unknown): string {
  const sorted = (_: string, value: unknown): unknown =>
    typeof value === 'object' && value !== null && !Array.isArray(value)
      ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
      : value;
  return createHash('sha256').update(JSON.stringify(data, sorted)).digest('base64url');
}

/** Returns the id of a submitted job. The id is derived from the request, so every master gives a retried request the same id. */
export function jobIdOf(submission: Submission): JobId {
  const name = submission.spec.program.name
    .toLowerCase()
    .replace(/\.[a-z]+$/, '')
    .replace(/[^a-z0-9]/g, '')
    .slice(0, 20);
  return `${name === '' ? 'job' : name}-${keyOf(submission).slice(0, 10)}`;
}

/** Invariant `one-request-for-each-id`: a repeated request gets its job again, and another request with the same id is refused. */
export class RequestIds {
  private readonly pending = new Map<string, Pending>();

  constructor(private readonly known: KnownJobs) {}

  /**
   * Returns the job of a request, and calls `start` if there is none yet.
   * @param start accepts the job. It receives the signals of all calls that wait for the job.
   */
  async once(
    submission: Submission,
    caller: AbortSignal,
    start: (id: JobId, callers: readonly AbortSignal[]) => Promise<void>,
  ): Promise<JobId> {
    const key = keyOf(submission);
    for (let other = this.pending.get(key); other !== undefined; other = this.pending.get(key)) {
      if (isRepeat(submission, other.request)) {
        other.callers.push(caller);
        return other.done;
      }
      await Promise.allSettled([other.done]); // The id stays free if the other request is refused.
    }
    const earlier = this.jobOf(submission);
    if (earlier !== undefined) return earlier;
    const [id, callers] = [jobIdOf(submission), [caller]];
    const done = start(id, callers)
      .then(() => id)
      .finally(() => this.pending.delete(key));
    this.pending.set(key, { request: submission, done, callers });
    return done;
  }

  private jobOf(submission: Submission): JobId | undefined {
    const own = jobIdOf(submission);
    const suffix = own.slice(own.lastIndexOf('-'));
    // Another program with the same request id has another name before the suffix.
    for (const id of [own, ...this.known.ids().filter((each) => each.endsWith(suffix))]) {
      const job = this.known.acceptanceOf(id);
      if (job?.owner !== submission.owner || job.requestId !== submission.requestId) continue;
      // Old data: the journals of 0.4.0 and earlier have no digest.
      if (job.digest === undefined ? id === own : isRepeat(submission, job)) return id;
      if (job.digest === undefined) continue;
      throw new SynodError(
        'invalid-argument',
        `the request id belongs to another request, which started job ${id}; nothing was started, so use a new id`,
        { reason: 'request-id-reused', hint: id },
      );
    }
    if (this.known.acceptanceOf(own) === undefined) return undefined;
    throw new SynodError('conflict', `another job has the id ${own}; submit the job with a new request_id`);
  }
}

function keyOf({ owner, requestId }: Submission): string {
  return createHash('sha256')
    .update(JSON.stringify([owner, requestId]))
    .digest('hex');
}

/** The fingerprint is optional: a client of plain gRPC may send none. */
function isRepeat(a: RequestIdentity, b: RequestIdentity): boolean {
  if (a.fingerprint !== undefined && b.fingerprint !== undefined) return a.fingerprint === b.fingerprint;
  return a.digest === b.digest;
}
