import { type Call, SynodError, UNLIMITED } from '@synod/runtime';
import type { StoreClient } from './store-client';
import type { DirectClient } from './key-value/direct-client';
import type { ScanRange } from './key-value/scan-range';

export interface RangeDeletion {
  /** Number of keys to list and delete at a time. */
  readonly limit: number;
  /** Returns the call for the next list or the next deletions. */
  readonly nextCall?: () => Call;
  /** Receives the number of all deleted keys, after each page. */
  readonly onProgress?: (deleted: number) => void;
}

export function coversAllKeys({ start, end }: ScanRange): boolean {
  return start.length === 0 && end.length === 0;
}

/**
 * Deletes the keys that a range has at the start of the call, page by page.
 * @returns the number of keys
 * @throws {SynodError} `outcome-unknown` if some keys may be gone; any other kind means that all keys are left
 */
export async function deleteRange(
  store: Pick<StoreClient, 'pages' | 'direct'>,
  range: ScanRange,
  { limit, nextCall = () => UNLIMITED, onProgress }: RangeDeletion,
): Promise<number> {
  let deleted = 0;
  try {
    for await (const { rows } of store.pages(range, { limit, keysOnly: true, nextCall })) {
      await deleteKeys(store.direct, rows, nextCall());
      deleted += rows.length;
      if (rows.length > 0) onProgress?.(deleted);
    }
    return deleted;
  } catch (error) {
    throw deleted === 0 ? error : partlyDone(error);
  }
}

/** Deletes keys concurrently. Waits for all answers even after a failure, so that no deletion is sent after the call has ended. */
export async function deleteKeys(
  direct: DirectClient,
  rows: readonly { readonly key: Buffer }[],
  call: Call,
): Promise<void> {
  const ends = await Promise.allSettled(
    rows.map(({ key }) => direct.mutate({ kind: 'put', key, value: undefined }, call)),
  );
  const errors = ends.flatMap((end): unknown[] => (end.status === 'rejected' ? [end.reason] : []));
  if (errors.length === 0) return;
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
