const [QUOTE, BACKSLASH, OPEN_BRACE, CLOSE_BRACE, OPEN_BRACKET, CLOSE_BRACKET] = Buffer.from('"\\{}[]');

/** Splits a stream of bytes into JSON values. White space between the values is optional. */
export class JsonSplitter {
  private readonly chunks: Buffer[] = [];
  private bytes = 0;
  private depth = 0;
  private inText = false;
  private escaped = false;

  /** Number of bytes buffered for an incomplete JSON value. */
  get pendingBytes(): number {
    return this.bytes;
  }

  /**
   * Parses the next chunk of a JSON stream.
   * @param take called with each complete top-level object or array
   */
  push(chunk: Buffer, take: (json: string) => void): void {
    let start = 0;
    for (let at = 0; at < chunk.length; at++) {
      const byte = chunk[at];
      if (this.inText) {
        if (this.escaped) this.escaped = false;
        else if (byte === BACKSLASH) this.escaped = true;
        else if (byte === QUOTE) this.inText = false;
      } else if (byte === QUOTE) this.inText = true;
      else if (byte === OPEN_BRACE || byte === OPEN_BRACKET) this.depth++;
      else if ((byte === CLOSE_BRACE || byte === CLOSE_BRACKET) && --this.depth <= 0) {
        this.keep(chunk.subarray(start, at + 1));
        start = at + 1;
        this.depth = 0;
        take(this.rest());
      }
    }
    this.keep(chunk.subarray(start));
  }

  /**
   * Removes and returns the leftover text after the last complete JSON object or array. The leftover may be a truncated value, for example.
   */
  rest(): string {
    const text = Buffer.concat(this.chunks.splice(0)).toString();
    this.bytes = 0;
    return text.trim();
  }

  private keep(bytes: Buffer): void {
    if (bytes.length === 0) return;
    this.chunks.push(bytes);
    this.bytes += bytes.length;
  }
}
