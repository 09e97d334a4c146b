import type { Bytes } from './options';

/** Keys of a watch. Text or bytes alone are a prefix. */
export type WatchedKeys = Bytes | { readonly prefix: Bytes } | { readonly key: Bytes };

/** Options of `KeyValues.watch`. */
export interface KeyWatchOptions {
  /**
   * `cursor` of the last batch that was handled, from any process; or the `timestamp` of a snapshot. By default, and if null or empty, the
   * watch begins in the present. Other text, and a cursor of another cluster, key or prefix, fails with `invalid-argument`.
   */
  readonly after?: string | bigint | null | undefined;
  /** Whether to report the present keys first, as puts in byte order. The changes follow without a gap. Ignored with `after`. */
  readonly snapshot?: boolean | undefined;
  /** Whether to report empty values. */
  readonly keysOnly?: boolean | undefined;
  /**
   * Whether to yield batches without changes too: at the start, and at least once a minute. Their cursors keep a saved position of quiet
   * keys within the retention time.
   */
  readonly progress?: boolean | undefined;
  /** Signal that ends the loop, without an error. */
  readonly signal?: AbortSignal | undefined;
  /** Longest wait for an unreachable cluster, in milliseconds. By default, a watch has 30 s to begin, and then outlasts every outage. */
  readonly timeoutMs?: number | undefined;
}

/** Committed write of one key. Changes with the same `version` belong to one commit. */
export type KeyChange = {
  /** Key as text. Bytes that are not UTF-8 appear as `\uFFFD`; use `keyBytes` for such keys. */
  readonly key: string;
  readonly keyBytes: Uint8Array;
  /** Commit timestamp. */
  readonly version: bigint;
} & (
  | { readonly type: 'put'; readonly value: string; readonly bytes: Uint8Array; readonly expiresAt: Date | undefined }
  /** The key was deleted or has expired. A deletion of a missing key is reported too. */
  | { readonly type: 'delete'; readonly value: undefined; readonly bytes: undefined; readonly expiresAt: undefined }
);

/** Whole commits in their order, or a page of the snapshot. */
export interface ChangeBatch {
  readonly changes: readonly KeyChange[];
  /** Position behind this batch, for the option `after`. The text is safe in a URL, and works for the store's retention time. */
  readonly cursor: string;
  /** Timestamp up to which all commits are reported. Unless `partial` is true, the changes so far give the state at this timestamp. */
  readonly timestamp: bigint;
  /** Whether more pages follow, of the snapshot or of the deletions of a drop. The last page comes even if it is empty. */
  readonly partial: boolean;
}

/** Running watch, to be read by one `for await` loop. Leaving the loop ends the watch. */
export interface KeyWatch extends AsyncIterable<ChangeBatch> {
  /** Promise that resolves when the watch has begun. Every write that starts afterwards is reported. */
  readonly ready: Promise<void>;
}
