import type { RecordCondition } from './conditions';
import type { CallOptions } from './options';

/**
 * Records of a collection as the input of a job. If the program has a condition too, a record must match both.
 * @example
 * ```ts
 * const sales = await synod.collection('sales', { key: ['id'] });
 * await sales.put({ id: 1, customer: 'ada', cents: 500, status: 'paid' });
 * await synod.collection('totals', { key: ['customer'] });
 * const job = await synod.jobs.run('totals.ts', {
 *   input: { collection: 'sales', where: { status: 'paid' } },
 *   output: { collection: 'totals', fields: ['customer', 'cents'] },
 * });
 * await job.done();
 * ```
 */
export interface JobQuery<T = Record<string, unknown>> {
  /** Name of the collection. */
  readonly collection: string;
  /** Condition as in {@link Collection.find}. In a schedule, it keeps the values with which it was declared, apart from `{time}`. */
  readonly where?: RecordCondition<T>;
  /** Fields that `where` may name, or compare with any type, although the collection's shape excludes that. */
  readonly unchecked?: readonly string[];
}

/** Declared collection that takes a job's results. Each result is a record, which must fit its shape and keep its rules. */
export interface JobCollection {
  /** Name of the collection. */
  readonly collection: string;
  /** Fields in which a named reducer, such as `sum`, stores the key and its result. */
  readonly fields?: readonly [key: string, result: string];
  /** True to write records that do not fit the collection's shape, or without its `derive`. Its checks and references still hold. */
  readonly raw?: boolean;
}

/** Input and output of a job. An option that is set overrides the program's default. */
export interface JobOptions extends CallOptions {
  /** Input: a folder, a glob pattern for files, a list of those, `store:PREFIX` or `collection:NAME`. Files may be `s3://BUCKET/KEY`. */
  readonly input?: string | readonly string[] | JobQuery;
  /** Places of a job's named inputs, each in the form of `input`. */
  readonly inputs?: Readonly<Record<string, NonNullable<JobOptions['input']>>>;
  /** Values of the parameters that the job declares. A string is read as the parameter's type. A retry keeps the values. */
  readonly params?: Readonly<Record<string, string | number | bigint | boolean | object | undefined>>;
  /** Paths of the side files that the job declares. The files are read now, and a retry keeps their contents. */
  readonly sideFiles?: Readonly<Record<string, string>>;
  /**
   * Output: `store:PREFIX`, `collection:NAME`, or a folder, local or `s3://BUCKET/FOLDER`. The folder must not exist yet, and appears when
   * the job succeeds. A prefix or a collection must be empty, unless it is also an input, or `merge` is set. See also `replace`.
   */
  readonly output?: string | JobCollection;
  /**
   * True to write into a prefix that has keys, or a collection that has records. A result then replaces what has its key, and the rest
   * stays. Two results with one key still fail the job. In a pipeline, the option applies to all outputs in the store.
   */
  readonly merge?: boolean;
  /**
   * True to replace an earlier output. A folder changes in one step. A prefix or a collection gets the new results, and then loses all
   * else. The output may not overlap an input. In a pipeline, the option applies to all outputs.
   */
  readonly replace?: boolean;
  /**
   * Number of reduce tasks and output files. By default, the number depends on the size of the data. In a pipeline, this option and `splitBytes`
   * apply to each stage that does not need a value of its own.
   */
  readonly reducers?: number;
  /** Size of the input of one map task, in bytes. By default, the size depends on the input and the cluster. */
  readonly splitBytes?: number;
  /** JavaScript regular expression that the built-in `grep` program searches for, with the flag `u`. */
  readonly pattern?: string;
  /** Rule by which `wordcount` and `index` split text into words; `unicode` by default. */
  readonly words?: 'unicode' | 'whitespace';
  /**
   * Time of a pipeline; now by default. Set an earlier time for a backfill. `{time}` stands for this time, also in a job:
   *
   * - in an input, an output or a side file, of the options or the job's own, as `20270101T030000Z`;
   * - in `params` and in the `where` of an option, as `2027-01-01T03:00:00.000Z`. There, `lt('{time}')` also matches Dates.
   *
   * To use the time in a job's code, pass a parameter with the value `{time}`. A job without any `{time}` refuses this option.
   */
  readonly time?: Date;
  /**
   * Id against duplicates, of at most 128 characters. While the masters remember the job, a repeated call returns it. A call with other code
   * or other options fails with the reason `request-id-reused`, and has the job's id in `details.hint`.
   * What the code computes does not count, so a job with a condition on `Date.now()` can be repeated.
   */
  readonly requestId?: string;
}

