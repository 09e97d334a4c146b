import { createHash } from 'node:crypto';
import path from 'node:path';
import { jobOutput, type PathCheck } from '@synod/engine';
import { S3Error } from '@synod/files';
import type { JobId } from '@synod/mapreduce';
import { createJobToken } from '@synod/metadata';
import { SynodError } from '@synod/runtime';
import { type AcceptedJob, inputPrefixes, type JobSpec } from '../job';
import { fileCount, findInputs, isQuickToPlan, journalBytes, type Plan, planJob } from '../planning/job-plan';
import { either, pause } from '../waiting';
import type { Bundles } from './bundles';
import { jobError } from './job-error';
import type { ResourcePorts } from './job-resources';

/** Limits on all unfinished jobs together. They bound a master's memory use and the duration of a failover. */
const JOBS_MAX = 2_000;
const JOURNAL_BYTES_MAX = 256 * 2 ** 20;
/** Time for which a submission looks at its input, to refuse a mistake at once. A longer search belongs to the accepted job. */
const SEARCH_US = 1_000_000;

/** A client's request to run a job. */
export interface Submission {
  readonly spec: JobSpec;
  /** Code of a user program. */
  readonly bundle: Buffer | undefined;
  readonly owner: string;
  readonly requestId: string;
  readonly checkPath: PathCheck;
}

/** Returns the id of a submitted job. The id is derived from the request, so every master gives a retried request the same id. */
export function jobIdOf({ spec, owner, requestId }: Submission): JobId {
  const name = spec.program.name
    .toLowerCase()
    .replace(/\.[a-z]+$/, '')
    .replace(/[^a-z0-9]/g, '')
    .slice(0, 20);
  const hash = createHash('sha256')
    .update(JSON.stringify([owner, requestId]))
    .digest('hex');
  return `${name === '' ? 'job' : name}-${hash.slice(0, 10)}`;
}

/** Validates submitted jobs before they start. For each job, reserves the output folder and some journal space. */
export class Admission {
  private readonly reserved = new Map<
    JobId,
    { readonly owner: string; readonly output: JobSpec['output']; bytes: number }
  >();

  constructor(
    private readonly ports: ResourcePorts,
    private readonly bundles: Bundles,
    private readonly termEnded: AbortSignal,
  ) {}

  /**
   * Prepares a job for the scheduler. If planning is quick, also returns the job's plan, which saves a separate journal write later.
   * @throws {SynodError} `not-found` if there is no input; `already-exists` if the output is taken; `overloaded` if too many jobs are
   * running or waiting
   */
  async admit(id: JobId, submission: Submission, slots: number): Promise<{ job: AcceptedJob; plan: Plan | undefined }> {
    const { spec, owner, bundle, checkPath } = submission;
    const { output } = spec;
    if (output.kind === 'folder') {
      // The staging folder lies beside the output, so the parent folder must be allowed too.
      for (const folder of [output.path, path.dirname(output.path)]) await checkPath(Buffer.from(folder));
      this.refuseRival(output.path, owner);
    }
    if (this.reserved.size >= JOBS_MAX)
      throw new SynodError('overloaded', `${JOBS_MAX} jobs are running or waiting; try again later`);
    this.reserved.set(id, { owner, output, bytes: 0 });
    try {
      this.reserve(id, bundle?.length ?? 0);
      return await this.prepare(id, submission, slots);
    } catch (cause) {
      this.release(id);
      // The client would take `unavailable` for a fault of this master, and try the others in vain.
      if (cause instanceof S3Error && cause.kind === 'unavailable')
        throw new SynodError('failed-precondition', cause.message);
      throw jobError(this.ports.log, id, 'read the input', cause);
    }
  }

  /** Takes over a job from a previous leader: reserves the job's output and journal space again. */
  inherit(id: JobId, { owner, output }: AcceptedJob, plan: Plan | undefined): void {
    this.reserved.set(id, { owner, output, bytes: plan === undefined ? 0 : journalBytes(plan) });
  }

  /**
   * Sets the amount of journal space that is reserved for a job.
   * @throws {SynodError} `overloaded`
   */
  reserve(id: JobId, bytes: number): void {
    const own = this.reserved.get(id);
    if (own === undefined) return;
    own.bytes = 0;
    const used = [...this.reserved.values()].reduce((sum, other) => sum + other.bytes, 0);
    // A job that has the journal to itself must not wait: only a job that ends can free the room of a bundle.
    if (used > 0 && used + this.bundles.bytes + bytes > JOURNAL_BYTES_MAX) {
      throw new SynodError(
        'overloaded',
        `other jobs fill the journal of ${JOURNAL_BYTES_MAX / 2 ** 20} MiB; wait until some have ended`,
      );
    }
    own.bytes = bytes;
  }

  release(id: JobId): void {
    this.reserved.delete(id);
  }

  private async prepare(id: JobId, { spec, owner, requestId, checkPath }: Submission, slots: number) {
    const { output } = spec;
    const readsStore = inputPrefixes(spec).length > 0 || spec.settings.lookups === true;
    const readTs = readsStore ? String(await this.ports.store.openSnapshot()) : undefined;
    const { plan, documents = 0 } = await this.planBriefly(spec, checkPath, slots);
    if (plan !== undefined) this.reserve(id, journalBytes(plan));
    if (output.kind === 'folder') await jobOutput(this.ports.fileSystem, output.path, id).probe();
    const token = owner === '' ? undefined : createJobToken(this.ports.random);
    const traceparent = this.ports.tracer?.active()?.traceparent;
    return { job: { ...spec, owner, requestId, token, readTs, documents, traceparent }, plan };
  }

  /** Returns as much as is known about the input after `SEARCH_US`. */
  private async planBriefly(
    spec: JobSpec,
    checkPath: PathCheck,
    slots: number,
  ): Promise<{ plan?: Plan; documents?: number }> {
    const { fileSystem, store, timers } = this.ports;
    const over = new AbortController();
    const { signal, unlink } = either(over.signal, this.termEnded);
    const search = async (): Promise<{ plan?: Plan; documents: number }> => {
      const inputs = await findInputs(spec, fileSystem, checkPath, { signal });
      const documents = fileCount(inputs);
      return isQuickToPlan(spec, inputs, slots)
        ? { documents, plan: await planJob(spec, inputs, { slots, store, signal }) }
        : { documents };
    };
    try {
      return await Promise.race([search(), pause(timers, SEARCH_US, signal).then(() => ({}))]);
    } finally {
      over.abort();
      unlink();
    }
  }

  private refuseRival(folder: string, submitter: string): void {
    for (const [id, { owner, output }] of this.reserved) {
      // A staging folder below the rival's output would create that output too early.
      if (output.kind !== 'folder' || !`${folder}/`.startsWith(`${output.path}/`)) continue;
      const writer = owner === submitter ? `job ${id}` : 'another job';
      throw new SynodError('already-exists', `${writer} is writing ${output.path}; choose another output`, {
        reason: 'output-exists',
      });
    }
  }
}
