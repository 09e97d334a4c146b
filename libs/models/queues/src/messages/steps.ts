import type { Write } from '@synod/messages';
import type { Timestamp } from '@synod/two-phase-commit';

/** Key or value. A string is stored as UTF-8. */
type Bytes = Buffer | string;

/** State of one key. */
export interface Stored {
  readonly key: Buffer;
  /** Undefined if the key does not exist. */
  readonly value: Buffer | undefined;
  /** Undefined if only the value is known. */
  readonly version?: Timestamp | undefined;
}

export type Step =
  | { readonly kind: 'write'; readonly write: Write }
  | { readonly kind: 'read'; readonly keys: readonly Buffer[] }
  | { readonly kind: 'read-first'; readonly start: string; readonly end: string }
  | { readonly kind: 'read-time' };

/** Run of a transition. It does no I/O: it yields each step, and the executor passes the answer back. Reads see earlier writes. */
export type Steps<Result = void> = Generator<Step, Result, unknown>;

export function put(key: Bytes, value: Bytes, ttlMs?: number): Step {
  return { kind: 'write', write: { key: bufferOf(key), value: bufferOf(value), ttlMs } };
}

export function erase(key: Bytes): Step {
  return { kind: 'write', write: { key: bufferOf(key), value: undefined } };
}

/** Reads keys in one round trip. */
export function* read(...keys: Bytes[]): Steps<(Stored | undefined)[]> {
  return (yield { kind: 'read', keys: keys.map(bufferOf) }) as (Stored | undefined)[];
}

export function* readText(key: string): Steps<string | undefined> {
  return (yield* read(key))[0]?.value?.toString();
}

export function* readFirst(start: string, end: string): Steps<Stored | undefined> {
  return (yield { kind: 'read-first', start, end }) as Stored | undefined;
}

/** Reads the cluster's time, in milliseconds since 1970. */
export function* readTime(): Steps<number> {
  return (yield { kind: 'read-time' }) as number;
}

function bufferOf(bytes: Bytes): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes);
}
