import { createHash, type Hash } from 'node:crypto';
import type { FileHandle } from 'node:fs/promises';
import { crc32, type Entry, FORMATS, SynodError } from '@synod/runtime';
import { hashRecord, SetHash } from '@synod/membership';
import * as z from 'zod';
import { STORE_PREFIX } from '../data-format';
import { countRecords, keyOfRecord, type RecordCounts } from '../state/key-space';
import { RESERVED } from '../state/reserved';
import { spanIncludes } from '../state/span';
import type { RestoreStep, SnapshotSource, SnapshotStatus } from '../snapshot-source';

/** First bytes of a snapshot file in the format of release 0.1. */
export const FIRST_FORMAT_MAGIC = Buffer.from('SYNODSNP');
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
export class FirstFormatFile implements SnapshotSource {
  leftOut = 0;
  private offset = 0;
  private readonly digest: Hash = createHash('sha256');

  private constructor(
    private readonly path: string,
    private readonly file: FileHandle,
    readonly size: number,
  ) {}

  /**
   * Opens a snapshot file and checks its format version.
   * @throws {SynodError} `invalid-argument` if this release cannot read the format
   */
  static async open(path: string, file: FileHandle): Promise<FirstFormatFile> {
    const opened = new FirstFormatFile(path, file, (await file.stat()).size);
    const format = (await opened.take(FIRST_FORMAT_MAGIC.length + 4)).readUInt32BE(FIRST_FORMAT_MAGIC.length);
    if (format === FORMATS.firstSnapshot) return opened;
    throw new SynodError(
      'invalid-argument',
      `${path} has format ${format}, this release reads ${FORMATS.firstSnapshot}; use the release that saved it`,
    );
  }

  async status(): Promise<SnapshotStatus> {
    const header = await this.header();
    const hash = new SetHash();
    let counts: RecordCounts = { keys: 0, versions: 0, leases: 0 };
    for await (const page of this.pages()) {
      for (const { key, value } of page) hash.add(hashRecord(key, value));
      counts = countRecords(page, counts);
    }
    return { ...header, ...counts, hash: hash.value32.toString(16).padStart(8, '0'), sizeBytes: this.size };
  }

  async *restore(): AsyncGenerator<RestoreStep> {
    await this.header();
    for await (const page of this.pages()) {
      yield (transaction) => {
        const kept = page.filter((record) => !isReserved(record));
        for (const { key, value } of kept) transaction.put(Buffer.concat([STORE_PREFIX, key]), value);
        this.leftOut += page.length - kept.length;
        return kept.length;
      };
    }
  }

  close(): Promise<void> {
    return this.file.close();
  }

  private async header(): Promise<Header> {
    const at = this.offset;
    const { kind, payload } = await this.block();
    if (kind !== BLOCK.header) throw this.corrupt(at, 'the header is missing');
    return this.parse(headerSchema, payload, at);
  }

  /** Yields all records, page by page. Checks the digest of the whole file after the last page. */
  private async *pages(): AsyncGenerator<Entry[]> {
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

/** Reports whether a record belongs to one of Synod's internal keys. */
function isReserved(record: Entry): boolean {
  const key = keyOfRecord(record);
  return key !== undefined && spanIncludes(RESERVED, key);
}
