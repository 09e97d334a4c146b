import { integerFromWire, type storeV1, TTL_MS_MAX } from '@synod/messages';
import { type Call, SynodError } from '@synod/runtime';
import type { CallOptions, Client, RemoteQueues, StoredCollection, StoreTransaction } from '@synod/sdk';

/** Size that gRPC clients accept by default. A larger answer would reach its caller as RESOURCE_EXHAUSTED, although it has taken effect. */
export const ANSWER_BYTES_MAX = 4 << 20;
/** Size at which a page ends. With one more entry, it stays below `ANSWER_BYTES_MAX`. */
export const PAGE_BYTES_MAX = 2 << 20;
const PAGE_ENTRIES = { default: 100, max: 10_000 };

/** Work that answers a request. A plan exists only after the request and the caller's rights are checked. */
export type Plan<Response> = (call: StoreCall) => Promise<Response>;

/** One admitted call. */
export interface StoreCall {
  /** Client of the call's namespace. It has all rights. */
  readonly synod: Client;
  readonly queues: RemoteQueues;
  /** Returns the signal and the remaining time, for the next step. */
  readonly limits: () => Required<CallOptions>;
  /** Signal and deadline of the whole call, for the parts below the public client. */
  readonly whole: Call;
  /** Reserves the size of all that the call has collected in the port's budget. @throws {SynodError} `overloaded` */
  readonly reserve: (bytes: number) => void;
  /** Makes this call the only one with large totals, until it ends. @throws {SynodError} `overloaded` if another call has some */
  readonly claimLargeTotals: () => void;
  /** Runs a transaction whose reads count in the port's budget. Without room, it fails as `overloaded` before it commits. */
  readonly transaction: <T>(work: (tx: StoreTransaction) => Promise<T>) => Promise<T>;
  /** Opens a collection, once for each call and value of `raw`. */
  collection(name: string, options?: { readonly raw: boolean }): Promise<StoredCollection>;
}

/** Work that answers a request with a stream. */
export type StreamPlan<Message> = (call: StreamCall<Message>) => Promise<void>;

/** One admitted stream. The time of `limits` is only for its start. */
export interface StreamCall<Message> extends StoreCall {
  /** Time limit of each later step, and the signal. That also aborts when the coordinator drains. */
  readonly stepLimits: { readonly signal: AbortSignal; readonly timeoutMs: number };
  readonly outbox: { post(message: Message): void; send(message: Message): Promise<void> };
  /** Sets the size of what the stream keeps between its messages. @throws {SynodError} `overloaded` */
  readonly keep: (bytes: number) => void;
  /** Counts the stream among the bulk changes, until it ends. @throws {SynodError} `overloaded` */
  readonly claimBulkChange: () => void;
  /** Runs a read of a live query in the budget of all such reads. After `overloaded`, the query tries again. */
  readonly liveRead: <T>(read: (admit: (bytes?: number) => void) => Promise<T>) => Promise<T>;
}

/** Checked condition or operation of a transaction. */
export interface Step<Result = storeV1.Result> {
  readonly writes: boolean;
  /** Reads what `run` will read, so that the reads of many steps travel together. Returns the size of what it has read. */
  prefetch?(tx: StoreTransaction, call: StoreCall): Promise<number>;
  run(tx: StoreTransaction, call: StoreCall): Result | Promise<Result>;
}

export function pageLimitOf(limit: number): number {
  if (limit <= PAGE_ENTRIES.max) return limit || PAGE_ENTRIES.default;
  throw invalid(`limit is ${limit}: at most ${PAGE_ENTRIES.max}`);
}

export function ttlOf(field: string | undefined): number | undefined {
  return field === undefined ? undefined : integerFromWire(field, 'ttl_ms', 1, TTL_MS_MAX);
}

export function expiryToWire(expiresAt: Date | undefined): { expiresAtMs?: number } {
  return expiresAt === undefined ? {} : { expiresAtMs: expiresAt.getTime() };
}

export function required<T>(field: T | null, name: string): T {
  if (field === null) throw invalid(`${name} is missing`);
  return field;
}

export function invalid(message: string): SynodError {
  return new SynodError('invalid-argument', message);
}
