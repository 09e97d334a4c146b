import { SynodError } from '@synod/runtime';
import type { Coordination as Store, CoordinationEvent } from '@synod/metadata';
import type { CoordinationChange } from '../api/coordination';
import { keyOf } from './coordination-key';

/** Maximum size of the buffer for unread changes, in bytes. When the buffer is full, the watch pauses until the consumer catches up. */
const WAITING_BYTES_MAX = 8 * 1024 * 1024;

/** Async iterable of the changes in a key range. Watches the coordination store, and pauses the watch when the consumer falls behind. */
export class Changes implements AsyncIterable<CoordinationChange> {
  private waiting: CoordinationChange[] = [];
  private waitingBytes = 0;
  private failure: Error | undefined;
  private stop: (() => void) | undefined;
  private wake: () => void = () => undefined;

  constructor(
    private readonly store: Store,
    private readonly range: { readonly key: Buffer; readonly rangeEnd?: Buffer },
    private nextRevision: bigint,
    private readonly signal: AbortSignal | undefined,
  ) {
    this.start();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<CoordinationChange> {
    const wake = (): void => this.wake();
    this.signal?.addEventListener('abort', wake);
    try {
      while (!this.isAborted) {
        const changes = this.waiting;
        this.waiting = [];
        this.waitingBytes = 0;
        yield* changes;
        if (this.waiting.length > 0) continue;
        if (this.failure !== undefined) throw this.failure;
        this.start();
        if (!this.isAborted) await new Promise<void>((resolve) => (this.wake = resolve));
      }
    } finally {
      this.signal?.removeEventListener('abort', wake);
      this.stop?.();
      this.stop = undefined;
    }
  }

  /**
   * Whether the caller has aborted the watch. A getter avoids TypeScript's type narrowing, which wrongly assumes that `signal.aborted`
   * cannot change during an `await`.
   */
  private get isAborted(): boolean {
    return this.signal?.aborted === true;
  }

  private start(): void {
    this.stop ??= this.store.watch(
      { ...this.range, startRevision: this.nextRevision },
      {
        events: (events, revision) => this.add(events, revision),
        refused: (error) => {
          this.failure = error;
          this.wake();
        },
        compacted: (revision) => {
          const message = `the changes before revision ${revision} were compacted; read the keys again, then watch again`;
          this.failure = new SynodError('failed-precondition', message);
          this.wake();
        },
      },
    );
  }

  private add(events: readonly CoordinationEvent[], revision: bigint): void {
    for (const { type, entry } of events) {
      this.waiting.push({ type, entry: keyOf(entry), revision });
      this.waitingBytes += entry.key.length + entry.value.length;
    }
    this.nextRevision = revision + 1n;
    if (this.waitingBytes > WAITING_BYTES_MAX) {
      this.stop?.();
      this.stop = undefined;
    }
    this.wake();
  }
}
