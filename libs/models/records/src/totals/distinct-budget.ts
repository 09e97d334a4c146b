import { QueryError } from '../field-error';

/** Size of the different values that one call of `aggregate` may hold, in all its groups and fields. */
export const DISTINCT_BYTES_MAX = 128 << 20;
/** Size of those that one record may add. A node cannot end a step within a record, so this bounds its memory and its answer. */
export const RECORD_BYTES_MAX = 8 << 20;
/** Memory of a value beyond its bytes: the header of a string, and an entry of a set. */
const ENTRY_BYTES = 40;

/** Bounds the memory of all distinct counts of one `Totals`. */
export class DistinctBudget {
  private usedBytes = 0;
  /** Size that the present record must not exceed. */
  private recordCeiling = Infinity;

  get bytes(): number {
    return this.usedBytes;
  }

  beginRecord(): void {
    this.recordCeiling = this.usedBytes + RECORD_BYTES_MAX;
  }

  endRecord(): void {
    this.recordCeiling = Infinity;
  }

  /** Counts a new value. @throws {QueryError} beyond a limit */
  take(length: number): void {
    this.usedBytes += length + ENTRY_BYTES;
    if (this.usedBytes > this.recordCeiling) throw exceeded(RECORD_BYTES_MAX, 'one record');
    if (this.usedBytes > DISTINCT_BYTES_MAX) throw exceeded(DISTINCT_BYTES_MAX, 'one report');
  }

  /** Frees the values that were taken since the budget had this size. */
  shrinkTo(bytes: number): void {
    this.usedBytes = bytes;
  }
}

function exceeded(bytesMax: number, scope: string): QueryError {
  return new QueryError(
    `the distinct values of ${scope} exceed their limit of ${bytesMax >> 20} MiB; count them with a pipeline or SQL`,
  );
}
