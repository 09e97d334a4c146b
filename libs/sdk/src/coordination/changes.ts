import type { KeyPrefix } from '@synod/messages';
import type { CoordinationEntry, CoordinationEvent, EtcdCoordination } from '@synod/metadata';
import { type Cancel, onAbort, SynodError } from '@synod/runtime';
import type { CoordinationChange, CoordinationKey } from '../api/coordination';
import { ENTRY_BYTES, follow, type Position, type Range } from './ranges';

/** Maximum size of the unread changes, in bytes. Above this size, the watch pauses until the reader has caught up. */
const UNREAD_BYTES_MAX = 8 * 1024 * 1024;

/** Converts an entry of the coordination store to the form that the SDK returns. */
export function keyOf(
  prefix: KeyPrefix,
  { key, value, createRevision, modRevision, lease }: CoordinationEntry,
): CoordinationKey {
  // A copy, because the value is a view of a message that also holds the answers to other calls.
  const bytes = Buffer.from(value);
  return {
    key: prefix.remove(key).toString(),
    value: value.toString(),
    bytes,
    createRevision,
    modRevision,
    lease: lease === 0n ? undefined : lease,
  };
}

/**
 * Changes of a key range. Invariant `no-change-is-lost`: a change leaves `unread` only when an iterator returns it. A loop that is entered
 * again therefore goes on where the last one was left.
 */
export class Changes implements AsyncIterable<CoordinationChange> {
  private readonly unread = new Set<CoordinationChange>();
  /** Size of the changes that have arrived since `unread` was last empty. */
  private unreadBytes = 0;
  private failure: Error | undefined;
  /** Function that stops the watch; undefined while the watch is paused. */
  private stop: Cancel | undefined;
  private readonly sleepers: (() => void)[] = [];

  /** @param signals signals that each end the iteration */
  constructor(
    private readonly etcd: EtcdCoordination,
    private readonly prefix: KeyPrefix,
    private readonly range: Range,
    private known: Position,
    private nextRevision: bigint,
    private readonly signals: readonly (AbortSignal | undefined)[],
  ) {
    if (!this.isAborted) this.resume();
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<CoordinationChange> {
    let left = false;
    const iterator: AsyncIterableIterator<CoordinationChange> = {
      next: async () => {
        while (!left && !this.isAborted) {
          const [value] = this.unread;
          if (value !== undefined && this.unread.delete(value)) return { done: false, value };
          if (this.failure !== undefined) throw this.failure;
          this.unreadBytes = 0;
          this.resume();
          await new Promise<void>((resolve) => this.sleepers.push(resolve));
        }
        return { done: true, value: undefined };
      },
      return: () => {
        left = true;
        this.pause();
        return Promise.resolve({ done: true, value: undefined });
      },
      [Symbol.asyncIterator]: () => iterator,
    };
    return iterator;
  }

  private get isAborted(): boolean {
    return this.signals.some((signal) => signal?.aborted === true);
  }

  private resume(): void {
    if (this.stop !== undefined) return;
    const fail = (error: SynodError): void => {
      this.failure = error;
      this.pause();
    };
    const stops = [
      follow(this.etcd, { ...this.range, startRevision: this.nextRevision }, this.known, {
        events: (events, revision) => this.add(events, revision),
        refused: fail,
        compacted: (revision) => {
          const message = `the changes before revision ${revision} were compacted; read the keys again, then watch again`;
          fail(new SynodError('failed-precondition', message));
        },
      }),
      ...this.signals.map((signal) => onAbort(signal, () => this.pause())),
    ];
    this.stop = () => stops.forEach((stop) => stop());
  }

  private pause(): void {
    this.stop?.();
    this.stop = undefined;
    this.wake();
  }

  private add(events: readonly CoordinationEvent[], revision: bigint): void {
    for (const { type, entry } of events) {
      if (this.prefix.hides(entry.key)) continue;
      this.unread.add({ type, entry: keyOf(this.prefix, entry), revision });
      this.unreadBytes += entry.key.length + entry.value.length + ENTRY_BYTES;
    }
    this.nextRevision = revision + 1n;
    if (revision > this.known.revision) this.known = { clusterId: this.known.clusterId, revision };
    if (this.unreadBytes > UNREAD_BYTES_MAX) this.pause();
    else this.wake();
  }

  private wake(): void {
    for (const wake of this.sleepers.splice(0)) wake();
  }
}
