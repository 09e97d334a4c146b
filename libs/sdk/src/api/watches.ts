import type { Bytes } from './options';

/** Keys of a watch. Text or bytes alone are a prefix. */
export type WatchedKeys =
  | Bytes
  | {
      /** Prefix of the keys to watch. */
      readonly prefix: Bytes;
    }
  | {
      /** Single key to watch. */
      readonly key: Bytes;
    };

/** Options of {@link KeyValues.watch}. */
export interface KeyWatchOptions {
  /**
   * `cursor` of the last batch that was handled, from any process; or the `timestamp` of a snapshot. By default, and if null or empty, the
   * watch begins in the present. Other text, and a cursor of another cluster, key or prefix, fails with `invalid-argument`. A cursor also
   * works in the middle of a snapshot or a drop.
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

/**
 * Committed write of one key. Changes with the same `version` belong to one commit. In a collection that has split, concurrent writes of
 * different records may share a commit.
 */
export type KeyChange = {
  /** Key as text. Bytes that are not UTF-8 appear as `\uFFFD`; use `keyBytes` for such keys. */
  readonly key: string;
  /** Key as bytes. */
  readonly keyBytes: Uint8Array;
  /** Commit timestamp. */
  readonly version: bigint;
} & (
  | {
      /** Write of a value. */
      readonly type: 'put';
      /** New value as text. */
      readonly value: string;
      /** New value as bytes. */
      readonly bytes: Uint8Array;
      /** Time at which the key expires; undefined for a permanent key. */
      readonly expiresAt: Date | undefined;
    }
  | {
      /** Deletion or expiry of the key. A deletion of a missing key is reported too. */
      readonly type: 'delete';
      readonly value: undefined;
      readonly bytes: undefined;
      readonly expiresAt: undefined;
    }
);

/** Whole commits in their order, or a page of the snapshot. */
export interface ChangeBatch {
  /** Changes in commit order. The drop of a collection or a namespace appears as a `delete` of each key. */
  readonly changes: readonly KeyChange[];
  /** Position after this batch, for the option `after`. The text is safe in a URL, and works for the store's retention time. */
  readonly cursor: string;
  /** Timestamp up to which all commits are reported. Unless `partial` is true, the changes so far give the state at this timestamp. */
  readonly timestamp: bigint;
  /** Whether more pages follow, of the snapshot or of the deletions of a drop. The last page comes even if it is empty. */
  readonly partial: boolean;
}

/**
 * Running watch, to be read by one `for await` loop. Leaving the loop ends the watch. So do the iterator's `return()` and `destroy()` of a
 * `Readable.from`, even while the watch waits for a change. A reader that stalls costs no messages and no memory.
 */
export interface KeyWatch extends AsyncIterable<ChangeBatch> {
  /** Promise that resolves when the watch has begun. Every write that starts afterwards is reported. */
  readonly ready: Promise<void>;
}
