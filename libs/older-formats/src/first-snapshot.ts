import { createHash, type Hash } from 'node:crypto';
import type { FileHandle } from 'node:fs/promises';
import { crc32, type Entry, FORMATS, SynodError } from '@synod/runtime';
import * as z from 'zod';

const MAGIC = Buffer.from('SYNODSNP');
const BLOCK = { header: 1, records: 2, end: 3 } as const;
const BLOCK_HEAD_BYTES = 9;
const DIGEST_BYTES = 32;
/** Largest size of a block that the reader accepts, in bytes. */
const BLOCK_BYTES_MAX = 64 << 20;

const numberText = z.string().regex(/^-?\d+$/);
const headerSchema = z.object({
  release: z.string(),
  cluster: z.string(),
  member: z.string(),
  revision: numberText,
  compacted: numberText,
  instance: z.number().int(),
});
const endSchema = z.object({ records: z.number().int() });

type Header = z.output<typeof headerSchema>;

/**
 * Snapshot file of release 0.1. All numbers are big-endian. The file consists of these parts:
 *
 * | part | size in bytes | content |
 * | --- | --- | --- |
 * | start | 12 | `SYNODSNP`, version of the format (u32) |
 * | blocks | varies | see below |
 * | padding | 0 to 511 | zeros |
 * | digest | 32 | SHA-256 of all other parts |
 *
 * Each block consists of its kind (u8), the size of its content (u32), a CRC-32 (u32), and its content. The CRC-32 covers the kind, the
 * size and the content.
 *
 * | kind | block | content |
 * | --- | --- | --- |
 * | 1 | header, always the first block | JSON: origin of the snapshot |
 * | 2 | records; a file can have many such blocks | for each record: size of the key (u32), size of the value (u32), key, value |
 * | 3 | end, always the last block | JSON: number of records |
 *
 * The records are in key order. Their keys have the format of `KeySpace`, but without the group's prefix. The file is read once, from start
 * to end.
 */
export class FirstSnapshot {
  private offset = 0;
  private readonly digest: Hash = createHash('sha256');

  private constructor(
    private readonly path: string,
    private readonly file: FileHandle,
    readonly size: number,
  ) {}

  /**
   * Begins to read a snapshot file, and checks its format version. The caller closes the file.
   * @returns undefined if the file is no snapshot of release 0.1
   * @throws {SynodError} `invalid-argument` if this release cannot read the format
   */
  static async open(path: string, file: FileHandle): Promise<FirstSnapshot | undefined> {
    const opened = new FirstSnapshot(path, file, (await file.stat()).size);
    if (!(await opened.peek(MAGIC.length)).equals(MAGIC)) return undefined;
    const format = (await opened.take(MAGIC.length + 4)).readUInt32BE(MAGIC.length);
    if (format === FORMATS.firstSnapshot) return opened;
    throw new SynodError(
      'invalid-argument',
      `${path} has format ${format}, this release reads ${FORMATS.firstSnapshot}; use the release that saved it`,
    );
  }

  /** Reads the origin of the snapshot. Must be called before `pages`. */
  async header(): Promise<Header> {
    const at = this.offset;
    const { kind, payload } = await this.block();
    if (kind !== BLOCK.header) throw this.corrupt(at, 'the header is missing');
    return this.parse(headerSchema, payload, at);
  }

  /** Yields all records, page by page. Checks the digest of the whole file after the last page. */
  async *pages(): AsyncGenerator<Entry[]> {
    let records = 0;
    for (;;) {
      const at = this.offset;
      const { kind, payload } = await this.block();
      if (kind === BLOCK.end) {
        const end = this.parse(endSchema, payload, at);
        if (end.records !== records) throw this.corrupt(at, `${records} records were found, not ${end.records}`);
        return await this.readDigest();
      }
      if (kind !== BLOCK.records) throw this.corrupt(at, `a block is of the unknown kind ${kind}`);
      const page = [...this.records(payload, at)];
      records += page.length;
      yield page;
    }
  }

  private async block(): Promise<{ readonly kind: number; readonly payload: Buffer }> {
    const at = this.offset;
    const head = await this.take(BLOCK_HEAD_BYTES);
    const kind = head.readUInt8(0);
    const size = head.readUInt32BE(1);
    if (size > BLOCK_BYTES_MAX) throw this.corrupt(at, `a block has the impossible size of ${size} bytes`);
    const payload = await this.take(size);
    if (checksumOf(kind, payload) !== head.readUInt32BE(5)) throw this.corrupt(at, 'the checksum of a block is wrong');
    return { kind, payload };
  }

  private *records(payload: Buffer, at: number): Generator<Entry> {
    for (let offset = 0; offset < payload.length;) {
      if (offset + 8 > payload.length) throw this.corrupt(at + offset, 'a record is cut short');
      const valueAt = offset + 8 + payload.readUInt32BE(offset);
      const end = valueAt + payload.readUInt32BE(offset + 4);
      if (end > payload.length) throw this.corrupt(at + offset, 'a record is cut short');
      yield { key: payload.subarray(offset + 8, valueAt), value: payload.subarray(valueAt, end) };
      offset = end;
    }
  }

  private async readDigest(): Promise<void> {
    const at = this.size - DIGEST_BYTES;
    const padding = await this.take(Math.max(0, at - this.offset));
    const digest = this.digest.digest();
    const found = await this.peek(DIGEST_BYTES);
    if (padding.some((byte) => byte !== 0))
      throw this.corrupt(at - padding.length, 'unexpected bytes follow the last block');
    if (!found.equals(digest)) throw this.corrupt(at, 'the digest of the file is wrong');
  }

  private async take(size: number): Promise<Buffer> {
    const bytes = await this.peek(size);
    if (bytes.length < size)
      throw this.corrupt(this.size, `the file ends here, at least ${size - bytes.length} bytes are missing`);
    this.offset += size;
    this.digest.update(bytes);
    return bytes;
  }

  private async peek(size: number): Promise<Buffer> {
    const bytes = Buffer.alloc(size);
    const { bytesRead } = await this.file.read(bytes, 0, size, this.offset);
    return bytes.subarray(0, bytesRead);
  }

  private parse<T>(schema: z.ZodType<T>, payload: Buffer, at: number): T {
    try {
      return schema.parse(JSON.parse(payload.toString()));
    } catch (cause) {
      throw new SynodError('corrupt', this.corrupt(at, 'a block has unexpected content').message, {
        cause,
      });
    }
  }

  private corrupt(offset: number, detail: string): SynodError {
    return new SynodError('corrupt', `${this.path} is corrupt at offset ${offset}: ${detail}`);
  }
}

function checksumOf(kind: number, payload: Buffer): number {
  const head = Buffer.alloc(5);
  head.writeUInt8(kind, 0);
  head.writeUInt32BE(payload.length, 1);
  return crc32(payload, crc32(head));
}
