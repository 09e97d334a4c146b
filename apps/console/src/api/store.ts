// Keys of the store, their prefixes, and the activity on them.
import type { Shown } from './answers';

/** Node in the tree of prefixes, such as the prefix `shop/orders/` with the name `orders/`. */
export interface Level {
  prefix: string;
  name: string;
}

export interface StoreRow {
  key: Shown;
  value: Shown;
  shard: number;
  writtenMs: number;
  /** Deadline of the key, and the time until then by the cluster's clock. */
  expiry?: { atMs: number; leftMs: number } | undefined;
}

export interface ChosenRow extends StoreRow {
  version: string;
  /** Value with indentation, if it is a JSON object or array. */
  json?: string | undefined;
  /** Whole value for the editor; absent if the value is too large. */
  draft?: Draft | undefined;
}

/** Value as the editor shows it. */
export interface Draft {
  text: string;
  /** Whether `\xNN` stands for one byte. Otherwise the text is the value. */
  escaped: boolean;
}

export interface HotKey {
  key: Shown;
  node: string;
  readsPerSecond: number;
  writesPerSecond: number;
}

export interface InDoubt {
  handle: string;
  attempt: number;
  shard: number;
  ageMs: number;
}
