import type { IncomingMessage } from 'node:http';

/**
 * Number of unread bytes at which a download pauses. A reader that has run dry waits for as many, because each change between receiving and
 * computing costs system calls and empties the processor's caches.
 */
const HELD_BYTES_MAX = 4 * 2 ** 20;

/** Body of one ranged request. */
export class Download {
  /** Bytes that have arrived, but that nobody has read. They start at `offset`. */
  private readonly pieces: Buffer[] = [];
  private heldBytes = 0;
  private ended: boolean;
  private waiter: { readonly bytes: number; readonly wake: () => void } | undefined;

  constructor(
    private readonly response: IncomingMessage,
    public offset: number,
    readonly end: number,
  ) {
    this.ended = response.destroyed;
    const finish = (): void => {
      this.ended = true;
      this.waiter?.wake();
    };
    response.on('data', (piece: Buffer) => this.receive(piece));
    response.on('error', finish).on('close', finish);
  }

  /** Moves the next bytes into a buffer, and returns their number. Returns 0 if the connection has broken. */
  async read(into: Uint8Array): Promise<number> {
    const bytes = Math.min(into.length, this.end - this.offset, HELD_BYTES_MAX);
    if (this.heldBytes < bytes && !this.ended) {
      this.response.resume();
      await new Promise<void>(
        (wake) => (this.waiter = { bytes: Math.min(this.end - this.offset, HELD_BYTES_MAX), wake }),
      );
      this.waiter = undefined;
    }
    let filled = 0;
    for (let piece; filled < bytes && (piece = this.pieces.shift()) !== undefined;) {
      const count = piece.copy(into, filled, 0, bytes - filled);
      if (count < piece.length) this.pieces.unshift(piece.subarray(count));
      filled += count;
    }
    this.heldBytes -= filled;
    this.offset += filled;
    return filled;
  }

  close(): void {
    // The connection of a complete response can serve the next request.
    if (this.response.complete) this.response.removeAllListeners('data').resume();
    else this.response.destroy();
  }

  private receive(piece: Buffer): void {
    this.pieces.push(piece);
    this.heldBytes += piece.length;
    if (this.heldBytes >= HELD_BYTES_MAX) this.response.pause();
    if (this.waiter !== undefined && this.heldBytes >= this.waiter.bytes) this.waiter.wake();
  }
}
