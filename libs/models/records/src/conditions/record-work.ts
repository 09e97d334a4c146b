// No process can pause within a record. So the work on a record is counted before it begins: each comparison, total or indexed field costs
// the values below its path. Invariant `bounded-record-work`: a call that would read too many values of one record is refused. The count
// depends only on the record and the paths, so the SDK, a coordinator and a storage node all agree.
// The limit holds, each by itself, for a condition, the fields of a sort, of a report and of an increment, all indexes of a collection, and all
// its checks. In a report, a value counts again for each group and each element of `each` that it is added to.
import { VALUE_BYTES_MAX } from '@synod/messages';
import { FieldError } from '../field-error';
import { type Fields, isPlain } from '../record-json';
import { isCompound } from './unclear-paths';

/** Number of paths that may always read a record, however many values it has. */
export const FREE_PATHS = 8;
/** Number of values that all paths together may read: as many as `FREE_PATHS` paths find in the longest array of digits. */
export const RECORD_WORK_MAX = (FREE_PATHS * VALUE_BYTES_MAX) / 2;
/** Number of characters or bytes that count as one more value. */
const VALUE_LENGTH = 16;
/** Number of characters of a path that count as one more path, because each object on the way needs a part of the path. */
const PATH_LENGTH = 64;
/** Number of values for which an object or a name counts. A path with dots is compared with each name (unclear-paths.ts). */
const OBJECT_VALUES = 4;
/** Upper bound for the values that one byte of a record counts for. An empty object has two bytes. */
const VALUES_PER_BYTE_MAX = OBJECT_VALUES / 2;

/** Returns the number of paths for which some paths count. */
export function weightOf(paths: readonly string[]): number {
  let weight = 0;
  for (const path of paths) weight += Math.ceil(path.length / PATH_LENGTH);
  return weight;
}

/** Limit on the work of some paths, for many records. */
export class WorkLimit {
  /** Size up to which a record needs no count; infinite if the paths are few. */
  readonly smallBytes: number;

  /** For the parameters, see `RecordWork.refusal`. */
  constructor(
    private readonly paths: readonly string[],
    private readonly readers: string,
  ) {
    const weight = weightOf(paths);
    this.smallBytes = weight > FREE_PATHS ? RECORD_WORK_MAX / (weight * VALUES_PER_BYTE_MAX) : Infinity;
  }

  /**
   * @param bytes size of the record as JSON, if it is known
   * @throws {FieldError} if the paths read too many values of the record
   */
  check(record: Fields, bytes = Infinity): void {
    const refusal = bytes > this.smallBytes ? new RecordWork(record).refusal(this.paths, this.readers) : undefined;
    if (refusal !== undefined) throw refusal;
  }
}

/** Returns the number of values for which a value counts, with all its parts. */
export function valueCountOf(value: unknown): number {
  if (typeof value === 'string' || ArrayBuffer.isView(value))
    return 1 + Math.floor((value as string | Uint8Array).length / VALUE_LENGTH);
  if (typeof value === 'bigint') return 1 + Math.floor(value.toString(16).length / VALUE_LENGTH);
  const isArray = Array.isArray(value);
  if (!isArray && !isPlain(value)) return 1;
  let count = isArray ? 1 : OBJECT_VALUES;
  for (const part of isArray ? value : Object.values(value)) count += valueCountOf(part);
  return count;
}

/** Counts the values that paths read in one record. It measures each large part of the record once. */
export class RecordWork {
  private readonly counts = new Map<unknown, number>();
  private readonly breadths = new Map<Fields, number>();

  constructor(private readonly record: Fields) {}

  /**
   * Returns the error for paths that read too many values; undefined if they do not.
   * @param paths the path of each reader, so that a path may occur several times
   * @param readers name of the readers in the error, in the plural
   */
  refusal(paths: readonly string[], readers: string): FieldError | undefined {
    let [sum, largest, field] = [0, 0, ''];
    for (const path of paths) {
      const work = this.of(path);
      sum += work;
      if (work > largest) [largest, field] = [work, path];
      if (sum > RECORD_WORK_MAX) return tooMuchWork(field, readers);
    }
    return undefined;
  }

  /** Returns an upper bound for the values that any reading of a path passes. */
  of(path: string): number {
    if (!isCompound(path)) return weightOf([path]) * this.countOf(ownValue(this.record, path));
    let value: unknown = this.record;
    let count = 0;
    for (const step of path.split('.')) {
      if (!isPlain(value)) break;
      count += this.breadthOf(value);
      value = ownValue(value, step);
    }
    return weightOf([path]) * (count + this.countOf(value));
  }

  private countOf(value: unknown): number {
    if (typeof value !== 'object' && typeof value !== 'bigint') return valueCountOf(value);
    return this.counts.getOrInsertComputed(value, valueCountOf);
  }

  /** A path may also lead into a field whose name has a dot. */
  private breadthOf(object: Fields): number {
    return this.breadths.getOrInsertComputed(object, () => {
      let count = 0;
      for (const name of Object.keys(object))
        count += OBJECT_VALUES + (name.includes('.') ? this.countOf(object[name]) : 0);
      return count;
    });
  }
}

/** @param readers name of the readers, in the plural */
export function tooMuchWork(field: string, readers: string): FieldError {
  const problem = `has too many values for so many ${readers}: together they may read ${RECORD_WORK_MAX} values of one record`;
  return new FieldError(field, `${problem}; use fewer ${readers}, or split the record`, 'value-too-large');
}

function ownValue(object: Fields, name: string): unknown {
  return Object.hasOwn(object, name) ? object[name] : undefined;
}
