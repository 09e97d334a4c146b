import { createHash } from 'node:crypto';
import { readSync } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import { type Entry, SynodError } from '@synod/runtime';
import * as z from 'zod';
import { DatabaseReader } from './bbolt/reader';
import { crc32c } from './crc32c';
import { compactionOf, EtcdImport, valuesOf } from './etcd-import';
import { BUCKETS, decodePlace, decodeVersion, NAMES } from './etcd-records';
import { DIGEST_BYTES } from './snapshot-file';
import type { RestoreStep, SnapshotOrigin, SnapshotSource, SnapshotStatus } from '../snapshot-source';

/**
 * Block size used to detect whether a snapshot file ends with a digest. The size of a file without a digest is a multiple of this number.
 */
const ALIGNMENT = 512;
const READ_BYTES = 1 << 20;

const originSchema = z.object({ release: z.string(), cluster: z.string(), member: z.string(), instance: z.number() });
const NO_ORIGIN: SnapshotOrigin = { release: '', cluster: '', member: '', instance: 0 };

/**
 * Policy for verifying the SHA-256 digest at the end of a snapshot file. A database file copied directly from etcd has no digest.
 * - `required`: reject a file without a digest
 * - `if-present`: verify the digest if there is one
 * - `skipped`: do not verify the digest
 */
export type DigestCheck = 'required' | 'if-present' | 'skipped';

/** File in etcd's database format: an etcd or Synod snapshot, or a raw database copy. See `snapshotFile`. */
export class EtcdFile implements SnapshotSource {
  private readonly import: EtcdImport;

  private constructor(
    private readonly path: string,
    private readonly file: FileHandle,
    private readonly size: number,
    readonly database: DatabaseReader,
  ) {
    this.import = new EtcdImport(database);
  }

  get leftOut(): number {
    return this.import.leftOut;
  }

  /**
   * Opens an etcd snapshot file, and verifies its digest according to `check`.
   * @throws {SynodError} `corrupt` if the file is invalid or lacks a required digest
   */
  static async open(path: string, file: FileHandle, check: DigestCheck): Promise<EtcdFile> {
    const { size } = await file.stat();
    const hasDigest = size % ALIGNMENT === DIGEST_BYTES;
    const databaseBytes = hasDigest ? size - DIGEST_BYTES : size;
    const read = (offset: number, length: number): Buffer => {
      const bytes = Buffer.allocUnsafe(length);
      return bytes.subarray(0, readSync(file.fd, bytes, 0, length, offset));
    };
    const database = new DatabaseReader({ name: path, size: databaseBytes, read });
    if (hasDigest && check !== 'skipped') await checkDigest(path, file, databaseBytes);
    if (!hasDigest && check === 'required') {
      throw new SynodError(
        'corrupt',
        `${path} has no digest at its end: it was changed, or copied from a data folder of etcd; restore a copy with --skip-hash-check`,
      );
    }
    return new EtcdFile(path, file, size, database);
  }

  /** Returns the snapshot's status, including its record count and the same hash that `etcdctl snapshot status` prints. */
  status(): SnapshotStatus {
    const counts = new Map<string, number>();
    const keys = new LiveKeys();
    let hash = 0;
    let last: Buffer | undefined;
    for (const bucket of this.database.bucketNames) {
      hash = crc32c(Buffer.from(bucket), hash);
      for (const page of this.database.records(bucket)) {
        for (const { key, value } of page) hash = crc32c(value, crc32c(key, hash));
        counts.set(bucket, (counts.get(bucket) ?? 0) + page.length);
        if (bucket !== BUCKETS.keys) continue;
        for (const record of page) keys.apply(record);
        last = page.at(-1)?.key ?? last;
      }
    }
    const { started } = compactionOf(this.database);
    const written = last === undefined ? 1n : decodePlace(last).revision;
    return {
      ...this.origin(),
      revision: String(written > started ? written : started),
      compacted: String(started),
      keys: keys.count,
      versions: counts.get(BUCKETS.keys) ?? 0,
      leases: counts.get(BUCKETS.leases) ?? 0,
      hash: hash.toString(16).padStart(8, '0'),
      sizeBytes: this.size,
    };
  }

  *restore(): Generator<RestoreStep> {
    for (const step of this.import.steps()) {
      yield (transaction) => {
        try {
          return step(transaction);
        } catch (cause) {
          const kind = cause instanceof SynodError ? cause.kind : 'corrupt';
          throw new SynodError(kind, `${this.path} cannot be restored: ${(cause as Error).message}`, { cause });
        }
      };
    }
  }

  close(): Promise<void> {
    return this.file.close();
  }

  private origin(): SnapshotOrigin {
    const meta = valuesOf(this.database, BUCKETS.meta);
    const record = meta.get(NAMES.origin);
    // An etcd that was restored from a file of Synod passes that file's origin on to its own snapshots.
    if (record === undefined || meta.has(NAMES.consistentIndex)) return NO_ORIGIN;
    try {
      return originSchema.parse(JSON.parse(record.toString()));
    } catch (cause) {
      throw new SynodError('corrupt', `${this.path} is corrupt: its origin cannot be read`, { cause });
    }
  }
}

/** Keys that exist after a sequence of versions. */
class LiveKeys {
  /** Keys by their last byte, because one `Set` holds only 16 million. */
  private readonly sets = Array.from({ length: 256 }, () => new Set<string>());

  get count(): number {
    return this.sets.reduce((sum, { size }) => sum + size, 0);
  }

  apply(record: Entry): void {
    const { key, version } = decodeVersion(record);
    const set = this.sets[key.at(-1) ?? 0];
    if (version === 0n) set?.delete(key.toString('latin1'));
    else set?.add(key.toString('latin1'));
  }
}

async function checkDigest(path: string, file: FileHandle, databaseBytes: number): Promise<void> {
  const digest = createHash('sha256');
  const bytes = Buffer.allocUnsafe(Math.min(READ_BYTES, databaseBytes));
  for (let offset = 0; offset < databaseBytes;) {
    const { bytesRead } = await file.read(bytes, 0, Math.min(READ_BYTES, databaseBytes - offset), offset);
    if (bytesRead === 0) break;
    digest.update(bytes.subarray(0, bytesRead));
    offset += bytesRead;
  }
  const { buffer: found } = await file.read(Buffer.alloc(DIGEST_BYTES), 0, DIGEST_BYTES, databaseBytes);
  if (!found.equals(digest.digest())) {
    throw new SynodError('corrupt', `${path} is corrupt: its SHA-256 digest is wrong; use another copy of the file`);
  }
}
