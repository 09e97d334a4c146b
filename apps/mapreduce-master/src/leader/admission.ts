import path from 'node:path';
import type { PathCheck } from '@synod/engine';
import { S3Error } from '@synod/files';
import type { JobId, PipelineView } from '@synod/mapreduce';
import { createJobToken } from '@synod/metadata';
import { SynodError, type Timers } from '@synod/runtime';
import { type Acceptance, type JobSpec, placeText, type RequestIdentity } from '../job';
import { GUARDED, overlap, type StoreOutput, storeOutputsOf } from '../outputs';
import {
  inputPrefixesOf,
  isPipeline,
  outputFoldersOf,
  partsOf,
  type PipelinePayloads,
  type PipelineSpec,
} from '../pipeline';
import { journalBytes, type Plan } from '../planning/job-plan';
import type { Ports, ResourcePorts } from '../ports';
import { either, pause } from '../waiting';
import type { Bundles } from './bundles';
import { jobError } from './job-error';
import type { Accepted } from './run';
import { checkUpgrade } from './value-format';

/** Limits on all unfinished jobs together. They bound a master's memory use and the duration of a failover. */
export const JOBS_MAX = 2_000;
export const PIPELINES_MAX = 200;
/** A pipeline frees its room only after its stages have run. So pipelines have their own room, and never take that of their stages. */
const JOURNAL_BYTES_MAX = { job: 256 * 2 ** 20, pipeline: 128 * 2 ** 20 } as const;
/** Estimated size of a finished stage's journal entry. */
const STAGE_BYTES = 4_096;
/** Time for which a submission looks at its input, to refuse a mistake at once. A longer search belongs to the accepted job. */
const SEARCH_US = 1_000_000;

/** A client's request to run a job or a pipeline. */
export interface Submission<Spec = JobSpec | PipelineSpec> extends RequestIdentity {
  readonly spec: Spec;
  /** Code of a user program. */
  readonly bundle: Buffer | undefined;
  readonly owner: string;
  readonly checkPath: PathCheck;
  /** Failed or cancelled pipeline whose outputs this one may keep. */
  readonly failed?: PipelineView<PipelinePayloads> | undefined;
}

/** Outputs and journal space of an unfinished job or pipeline. */
interface Reservation {
  readonly body: keyof typeof JOURNAL_BYTES_MAX;
  readonly owner: string;
  readonly folders: readonly string[];
  readonly prefixes: readonly StoreOutput[];
  bytes: number;
}

/** Validates submitted jobs and pipelines before they start. Reserves their outputs and some journal space. */
export class Admission {
  private readonly reserved = new Map<JobId, Reservation>();

  constructor(
    private readonly ports: ResourcePorts,
    private readonly bundles: Bundles,
    private readonly termEnded: AbortSignal,
  ) {}

  /**
   * Makes the checks and reservations that jobs and pipelines share, and then calls `prepare`. Frees the reservations after a refusal.
   * @throws {SynodError} `not-found` if there is no input; `already-exists` if the output is taken; `overloaded` if too many jobs are
   * running or waiting
   */
  async admit<T>(id: JobId, submission: Submission, prepare: (acceptance: Acceptance) => Promise<T>): Promise<T> {
    const { spec, bundle } = submission;
    const { store } = this.ports;
    await this.claim(id, submission);
    try {
      this.reserve(id, isPipeline(spec) ? pipelineBytes(spec) : (bundle?.length ?? 0));
      await this.refuseUnfitOutputs(submission);
      const settings = [spec, ...(isPipeline(spec) ? spec.stages : [])].map((part) => part.settings);
      await checkUpgrade(settings, store);
      const readsStore = inputPrefixesOf(spec).length > 0 || settings.some(({ lookups }) => lookups === true);
      const readTs = readsStore ? String(await store.openSnapshot()) : undefined;
      return await prepare(acceptanceOf(this.ports, submission, readTs));
    } catch (cause) {
      this.release(id);
      throw refusalOf(this.ports, id, cause);
    }
  }

  /** Admits the job of a stage, unless too many jobs run. The stage's pipeline has checked and reserved the output. */
  admitStage(id: JobId, owner: string): boolean {
    if (this.reserved.size >= JOBS_MAX) return false;
    this.reserved.set(id, { body: 'job', owner, folders: [], prefixes: [], bytes: 0 });
    return true;
  }

  /**
   * Reserves outputs, and a place among the unfinished jobs.
   * @throws {SynodError} `permission-denied`, `already-exists` or `overloaded`
   */
  private async claim(id: JobId, { spec, owner, checkPath }: Submission): Promise<void> {
    const folders = outputFoldersOf(spec);
    const prefixes = storeOutputsOf(spec, GUARDED);
    // The staging folder lies beside the output, so the parent folder must be allowed too.
    for (const folder of folders.flatMap((each) => [each, path.dirname(each)])) await checkPath(Buffer.from(folder));
    for (const folder of folders) this.refuseRival(folder, owner);
    for (const output of prefixes) this.refuseRivalInStore(output, owner);
    if (this.reserved.size >= JOBS_MAX)
      throw new SynodError('overloaded', `${JOBS_MAX} jobs are running or waiting; try again later`);
    const body = isPipeline(spec) ? 'pipeline' : 'job';
    if (body === 'pipeline' && this.reservationsOf(body).length >= PIPELINES_MAX)
      throw new SynodError('overloaded', `${PIPELINES_MAX} pipelines are running or waiting; try again later`);
    this.reserved.set(id, { body, owner, folders, prefixes, bytes: 0 });
  }

