import { SynodError } from '@synod/runtime';

/** Record of the write-ahead log. The log stores the bytes without reading them; the host defines their meaning. */
export interface WalRecord {
  /** Record type code, 0 to 255. Retired codes must never be reused. */
  readonly kind: number;
  /** Id of the Paxos group that the record belongs to; at most 255 bytes of UTF-8. */
  readonly group: string;
  readonly payload: Uint8Array;
}

/** Record that was read from the log at startup. Copy `payload` if you keep it, because it shares a large buffer with other records. */
export interface ReplayedRecord extends WalRecord {
  readonly payload: Buffer;
}

/**
 * Size of a record header in bytes: kind (u8), group id length (u8) and payload length (u32). The group id and the payload follow. All
 * integers in the log are big-endian.
 */
const PREFIX_BYTES = 6;
const PAYLOAD_BYTES_MAX = 1 << 30;
/** Maximum number of group ids whose encoding is kept. */
const ENCODED_GROUPS_MAX = 1 << 15;

const encodedGroups = new Map<string, Uint8Array>();

/**
 * Returns the size of a record in the log, in bytes.
 * @throws {SynodError} `invalid-argument` if the record does not fit the format
 */
export function recordBytes({ kind, group, payload }: WalRecord): number {
  const groupBytes = bytesOf(group).length;
  if (!Number.isInteger(kind) || kind < 0 || kind > 255 || groupBytes > 255 || payload.length > PAYLOAD_BYTES_MAX) {
    const what = `kind ${kind}, ${groupBytes} bytes of group, ${payload.length} bytes of payload`;
    throw new SynodError('invalid-argument', `not a log record: ${what}`);
  }
  return PREFIX_BYTES + groupBytes + payload.length;
}

/**
 * Writes a record into a buffer. The caller must first validate the record with `recordBytes`.
 * @returns the offset after the record
 */
export function writeRecord(record: WalRecord, into: Buffer, at: number): number {
  const { kind, group, payload } = record;
  const name = bytesOf(group);
  const groupBytes = name.length;
  for (let index = 0; index < groupBytes; index++) into[at + PREFIX_BYTES + index] = name[index] as number;
  into[at] = kind;
  into[at + 1] = groupBytes;
  into.writeUInt32BE(payload.length, at + 2);
  into.set(payload, at + PREFIX_BYTES + groupBytes);
  return at + PREFIX_BYTES + groupBytes + payload.length;
}

/**
 * Decodes the records of a batch. The caller must verify the checksum first.
 * @param cutOff returns the error for a record that reaches beyond the batch
 */
export function* readRecords(body: Buffer, cutOff: () => SynodError): Generator<ReplayedRecord> {
  for (let at = 0; at < body.length;) {
    if (at + PREFIX_BYTES > body.length) throw cutOff();
    const kind = body.readUInt8(at);
    const groupEnd = at + PREFIX_BYTES + body.readUInt8(at + 1);
    const payloadEnd = groupEnd + body.readUInt32BE(at + 2);
    if (payloadEnd > body.length) throw cutOff();
    const group = body.toString('utf8', at + PREFIX_BYTES, groupEnd);
    yield { kind, group, payload: body.subarray(groupEnd, payloadEnd) };
    at = payloadEnd;
  }
}

/** Returns a group id in UTF-8. Encodes each id once, because the encoder is a native call. */
function bytesOf(group: string): Uint8Array {
  let bytes = encodedGroups.get(group);
  if (bytes !== undefined) return bytes;
  if (encodedGroups.size === ENCODED_GROUPS_MAX) encodedGroups.clear();
  encodedGroups.set(group, (bytes = Uint8Array.from(Buffer.from(group))));
  return bytes;
}
