import type { WatchedKeys } from '@synod/messages';
import { ByteWriter, crc32, FORMATS, OLDEST_FORMATS, SynodError } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';

/** Progress of a watch. */
export interface WatchPosition {
  /** Timestamp up to which all commits are reported, or that of the unfinished snapshot. */
  readonly ts: Timestamp;
  /** Last reported key of an unfinished snapshot. */
  readonly lastKey?: Buffer | undefined;
  /** Last reported key of an unfinished drop, whose version is `ts + 1`. */
  readonly lastDroppedKey?: Buffer | undefined;
}

/** Numbers of the usual format, and of that in the middle of a drop. Both have one layout. */
const [FORMAT, FORMAT_IN_DROP] = [OLDEST_FORMATS.watchCursor, FORMATS.watchCursor];
const AT = { cluster: 1, keys: 5, ts: 9, lastKey: 17 } as const;
const CHECKSUM_BYTES = 4;

/**
 * Converts the positions of one watch to text that is safe in a URL, and back. A cursor holds a format byte, checksums of the cluster's id
 * and of the watched keys, the position, and a checksum of all these. It detects mistakes, and is no signature.
 */
export class WatchCursors {
  private readonly cluster: number;
  private readonly keys: number;

  constructor(clusterId: string, { key, isPrefix }: WatchedKeys) {
    this.cluster = crc32(Buffer.from(clusterId));
    this.keys = crc32(new ByteWriter().byte(Number(isPrefix)).raw(key).finish());
  }

  format({ ts, lastDroppedKey, lastKey = lastDroppedKey ?? Buffer.alloc(0) }: WatchPosition): string {
    const format = lastDroppedKey === undefined ? FORMAT : FORMAT_IN_DROP;
    const body = new ByteWriter().byte(format).uint32(this.cluster).uint32(this.keys).int64(ts).raw(lastKey).finish();
    return new ByteWriter().raw(body).uint32(crc32(body)).finish().toString('base64url');
  }

  /** @throws {SynodError} `invalid-argument` */
  parse(cursor: string): WatchPosition {
    const bytes = Buffer.from(cursor, 'base64url');
    const body = bytes.subarray(0, -CHECKSUM_BYTES);
    const isWhole = body.length >= AT.lastKey && crc32(body) === bytes.readUInt32BE(body.length);
    if (!isWhole || (body[0] !== FORMAT && body[0] !== FORMAT_IN_DROP) || bytes.toString('base64url') !== cursor)
      throw refused('is not the cursor of a watch: pass the cursor of a batch unchanged');
    if (body.readUInt32BE(AT.cluster) !== this.cluster)
      throw refused('belongs to another cluster, or to this one before a restore: begin again with a snapshot');
    if (body.readUInt32BE(AT.keys) !== this.keys) throw refused('belongs to a watch of another key or prefix');
    const lastKey = body.subarray(AT.lastKey);
    const ts = body.readBigInt64BE(AT.ts);
    if (body[0] === FORMAT_IN_DROP) return { ts, lastDroppedKey: lastKey };
    return { ts, lastKey: lastKey.length > 0 ? lastKey : undefined };
  }
}

function refused(reason: string): SynodError {
  return new SynodError('invalid-argument', `the cursor ${reason}`);
}
