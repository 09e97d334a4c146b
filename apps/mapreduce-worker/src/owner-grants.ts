// An executor gets no secret of the account, only what its attempt needs. Map outputs and skipped records quote the owner's files.
import { type AttemptId, type JobId, parseAttemptId } from '@synod/mapreduce';
import type { CallContext } from '@synod/rpc';
import type { Owner } from '@synod/service-kit';
import { PASS_HEADER } from './executor/grpc-shuffle';
import type { TaskOrder } from './pool/assignment';

const NOTHING = Buffer.alloc(0);

/** Adds the key for skipped records to an order, and a pass for each worker from which the attempt fetches. */
export function withGrants({ secret, isRequired }: Owner, job: JobId, order: TaskOrder): TaskOrder {
  const recordKey = { text: secret.sign(`skipped ${job}`, NOTHING), seals: isRequired };
  if (order.kind === 'map') return { ...order, recordKey };
  const sources = order.sources.map((source) => ({
    ...source,
    pass: secret.seal(purposeOf(job, source.address), NOTHING).toString('base64'),
  }));
  return { ...order, recordKey, sources };
}

/** Returns a function that tells whether a call may fetch the output of an attempt. */
export type PassCheck = (call: Pick<CallContext, 'metadata'>) => (attempt: AttemptId) => boolean;

/**
 * Returns the check of a worker. A pass counts for one job at one worker.
 * @param address returns the advertised address of this worker
 */
export function passCheck(owner: Owner, address: () => string): PassCheck {
  return (call) => {
    const pass = Buffer.from(call.metadata(PASS_HEADER) ?? '', 'base64');
    const verdicts = new Map<JobId, boolean>();
    const opens = (job: JobId): boolean => owner.secret.open(purposeOf(job, address()), pass) !== undefined;
    return (attempt) => {
      const job = parseAttemptId(attempt)?.job ?? '';
      if (!verdicts.has(job)) verdicts.set(job, !owner.isRequired || opens(job));
      return verdicts.get(job) === true;
    };
  };
}

function purposeOf(job: JobId, address: string): string {
  return `shuffle ${job} ${address}`;
}
