/** Key or value as text or as bytes. Text is stored as UTF-8. */
export type Bytes = string | Uint8Array;

/** Options of every call to the cluster. */
export interface CallOptions {
  /**
   * Signal that ends the call early. The call then rejects with the reason of the signal. A write may still take effect.
   */
  readonly signal?: AbortSignal;
  /** Timeout in milliseconds. On timeout, the call fails with a `SynodError` of kind `unavailable` or `outcome-unknown`. */
  readonly timeoutMs?: number;
}
