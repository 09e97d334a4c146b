import { rangeAfter, type ScanRange } from '@synod/messages';
import { LOGICAL_BITS } from '@synod/metadata';
import type { DirectClient } from '@synod/routing';
import { type Call, SynodError, UNLIMITED } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import type { StoreClient } from './store-client';

export interface RangeDeletion {
  /** Number of keys to list and delete at a time. */
  readonly limit: number;
  /** Ranges whose keys stay; see `KeyPrefix.hidden`. */
  readonly hidden?: readonly ScanRange[];
  /** Returns the call for the next list or the next deletions. */
  readonly nextCall?: () => Call;
  /** Receives the number of all deleted keys, after each page. */
  readonly onProgress?: (deleted: number) => void;
}

export function coversAllKeys({ start, end }: ScanRange): boolean {
  return start.length === 0 && end.length === 0;
}

/**
 * Deletes the keys that a range has at the start of the call, page by page. A snapshot that is older than the retention time would hold
 * up the garbage collection of the whole store, and so the space that the deletion is to free. The deletion then goes on in a new
 * snapshot, and leaves the keys that were written since its start.
 * @returns the number of keys
 * @throws {SynodError} `outcome-unknown` if some keys may be gone; any other kind means that all keys are left
 */
export async function deleteRange(
  store: Pick<StoreClient, 'pages' | 'direct' | 'routing'>,
  range: ScanRange,
  { limit, hidden, nextCall = () => UNLIMITED, onProgress }: RangeDeletion,
): Promise<number> {
  let deleted = 0;
  let startTs: Timestamp | undefined;
  /** Deletes from one snapshot, and returns the part of the range that is left. */
  const deleteSome = async (rest: ScanRange): Promise<ScanRange | undefined> => {
    for await (const { rows, more, readTs } of store.pages(rest, { limit, keysOnly: true, hidden, nextCall })) {
      const throughTs = (startTs ??= readTs);
      const old = rows.filter(({ version }) => version <= throughTs);
      const nowTs = await deleteKeys(store.direct, old, nextCall());
      deleted += old.length;
      if (old.length > 0) onProgress?.(deleted);
      const last = rows.at(-1);
      const ageMs = Number((nowTs - readTs) >> LOGICAL_BITS);
      if (more && last !== undefined && ageMs >= store.routing.store.settings.retentionMs)
        return rangeAfter(rest, last.key, { reverse: false });
    }
    return undefined;
  };
  try {
    for (let rest: ScanRange | undefined = range; rest !== undefined;) rest = await deleteSome(rest);
    return deleted;
  } catch (error) {
    throw deleted === 0 ? error : partlyDone(error);
  }
}

/**
 * Deletes keys concurrently. Waits for all answers even after a failure, so that no deletion is sent after the call has ended.
 * @returns the timestamp of the first key's deletion; 0 without keys
 */
export async function deleteKeys(
  direct: DirectClient,
  rows: readonly { readonly key: Buffer }[],
  call: Call,
): Promise<Timestamp> {
  const ends = await Promise.allSettled(
    rows.map(({ key }) => direct.mutate({ kind: 'put', key, value: undefined }, call)),
  );
  const errors = ends.flatMap((end): unknown[] => (end.status === 'rejected' ? [end.reason] : []));
  if (errors.length === 0) return ends[0]?.status === 'fulfilled' ? ends[0].value.ts : 0n;
  const error = errors.find(isUnknown) ?? errors[0];
  throw errors.length < rows.length ? partlyDone(error) : error;
}

function isUnknown(error: unknown): boolean {
  return error instanceof SynodError && error.kind === 'outcome-unknown';
}

/** Converts a definite no into `outcome-unknown`, because earlier deletions have taken effect. */
function partlyDone(error: unknown): unknown {
  if (!(error instanceof SynodError) || isUnknown(error)) return error;
  return new SynodError('outcome-unknown', `only a part of the range is deleted: ${error.message}`, { cause: error });
}
