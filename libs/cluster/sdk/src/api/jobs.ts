import type { CallOptions } from './options';

/** Input and output of a job. */
export interface JobOptions extends CallOptions {
  /** Input: a folder, a glob pattern for files, or `store:PREFIX` for keys of the store. */
  readonly input: string;
  /** Output folder of the job. It must not exist yet, and is created when the job succeeds. */
  readonly output: string;
  /** Number of output files. By default, the number depends on the size of the input. */
  readonly reducers?: number;
}

/** Phase of a job. The last three phases are terminal. */
export type JobState = 'planning' | 'mapping' | 'reducing' | 'committing' | 'succeeded' | 'failed' | 'cancelled';

/** State of a job at one moment. */
export interface JobProgress {
  readonly state: JobState;
  /** Progress of the job, in percent. */
  readonly percent: number;
  /** Reason why the job failed or was cancelled; otherwise empty. */
  readonly reason: string;
  /** Counters of the program, summed over all tasks. */
  readonly counters: Readonly<Record<string, number>>;
}

/** Handle to a MapReduce job that was submitted to the cluster. */
export interface Job {
  readonly id: string;
  /**
   * Yields progress updates until the job ends. Breaking out of the iteration does not cancel the job.
   * @throws {SynodError} if the job fails or is cancelled
   */
  progress(options?: Pick<CallOptions, 'signal'>): AsyncIterable<JobProgress>;
  /**
   * Waits for the end of the job.
   * @throws {SynodError} if the job fails or is cancelled
   */
  done(options?: CallOptions): Promise<JobProgress>;
  /** Cancels the job without creating its output folder. Returns false if the job has already ended. */
  cancel(options?: CallOptions): Promise<boolean>;
}

/** Job and its state at the time of the query. */
export interface ListedJob extends Job {
  /** Name of the program. */
  readonly program: string;
  readonly output: string;
  readonly latest: JobProgress;
}

/**
 * MapReduce jobs over files or over the store.
 * @example
 * ```ts
 * await synod.kv.put('notes/1', 'to be or not to be');
 * const job = await synod.jobs.run('wordcount', { input: 'store:notes/', output: './counts' });
 * for await (const { percent } of job.progress()) console.log(`${percent} %`);
 *
 * for (const { id, program, latest } of await synod.jobs.list()) console.log(id, program, latest.state);
 * ```
 */
export interface Jobs {
  /**
   * Starts a job.
   * @param program `wordcount`, `index`, or the path of a TypeScript file whose default export has `map` and `reduce`
   */
  run(program: string, options: JobOptions): Promise<Job>;
  /** Lists the running and recently finished jobs of all clients, oldest first. */
  list(options?: CallOptions): Promise<readonly ListedJob[]>;
}
