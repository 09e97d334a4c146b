import { SynodError } from '@synod/runtime';
import { type Ballot, commandBytes, type Instance, type ReplicaId, type ReplicaRecord, type Value } from '@synod/paxos';
import type { GroupBootstrap, GroupConfiguration, GroupId, Member } from '../api';

/**
 * Numeric ids of the record kinds in the write-ahead log. Never reuse an id, because later releases must still read old logs.
 *
 * Record formats (all integers are big-endian):
 * - ballot: round u32, replica u32
 * - instance: u48
 * - value: number of commands u32, then for each command its size u32 and its bytes
 */
export const RECORD_KIND = {
  bootstrap: 1,
  promised: 2,
  voted: 3,
  learned: 4,
  truncated: 5,
  'copied-vote': 6,
  'lease-granted': 7,
  destroyed: 16,
  erased: 17,
  joined: 18,
} as const;

/** Record of one Paxos group in the write-ahead log. */
export type GroupRecord =
  | ReplicaRecord
  | { readonly kind: 'bootstrap'; readonly members: readonly Member[] }
  /** Tombstone of a replica that was removed from its group. The replica must never run again on this node. */
  | { readonly kind: 'destroyed'; readonly replicaId: ReplicaId }
  /**
   * Tombstone of a removed replica. Unlike a `destroyed` record, it also invalidates the replica's earlier log records. Log truncation
   * replaces this record with a `destroyed` record.
   */
  | { readonly kind: 'erased'; readonly replicaId: ReplicaId }
  /** Configuration with which this node's replica joined a running group. */
  | { readonly kind: 'joined'; readonly configuration: GroupConfiguration };

/** Encodes the payload of a record. The log stores it with the record kind `RECORD_KIND[record.kind]`. */
export function encodeGroupRecord(record: GroupRecord): Buffer {
  switch (record.kind) {
    case 'bootstrap':
      return Buffer.from(JSON.stringify(record.members));
    case 'joined':
      return Buffer.from(JSON.stringify(record.configuration));
    case 'erased':
    case 'destroyed': {
      const bytes = Buffer.allocUnsafe(4);
      bytes.writeUInt32BE(record.replicaId);
      return bytes;
    }
    case 'promised': {
      const bytes = Buffer.allocUnsafe(8);
      writeBallot(bytes, 0, record.ballot);
      return bytes;
    }
    case 'lease-granted': {
      const bytes = Buffer.allocUnsafe(6);
      bytes.writeUIntBE(record.holdUs, 0, 6);
      return bytes;
    }
    case 'truncated': {
      const bytes = Buffer.allocUnsafe(6);
      bytes.writeUIntBE(record.through, 0, 6);
      return bytes;
    }
    case 'voted':
    case 'copied-vote': {
      const bytes = Buffer.allocUnsafe(14 + valueSize(record.value));
      bytes.writeUIntBE(record.instance, 0, 6);
      writeBallot(bytes, 6, record.ballot);
      writeValue(bytes, 14, record.value);
      return bytes;
    }
    case 'learned': {
      const bytes = Buffer.allocUnsafe(6 + valueSize(record.value));
      bytes.writeUIntBE(record.instance, 0, 6);
      writeValue(bytes, 6, record.value);
      return bytes;
    }
  }
}

/**
 * Decodes a record.
 * @param payload bytes of the record; the result shares this memory
 * @throws {SynodError} `corrupt` if this release does not know the record kind
 */
export function decodeGroupRecord(group: GroupId, kind: number, payload: Buffer): GroupRecord {
  switch (kind) {
    case RECORD_KIND.bootstrap:
      return { kind: 'bootstrap', members: JSON.parse(payload.toString()) as GroupBootstrap['members'] };
    case RECORD_KIND.joined:
      return { kind: 'joined', configuration: JSON.parse(payload.toString()) as GroupConfiguration };
    case RECORD_KIND.erased:
      return { kind: 'erased', replicaId: payload.readUInt32BE() };
    case RECORD_KIND.destroyed:
      return { kind: 'destroyed', replicaId: payload.readUInt32BE() };
    case RECORD_KIND.promised:
      return { kind: 'promised', ballot: readBallot(payload, 0) };
    case RECORD_KIND['lease-granted']:
      return { kind: 'lease-granted', holdUs: payload.readUIntBE(0, 6) };
    case RECORD_KIND.truncated:
      return { kind: 'truncated', through: readInstance(payload, 0) };
    case RECORD_KIND.voted:
    case RECORD_KIND['copied-vote']:
      return {
        kind: kind === RECORD_KIND.voted ? 'voted' : 'copied-vote',
        instance: readInstance(payload, 0),
        ballot: readBallot(payload, 6),
        value: readValue(payload, 14),
      };
    case RECORD_KIND.learned:
      return { kind: 'learned', instance: readInstance(payload, 0), value: readValue(payload, 6) };
    default:
      throw new SynodError(
        'corrupt',
        `the log holds a record of kind ${kind} for group ${group}, which this release does not know; start the release that wrote the log`,
      );
  }
}

function writeBallot(bytes: Buffer, offset: number, ballot: Ballot): void {
  bytes.writeUInt32BE(ballot.round, offset);
  bytes.writeUInt32BE(ballot.replica, offset + 4);
}

function readBallot(bytes: Buffer, offset: number): Ballot {
  return { round: bytes.readUInt32BE(offset), replica: bytes.readUInt32BE(offset + 4) };
}

function readInstance(bytes: Buffer, offset: number): Instance {
  return bytes.readUIntBE(offset, 6);
}

function valueSize(value: Value): number {
  return 4 + 4 * value.length + commandBytes(value);
}

function writeValue(bytes: Buffer, start: number, value: Value): void {
  let offset = bytes.writeUInt32BE(value.length, start);
  value.forEach((command) => {
    offset = bytes.writeUInt32BE(command.length, offset);
    bytes.set(command, offset);
    offset += command.length;
  });
}

function readValue(bytes: Buffer, start: number): Value {
  const count = bytes.readUInt32BE(start);
  const value: Uint8Array[] = [];
  let offset = start + 4;
  for (let index = 0; index < count; index++) {
    const size = bytes.readUInt32BE(offset);
    value.push(bytes.subarray(offset + 4, offset + 4 + size));
    offset += 4 + size;
  }
  return value;
}
