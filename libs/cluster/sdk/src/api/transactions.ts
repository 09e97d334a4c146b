import type { Bytes, CallOptions } from './options';

/** Running transaction. All its reads see the store at the same moment. Its writes take effect together, or not at all. */
export interface Transaction {
  /** Returns a value as text, including the writes of this transaction; undefined if the key does not exist. */
  get(key: Bytes): Promise<string | undefined>;
  getBytes(key: Bytes): Promise<Uint8Array | undefined>;
  getJson<T = unknown>(key: Bytes): Promise<T | undefined>;
  /** Buffers a write, which takes effect when the transaction commits. */
  put(key: Bytes, value: Bytes): void;
  putJson(key: Bytes, value: unknown): void;
  /** Deletes a key when the transaction commits. */
  delete(key: Bytes): void;
}

/** Options of `Synod.transaction`. */
export interface TransactionOptions extends CallOptions {
  /** Maximum number of times that the function runs; 100 by default. */
  readonly attemptsMax?: number;
}
