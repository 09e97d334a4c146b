// Walks through the frames of zstd. fzstd decodes their blocks, but neither verifies a checksum nor refuses what it would decode wrongly.
// Source: RFC 8878, §3.1.
import { Decompress } from 'fzstd';
import { Xxh64 } from '@synod/kernel';
import { badInput } from '../attempt/failure';
import { BLOCK_BYTES } from './block';

const FRAME_MAGIC = 0xfd2fb528;
/** Magic number of a skippable frame, without its last four bits. */
const SKIPPABLE_MAGIC = 0x184d2a5;
const FLAGS = { dictionary: 0x03, checksum: 0x04, singleSegment: 0x20 } as const;
const RUN_BLOCK = 1;
/** Largest distance of a back reference that fzstd decodes correctly. */
const WINDOW_BYTES_MAX = 2 ** 25;

/** Yields the content of a zstd file. @throws {AttemptError} if the file is damaged, or needs a feature that is not read */
export async function* unzstd(name: string, pieces: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const file = new PackedFile(name, pieces[Symbol.asyncIterator]());
  try {
    while (await file.has(1)) {
      const magic = await file.take(4);
      if (magic.readUInt32LE() === FRAME_MAGIC) yield* frame(file, magic);
      else if (magic.readUInt32LE() >>> 4 === SKIPPABLE_MAGIC) await file.skip((await file.take(4)).readUInt32LE());
      else throw file.damaged('invalid zstd data');
    }
  } finally {
    await file.close();
  }
}

async function* frame(file: PackedFile, magic: Buffer): AsyncGenerator<Buffer> {
  const header = await frameHeader(file);
  const checksum = header[0]! & FLAGS.checksum ? new Xxh64() : undefined;
  const blocks: Buffer[] = [];
  const decoder = new Decompress((block) => blocks.push(Buffer.from(block)));
  for (let before = [magic, header], last = false; !last; before = []) {
    const blockHeader = await file.take(3);
    const bits = blockHeader.readUIntLE(0, 3);
    last = (bits & 1) === 1;
    const block = await file.take(((bits >> 1) & 3) === RUN_BLOCK ? 1 : bits >> 3);
    const expected = await file.take(last && checksum !== undefined ? 4 : 0);
    try {
      decoder.push(Buffer.concat([...before, blockHeader, block, expected]), last);
    } catch (error) {
      throw file.damaged((error as Error).message);
    }
    for (const bytes of blocks) checksum?.update(bytes);
    if (last && checksum !== undefined && Number(BigInt.asUintN(32, checksum.digest())) !== expected.readUInt32LE())
      throw file.damaged('the checksum is wrong');
    yield* blocks.splice(0);
  }
}

/** Reads the header of a frame after its magic number. */
async function frameHeader(file: PackedFile): Promise<Buffer> {
  const [flags = 0] = await file.take(1);
  if (flags & FLAGS.dictionary) throw badInput(`${file.name} needs a zstd dictionary; compress it without one`);
  const single = (flags & FLAGS.singleSegment) !== 0;
  const window = await file.take(single ? 0 : 1);
  const size = await file.take([single ? 1 : 0, 2, 4, 8][flags >> 6]!);
  // The window of a single segment is its content.
  const windowBytes = single
    ? size.reduceRight((sum, byte) => 256 * sum + byte, 0)
    : 2 ** (10 + (window[0]! >> 3)) * (1 + (window[0]! & 7) / 8);
  if (windowBytes <= WINDOW_BYTES_MAX) return Buffer.of(flags, ...window, ...size);
  throw badInput(`${file.name} has a zstd window above 32 MiB; compress it without --long and --ultra`);
}

/** Cursor over the compressed bytes. */
class PackedFile {
  private held: Buffer = Buffer.alloc(0);

  constructor(
    readonly name: string,
    private readonly pieces: AsyncIterator<Buffer>,
  ) {}

  async has(size: number): Promise<boolean> {
    while (this.held.length < size) {
      const next = await this.pieces.next();
      if (next.done === true) return false;
      this.held = Buffer.concat([this.held, next.value]);
    }
    return true;
  }

  async take(size: number): Promise<Buffer> {
    if (!(await this.has(size))) throw this.damaged('unexpected end of file');
    const bytes = this.held.subarray(0, size);
    this.held = this.held.subarray(size);
    return bytes;
  }

  async skip(size: number): Promise<void> {
    for (let left = size; left > 0; left -= BLOCK_BYTES) await this.take(Math.min(left, BLOCK_BYTES));
  }

  damaged(problem: string): Error {
    return badInput(`cannot read ${this.name} as zstd: ${problem}`);
  }

  async close(): Promise<void> {
    await this.pieces.return?.();
  }
}
