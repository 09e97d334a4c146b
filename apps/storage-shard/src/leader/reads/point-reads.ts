// Reads of single keys block the event loop. These functions keep a request with many keys from doing so for long (`turns-stay-short`).
import type { NewestValue } from '@synod/messages';
import { type Clock, withSnapshot } from '@synod/runtime';
import { isCold, prefetchNewest } from '@synod/table-engine';
import type { ShardRows } from '../../state/rows/shard-rows';
import type { GuardedRows } from '../gate/guarded-rows';

/** Size limit for a `get` response, in bytes. The client requests any remaining keys separately. */
const GET_BYTES_MAX = 1 << 20;
/** Time after which a `get` response ends. It is long, because the remaining keys cost a round trip. */
const GET_US_MAX = 10_000;
const KEYS_PER_CLOCK_READ = 4;
/** Number of keys that are not worth a prefetch. */
const FEW_KEYS = 8;
/** Time after which a prefetch ends, so that the first keys of a batch do not wait for all others. */
const PREFETCH_US = 100_000;

export const NEVER_WRITTEN = { value: undefined, version: 0n } as const;

/** Time limit of one slice of reads. */
export class SliceTime {
  private keyCount = 0;
  private endUs: number | undefined;

  constructor(
    private readonly clock: Clock,
    private readonly limitUs: number,
  ) {}

  /** Counts a key that was read, and reports whether the slice is over. */
  endsAfterKey(): boolean {
    // The time counts from the second key, so a lone get never reads the clock.
    if (++this.keyCount % KEYS_PER_CLOCK_READ !== 2) return false;
    const nowUs = this.clock.monotonicUs();
    return nowUs >= (this.endUs ??= nowUs + this.limitUs);
  }
}

/**
 * Reads the keys from index `from` on into memory on other threads, about as many as fit into one answer. Serves no row.
 * @returns undefined unless the disk is cold; otherwise a promise of the index up to which the keys are quick to read, which never rejects
 */
export function prefetch(
  guarded: GuardedRows,
  keys: readonly Buffer[],
  clock: Clock,
  from = 0,
): Promise<number> | undefined {
  if (keys.length - from <= FEW_KEYS) return undefined;
  const rows = guarded.read({}, (state) => state.rows);
  if (!isCold(rows.store)) return undefined;
  const endUs = clock.monotonicUs() + PREFETCH_US;
  const wantsMore = (bytes: number): boolean => bytes < GET_BYTES_MAX && clock.monotonicUs() < endUs;
  return withSnapshot(rows.store, (snapshot) =>
    prefetchNewest(snapshot, rows.keys.versions, keys.slice(from), wantsMore),
  ).then(
    // If the disk has turned out to be warm, the other keys need no prefetch.
    (count) => (count > 0 && isCold(rows.store) ? from + count : keys.length),
    // The read itself meets an unreadable row again, and knows whether the row is disputed.
    () => keys.length,
  );
}

/** Reads the newest committed value of each unlocked key, in one turn, until the response is full or the slice is over. */
export function newestValues(
  rows: ShardRows,
  keys: readonly Buffer[],
  clock: Clock,
  isLocked: (key: Buffer, index: number) => boolean,
): NewestValue[] {
  const values: NewestValue[] = [];
  const time = new SliceTime(clock, GET_US_MAX);
  let bytes = 0;
  for (const key of keys) {
    const found = isLocked(key, values.length) ? 'locked' : (rows.newest(key) ?? NEVER_WRITTEN);
    values.push(found);
    if (found === 'locked') continue;
    bytes += found.value?.length ?? 0;
    if (bytes >= GET_BYTES_MAX || time.endsAfterKey()) break;
  }
  return values;
}