/** Phase of a job. `succeeded`, `failed` and `cancelled` are final. */
export type JobState = 'planning' | 'mapping' | 'reducing' | 'committing' | 'succeeded' | 'failed' | 'cancelled';

/** State of a job at one moment. */
export interface JobProgress {
  /** Phase of the job. */
  readonly state: JobState;
  /** Progress of the job, in percent. */
  readonly percent: number;
  /** Reason why the job failed or was cancelled; otherwise empty. */
  readonly reason: string;
  /** Counters of the program, summed over all tasks. */
  readonly counters: Readonly<Record<string, number>>;
  /** Estimate of the time left, if an estimate is possible. */
  readonly remainingMs: number | undefined;
  /** Number of input files. While the job is planning, the number of files that the search has listed so far. */
  readonly files?: number;
  /** Number of records and keys that the job has skipped. */
  readonly skipped: number;
  /** Record or key that made the job fail, if known. */
  readonly badRecord: BadRecord | undefined;
  /** Cause of the latest machine fault, such as a full disk; empty if there was none. Such a fault usually only delays the job. */
  readonly lastFault: string;
  /** Stages of a pipeline, each after those that it reads. Absent in any other job. A pipeline is `mapping` while its stages run. */
  readonly stages?: readonly StageProgress[];
  /** Id of the pipeline, if the job is one of its stages. Cancelling such a job cancels the pipeline. */
  readonly parent?: string;
}

/** State of one stage of a pipeline. */
export interface StageProgress {
  /** Name that is unique in the pipeline, such as `2-join`. */
  readonly name: string;
  /** State of the stage's job, or `waiting` if the stage has not started. */
  readonly state: JobState | 'waiting';
  /** Id of the stage's job, for `jobs.get`; empty if the stage has not started. */
  readonly jobId: string;
  /** Names of the stages whose rows this stage reads. */
  readonly after: readonly string[];
  /** Other inputs: paths, `store:PREFIX` or `collection:NAME`. */
  readonly inputs: readonly string[];
  /** Place of the rows; empty if they go to later stages. */
  readonly output: string;
  /** Progress of the stage, in percent. */
  readonly percent: number;
  /** Number of rows that the stage has written so far. */
  readonly rows: number;
  /** Time for which the stage has run, in milliseconds. */
  readonly elapsedMs: number;
  /** True if a retry has kept the stage's output from an earlier run. */
  readonly kept?: boolean;
}

/** Record or key on which the code of a job failed. */
export interface BadRecord {
  /** One-line description of the failure, with all details. */
  readonly message: string;
  /** File or store key that contains the bad input record. Empty if the failure occurred in `reduce` or `combine`. */
  readonly document: string;
  /** Byte offset of the record in its file or store value. */
  readonly offset: number;
  /** First few characters of the record or key that caused the failure. */
  readonly preview: string;
  /** Position in the job's source code, as `file:line:column`. Empty if unknown. */
  readonly source: string;
}

/** Console output of one attempt of a task. */
export interface JobLog {
  /** Id of the attempt. */
  readonly attempt: string;
  /** Worker that ran the attempt. */
  readonly nodeId: string;
  /** Last 64 KiB of the output. */
  readonly text: string;
  /** Number of bytes that the worker dropped because of the log limit. */
  readonly droppedBytes: number;
}