  /**
   * Refuses a new output in the store that holds data, and a collection that needs `raw`, before the request has a job. The accepted job
   * checks again in any case. Only that check is left if the store is slow or fails, and in a secure cluster, where a read needs the token
   * of an accepted job.
   * @throws {SynodError} `already-exists`; `failed-precondition` with the reason `needs-raw`
   */
  private async refuseUnfitOutputs({ spec, owner }: Submission): Promise<void> {
    const { store, timers } = this.ports;
    const outputs = storeOutputsOf(spec, GUARDED).filter(({ isNew }) => isNew);
    const writers = partsOf(spec).filter(({ settings }) => settings.outputCollection);
    if (owner !== '' || outputs.length + writers.length === 0) return;
    try {
      await briefly(timers, this.termEnded, async () => {
        for (const { prefix } of outputs) await store.checkEmpty(prefix, undefined);
        for (const { settings } of writers) await store.checkOutput({ token: undefined, settings });
      });
    } catch (error) {
      if (!(error instanceof SynodError) || error.kind === 'already-exists' || error.details.reason === 'needs-raw')
        throw error;
    }
  }

  /** Takes over a job or a pipeline from a previous leader: reserves its outputs and journal space again. */
  inherit(id: JobId, job: Accepted, plan?: Plan): void {
    // The pipeline of a stage holds the reservations, because only the pipeline knows all inputs.
    const folders = job.parent === undefined ? outputFoldersOf(job) : [];
    const prefixes = job.parent === undefined ? storeOutputsOf(job, job) : [];
    const body = isPipeline(job) ? 'pipeline' : 'job';
    const bytes = isPipeline(job) ? pipelineBytes(job) : plan === undefined ? 0 : journalBytes(plan);
    this.reserved.set(id, { body, owner: job.owner, folders, prefixes, bytes });
  }

  /**
   * Sets the amount of journal space that is reserved for a job.
   * @throws {SynodError} `overloaded`
   */
  reserve(id: JobId, bytes: number): void {
    const own = this.reserved.get(id);
    if (own === undefined) return;
    own.bytes = 0;
    const bytesMax = JOURNAL_BYTES_MAX[own.body];
    const used = this.reservationsOf(own.body).reduce((sum, other) => sum + other.bytes, 0);
    // A job that has the journal to itself must not wait: only a job that ends can free the room of a bundle.
    if (used > 0 && used + this.bundles.bytes + bytes > bytesMax) {
      throw new SynodError(
        'overloaded',
        `other ${own.body}s fill the journal of ${bytesMax / 2 ** 20} MiB; wait until some have ended`,
      );
    }
    own.bytes = bytes;
  }

  release(id: JobId): void {
    this.reserved.delete(id);
  }

  private reservationsOf(body: Reservation['body']): Reservation[] {
    return [...this.reserved.values()].filter((each) => each.body === body);
  }

  private refuseRival(folder: string, submitter: string): void {
    for (const [id, { owner, folders }] of this.reserved) {
      const rival = folders.find((other) => areNested(folder, other));
      if (rival === undefined) continue;
      const writer = owner === submitter ? `job ${id}` : 'another job';
      // The name of a folder below the submitter's output is another user's affair.
      const place = owner === submitter || rival.length <= folder.length ? rival : `below ${folder}`;
      throw new SynodError('already-exists', `${writer} is writing ${place}; choose another output`, {
        reason: 'output-exists',
      });
    }
  }

  /** Two jobs may write one place only if each merges into it or rewrites it. */
  private refuseRivalInStore(output: StoreOutput, submitter: string): void {
    for (const [id, { owner, prefixes }] of this.reserved) {
      if (!prefixes.some((other) => (output.isExclusive || other.isExclusive) && overlap(output, other))) continue;
      const writer = owner === submitter ? `job ${id}` : 'another job';
      throw new SynodError(
        'already-exists',
        `${writer} is writing into ${placeText(output.prefix)}; wait for its end, or choose another output`,
        { reason: 'output-exists' },
      );
    }
  }
}

/** Reports whether one folder is, or lies in, the other. The staging folder of the inner one would create the outer one too early. */
export function areNested(a: string, b: string): boolean {
  return `${a}/`.startsWith(`${b}/`) || `${b}/`.startsWith(`${a}/`);
}

function pipelineBytes(spec: PipelineSpec): number {
  return JSON.stringify(spec).length + spec.stages.length * STAGE_BYTES;
}

function acceptanceOf(ports: Ports, submission: Submission, readTs: string | undefined): Acceptance {
  const { owner, requestId, digest, fingerprint } = submission;
  const token = owner === '' ? undefined : createJobToken(ports.random);
  const traceparent = ports.tracer?.active()?.traceparent;
  return { owner, requestId, digest, fingerprint, token, readTs, traceparent, ...GUARDED };
}

/** Converts an error of the admission into an error for the client. */
export function refusalOf({ log }: Ports, id: JobId, cause: unknown): SynodError {
  // The client would take `unavailable` for a fault of this master, and try the others in vain.
  if (cause instanceof S3Error && cause.kind === 'unavailable')
    return new SynodError('failed-precondition', cause.message);
  return jobError(log, id, 'read the input', cause);
}

/** Returns the result of a search, or stops the search and returns undefined after `SEARCH_US`. */
export async function briefly<T>(
  timers: Timers,
  termEnded: AbortSignal,
  search: (signal: AbortSignal) => Promise<T>,
): Promise<T | undefined> {
  const over = new AbortController();
  const { signal, unlink } = either(over.signal, termEnded);
  try {
    return await Promise.race([search(signal), pause(timers, SEARCH_US, signal).then(() => undefined)]);
  } finally {
    over.abort();
    unlink();
  }
}
