import { onAbort } from '@synod/runtime';

/** Passes the messages of a stream from its work to its reader. It holds only the newest, so a slow reader makes nothing grow. */
export class Outbox<Message extends object> {
  private newest: Message | undefined;
  private wakeReader: (() => void) | undefined;
  private wakeSender: (() => void) | undefined;

  /** @param signal signal that ends the wait of `send` */
  constructor(private readonly signal: AbortSignal) {}

  /** Replaces the message that the reader has not taken yet. */
  post(message: Message): void {
    this.newest = message;
    this.wakeReader?.();
  }

  /** Posts a message, and waits until the reader wants another. */
  async send(message: Message): Promise<void> {
    if (this.signal.aborted) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const cancel = onAbort(this.signal, resolve);
    this.wakeSender = resolve;
    this.post(message);
    await promise;
    cancel();
  }

  /** Yields the messages of some work, and after the last one throws its error. */
  async *messagesOf(work: Promise<void>): AsyncGenerator<Message, void> {
    let hasEnded = false;
    const noteEnd = (): void => {
      hasEnded = true;
      this.wakeReader?.();
    };
    work.then(noteEnd, noteEnd);
    for (;;) {
      const message = this.newest;
      this.newest = undefined;
      if (message !== undefined) yield message;
      else if (hasEnded) return await work;
      else await this.nextNews();
    }
  }

  private nextNews(): Promise<void> {
    this.wakeSender?.();
    return new Promise((resolve) => {
      this.wakeReader = resolve;
    });
  }
}