/** One file of a job's output folder. */
export interface ResultFile {
  /** Name of the file, such as `part-00000.csv`. */
  readonly name: string;
  /** Size of the file, in bytes. */
  readonly size: number;
  /**
   * Yields the bytes as they are stored.
   * @example
   * ```ts
   * await synod.kv.put('notes/1', 'go go');
   * const job = await synod.jobs.run('wordcount', { input: 'store:notes/', output: './counts' });
   * await job.done();
   * for (const file of await job.results()) for await (const bytes of file.stream()) console.log(Buffer.from(bytes).toString());
   * ```
   */
  stream(): AsyncIterable<Uint8Array>;
}

/** Handle to a MapReduce job that was submitted to the cluster. */
export interface Job {
  /** Id of the job, for {@link Jobs.get} and the commands of `synod mr`. */
  readonly id: string;
  /**
   * Yields progress updates until the job ends. Breaking out of the iteration does not cancel the job.
   * @throws {SynodError} if the job fails or is cancelled
   * @example
   * ```ts
   * await synod.kv.put('notes/1', 'to be or not to be');
   * const job = await synod.jobs.run('wordcount', { input: 'store:notes/', output: 'store:counts/' });
   * for await (const { state, percent } of job.progress()) console.log(state, percent);
   * ```
   */
  progress(options?: Pick<CallOptions, 'signal'>): AsyncIterable<JobProgress>;
  /**
   * Waits until the job ends. A timeout or an abort signal stops only the wait, not the job.
   * @throws {SynodError} if the job fails or is cancelled; `unavailable` with the reason `time-limit` if it is still running at the timeout;
   * `outcome-unknown` if the job may still be running
   * @example
   * ```ts
   * await synod.kv.put('notes/1', 'to be or not to be');
   * const job = await synod.jobs.run('wordcount', { input: 'store:notes/', output: 'store:counts/' });
   * console.log((await job.done()).state); // succeeded
   * ```
   */
  done(options?: CallOptions): Promise<JobProgress>;
  /**
   * Cancels the job. The output folder is not created, but results that were already written to the store remain. Returns false if it is
   * too late to cancel.
   * @example
   * ```ts
   * await synod.kv.put('notes/1', 'to be or not to be');
   * const job = await synod.jobs.run('wordcount', { input: 'store:notes/', output: './counts' });
   * if (!(await job.cancel())) console.log('too late');
   * ```
   */
  cancel(options?: CallOptions): Promise<boolean>;
  /**
   * Restarts a failed or cancelled job. The new job has the same code, parameters, condition and side files, and reads the whole input as
   * it is now. If the job has left results in a new prefix or collection, set `replace` or `merge`: the master cannot tell them from an
   * application's rows.
   *
   * A pipeline runs only the stages that it still needs:
   *
   * - It keeps a finished output, also with `replace`. That output shows the store as its own run saw it.
   * - It writes an output that was not begun, or was removed or emptied since. In a secure cluster, an emptied prefix or collection needs a
   *   new run with `replace` instead.
   * - It replaces a finished folder whose input files have changed, if the folder's manifest names the failed run. Another job's folder needs
   *   `replace`, as does a local folder of text.
   * - It needs `merge` or `replace` for a prefix or a collection that was written in part, or whose input files have changed. If two stages
   *   write there, empty it first.
   * - It never repeats a finished rewrite. If a missing output reads what a kept one has changed, the retry is refused.
   * @example
   * ```ts
   * await synod.kv.put('notes/1', 'to be or not to be');
   * let job = await synod.jobs.run('wordcount', { input: 'store:notes/', output: 'store:counts/' });
   * if (await job.cancel()) job = await job.retry({ replace: true });
   * await job.done();
   * ```
   */
  retry(options?: CallOptions & Pick<JobOptions, 'merge' | 'replace'>): Promise<Job>;
  /**
   * Yields the console output that the job has written so far. The logs of a lost worker are missing.
   * @example
   * ```ts
   * await synod.kv.put('orders/1', '{"customer":"ada","cents":500}');
   * const job = await synod.jobs.run('totals.ts', { input: 'store:orders/', output: 'store:totals/' });
   * await job.done();
   * for await (const { nodeId, text } of job.logs()) console.log(nodeId, text);
   * ```
   */
  logs(options?: Pick<CallOptions, 'signal'>): AsyncIterable<JobLog>;
  /**
   * Returns the files of a job that has succeeded, in order. This process reads them itself, from the output folder or with its own keys
   * for S3. If a pipeline has several outputs, `stage` names the stage that has written the wanted one.
   * @throws {SynodError} `failed-precondition` if the job has not succeeded, or has written to the store
   * @example
   * ```ts
   * await synod.kv.put('notes/1', 'to be or not to be');
   * const job = await synod.jobs.run('wordcount', { input: 'store:notes/', output: './counts', reducers: 1 });
   * await job.done();
   * console.log((await job.results())[0]?.name); // part-00000
   * ```
   */
  results(options?: CallOptions & { readonly stage?: string }): Promise<readonly ResultFile[]>;
  /**
   * Returns the records and keys that the job has skipped under `onError: 'skip'`. For a job that rewrites its input, also returns the keys
   * that it has left alone, each as `document`.
   * @example
   * ```ts
   * await synod.kv.put('orders/1', '{"customer":"ada","cents":500}');
   * const job = await synod.jobs.run('totals.ts', { input: 'store:orders/', output: 'store:totals/' });
   * await job.done();
   * for (const { document, message } of await job.skipped()) console.log(document, message);
   * ```
   */
  skipped(options?: CallOptions): Promise<readonly BadRecord[]>;
}

