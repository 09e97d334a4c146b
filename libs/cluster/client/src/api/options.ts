/** Key or value as text or as bytes. Text is stored as UTF-8. */
export type Bytes = string | Uint8Array;

/** Options of every call to the cluster. */
export interface CallOptions {
  /**
   * Signal that ends the call at once. The call then rejects with the reason of the signal, and sends nothing more. A write that had already
   * been sent may still take effect.
   */
  readonly signal?: AbortSignal;
  /**
   * Time limit in milliseconds, including all retries. It replaces the call's default, and may be longer. At the limit, the call fails with
   * `outcome-unknown` if a write may have taken effect, and otherwise with the kind of its last failure, usually `unavailable`.
   */
  readonly timeoutMs?: number;
}
