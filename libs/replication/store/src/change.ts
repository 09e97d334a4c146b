/** Largest size, in bytes, for which a plain loop copies faster than `Buffer.copy`. */
const LOOP_BYTES_MAX = 48;

/** Put or removal of a key. The key and the value are stored next to each other in a shared buffer. */
export class Change {
  constructor(
    readonly block: Buffer,
    private readonly keyStart: number,
    readonly valueStart: number,
    readonly end: number,
    readonly isRemoval: boolean,
  ) {}

  /** Returns the key. The result shares memory with the memtable. */
  key(): Buffer {
    return this.block.subarray(this.keyStart, this.valueStart);
  }

  /** Returns the key as a string with one character for each byte. */
  keyText(): string {
    return this.block.toString('latin1', this.keyStart, this.valueStart);
  }

  /** Returns the value. The result shares memory with the memtable. */
  value(): Buffer {
    return this.block.subarray(this.valueStart, this.end);
  }

  /** Returns a copy of the value, or undefined for a removal. */
  copyValue(): Buffer | undefined {
    if (this.isRemoval) return undefined;
    const value = Buffer.allocUnsafe(this.end - this.valueStart);
    this.copy(this.valueStart, this.end, value, 0);
    return value;
  }

  /** Copies the key to an offset in `target`. Returns the offset of the next byte. */
  writeKey(target: Buffer, at: number): number {
    this.copy(this.keyStart, this.valueStart, target, at);
    return at + this.valueStart - this.keyStart;
  }

  private copy(start: number, end: number, target: Buffer, at: number): void {
    const { block } = this;
    if (end - start > LOOP_BYTES_MAX) block.copy(target, at, start, end);
    else for (let i = 0; i < end - start; i += 1) target[at + i] = block[start + i] as number;
  }
}