/** Entry in a list of jobs: a job, with its state at the time of listing. */
export interface ListedJob extends Job {
  /** Name of the program. */
  readonly program: string;
  /** Output folder, `store:PREFIX` or `collection:NAME`. A pipeline lists all its outputs, with commas between them. */
  readonly output: string;
  /** State of the job when it was listed. */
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
   * Starts a job or a pipeline. A pipeline takes only `params`, `time`, `merge`, `replace`, `reducers`, `splitBytes` and `requestId`.
   *
   * The call waits up to one second while the input files are listed. For an input in the store, it waits up to two seconds, or half of
   * `timeoutMs`. If a wrong input is found only later, the job fails instead of the call.
   *
   * A secure cluster checks an output in the store only after it has accepted the job. So if that output holds data, the refused job is listed
   * as failed, and the next try needs another `requestId`.
   * @param program `wordcount`, `index`, `grep`, `sort`, or the path of a TypeScript file whose default export is a job or a pipeline
   * @throws {SynodError} `not-found` for a missing input; `already-exists` if the output holds data or another job writes it; `overloaded` if
   * 2,000 jobs run or wait
   * @example
   * ```ts
   * await synod.kv.put('orders/1', '{"customer":"ada","cents":500}');
   * const job = await synod.jobs.run('totals.ts', { input: 'store:orders/', output: 'store:totals/' });
   * await job.done();
   * console.log(await synod.kv.get('totals/ada')); // 500
   * ```
   */
  run(program: string, options?: JobOptions): Promise<Job>;
  /**
   * Returns a running or recently finished job.
   * @throws {SynodError} `not-found` if there is no such job
   * @example
   * ```ts
   * await synod.kv.put('notes/1', 'to be or not to be');
   * const { id } = await synod.jobs.run('wordcount', { input: 'store:notes/', output: 'store:counts/' });
   * const job = await synod.jobs.get(id);
   * console.log(job.program); // wordcount
   * await job.done();
   * ```
   */
  get(id: string, options?: CallOptions): Promise<ListedJob>;
  /**
   * Lists the running and recently finished jobs of all clients, oldest first. A pipeline is one entry.
   * The cluster remembers the last 1,000 finished jobs, or fewer if their records exceed 8 MiB. Their outputs stay until you delete them.
   * @example
   * ```ts
   * for (const { id, program, latest } of await synod.jobs.list()) console.log(id, program, latest.state);
   * ```
   */
  list(options?: CallOptions): Promise<readonly ListedJob[]>;
}
