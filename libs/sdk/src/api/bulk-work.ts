import type { CallOptions } from './options';

/** Fields of a report to `onProgress` that look ahead. A result has none of them. */
export interface ProgressForecast {
  /** Number of records to visit in all. Absent while they are being counted, and for a query that filters with `scan`. */
  readonly total?: number;
  /** Estimate of the time that is left, by the speed so far. Absent without `total`, and in the first report of unfinished work. */
  readonly remainingMs?: number;
}

/** Progress of the build of an index or a rule. A reference passes through the records up to four times, and counts anew each time. */
export interface BuildProgress extends ProgressForecast {
  /** Name of the index or rule. */
  readonly index: string;
  /** Number of records visited so far. */
  readonly visited: number;
}

/** Progress of a change of many records. It includes earlier calls with the same `id`. */
export interface BulkProgress extends ProgressForecast {
  /** Number of records visited so far. */
  readonly visited: number;
  /** Number of records written or deleted so far. */
  readonly changed: number;
  /** Mark of a call that has done nothing, because the work of its `id` had ended before. The counts are then those of that work. */
  readonly alreadyDone?: true;
}

/**
 * Options of a change of many records. `timeoutMs` limits each batch, not the whole call.
 *
 * The call lists the records at its start, and changes them in atomic batches of up to 250. A batch commits only if its records are as it has read
 * them, and otherwise reads them again. If a schema, a rule or a unique index refuses a record, the work ends just before it, with that error.
 * Earlier batches stay, so an outage after the first change is reported as `outcome-unknown`.
 */
export interface BulkOptions extends CallOptions {
  /**
   * Name under which each batch stores the progress. A call with the same id, from any process, continues there, and does nothing once the work is
   * done. Without an id, each call begins at the first record. `undefined` is refused.
   *
   * An id belongs to one change. A call fails if its id has served another query, or has set other fields. It also fails if the connection has used
   * the id for other values, or the handle for another function. So pass the same function to repeat a call. After a call has failed, a corrected one
   * may use its id.
   *
   * Continuing always works for `migrate`, for a query by key, and for a query with a value for each field of its index. An `updateMany` over a range
   * of an index continues on the snapshot of its start, so that it changes no record twice. After a restore, or a pause beyond the retention time,
   * that snapshot is gone, and the call fails with `expired`.
   */
  readonly id?: string;
  /** Function to call after each batch. */
  readonly onProgress?: ((progress: BulkProgress) => void) | undefined;
}

/** Options of `updateMany` and `migrate`. */
export interface UpdateManyOptions extends BulkOptions {
  /**
   * Maximum number of calls of `change` that run at once; by default, and at most, those of a whole batch: 250. Lower it if `change` asks another
   * service. If `change` is slow, a batch commits the records that are ready after half a second.
   */
  readonly concurrency?: number | undefined;
  /** Whether to write nothing, and report what the call would change and refuse. */
  readonly dryRun?: boolean | undefined;
}

/** Options of a bulk change that only reports what it would do. With an `id`, it begins where that work has stopped. */
export interface DryRunOptions extends UpdateManyOptions {
  /**
   * Request to write nothing, not even the progress of an `id`. The run calls `change` as the real call does, and tests the schema, the rules and the
   * unique indexes on one snapshot.
   */
  readonly dryRun: true;
}
