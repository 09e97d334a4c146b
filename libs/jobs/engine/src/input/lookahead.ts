/** Stream of bytes whose start can be looked at before it is read. */
export class Lookahead implements AsyncIterable<Buffer> {
  private readonly pieces: AsyncIterator<Buffer>;
  private held: Buffer = Buffer.alloc(0);
  private ended = false;

  constructor(stream: AsyncIterable<Buffer>) {
    this.pieces = stream[Symbol.asyncIterator]();
  }

  /** Returns the first `size` bytes. The result is shorter only if the stream is. */
  async peek(size: number): Promise<Buffer> {
    const pieces = this.held.length === 0 ? [] : [this.held];
    for (let count = this.held.length; count < size && !this.ended;) {
      const next = await this.pieces.next();
      if (next.done === true) this.ended = true;
      else count += pieces[pieces.push(next.value) - 1]!.length;
    }
    this.held = pieces.length === 1 ? pieces[0]! : Buffer.concat(pieces);
    return this.held.subarray(0, size);
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Buffer> {
    try {
      yield this.held;
      for (let next; (next = await this.pieces.next()).done !== true;) yield next.value;
    } finally {
      await this.close();
    }
  }

  async close(): Promise<void> {
    await this.pieces.return?.();
  }
}
