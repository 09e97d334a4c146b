import { closeSync, openSync, readSync, rmSync, writeSync } from 'node:fs';
import { PRIVATE_FILE, SynodError } from '@synod/runtime';

/** Length of the text of the rows that a join holds in memory for one side of a key. */
export const BLOCK_LENGTH = 2 ** 20;

/** Texts of rows that can be read many times, in blocks. Beyond one block, they go to a temporary file. */
export class HeldRows {
  private texts: string[] = [];
  private length = 0;
  private file: number | undefined;
  /** Size of each block in the file. */
  private sizes: number[] = [];
  private fileBytes = 0;

  constructor(private readonly path: string) {}

  get isEmpty(): boolean {
    return this.texts.length === 0;
  }

  get isSpilled(): boolean {
    return this.fileBytes > 0;
  }

  /** Returns the rows that are not in the file. */
  get lastBlock(): readonly string[] {
    return this.texts;
  }

  add(text: string): void {
    if (this.length >= BLOCK_LENGTH) this.spill();
    this.texts.push(text);
    this.length += text.length + 1;
  }

  *blocks(): Generator<readonly string[]> {
    let position = 0;
    for (const size of this.sizes) {
      const bytes = Buffer.allocUnsafe(size);
      if (readSync(this.file!, bytes, 0, size, position) < size)
        throw new SynodError('corrupt', `${this.path} ends early`);
      position += size;
      yield bytes.toString().split('\n');
    }
    yield this.lastBlock;
  }

  clear(): void {
    this.texts = [];
    this.length = 0;
    if (this.file === undefined) return;
    closeSync(this.file);
    rmSync(this.path, { force: true });
    this.file = undefined;
    this.sizes = [];
    this.fileBytes = 0;
  }

  private spill(): void {
    const bytes = Buffer.from(this.texts.join('\n'));
    this.file ??= openSync(this.path, 'w+', PRIVATE_FILE.mode);
    for (let done = 0; done < bytes.length;)
      done += writeSync(this.file, bytes, done, undefined, this.fileBytes + done);
    this.sizes.push(bytes.length);
    this.fileBytes += bytes.length;
    this.texts = [];
    this.length = 0;
  }
}
