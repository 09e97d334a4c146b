import { type Ballot, type Instance, NO_BALLOT } from '@synod/paxos';
import { ByteWriter, prefixEnd, type PointReader, type PointTransaction } from '@synod/runtime';
import type { GroupId } from '../api';

/** Key prefix for the groups' progress records. The prefixes for group data must start with a higher byte. */
const STATES = '\x00';
/** Key prefix of the second of a group's two storage areas (see `Slot`). All keys in the first area must sort before this prefix. */
const SECOND_SLOT = Buffer.from([0xfe]);
/** Size of a stored `GroupState` in format 1, in bytes. Format 1 contains only the applied index. */
const APPLIED_BYTES = 6;
/** Size of a stored `GroupState` in format 2, in bytes. Format 2 does not contain the term. */
const SLOT_BYTES = 13;

/** One of two storage areas for a group's state. A snapshot is written to the inactive slot, which then becomes active in one transaction. */
export type Slot = 0 | 1;

/** Stored record of a group's progress through its log. */
export interface GroupState {
  /** Last instance that the state includes; 0 if nothing was applied. */
  readonly appliedThrough: Instance;
  /** Last instance covered by an installed snapshot; 0 if there was none. The log may lack entries up to this instance. */
  readonly snapshotThrough: Instance;
  readonly slot: Slot;
  /** Highest fencing ballot of all applied log entries. An entry's fencing ballot is the ballot in which the entry was first proposed. */
  readonly term: Ballot;
}

const EMPTY: GroupState = { appliedThrough: 0, snapshotThrough: 0, slot: 0, term: NO_BALLOT };

/**
 * Reads a group's progress through its log. The caller must read the group's data from the same view of the store.
 *
 * The stored value contains integers: `appliedThrough` (6 bytes), `snapshotThrough` (6), `slot` (1), `term.round` (4), `term.replica` (4).
 * Old rows: a state of the first folder formats has only the first three, or only the first.
 */
export function readGroupState(reader: PointReader, group: GroupId): GroupState {
  const bytes = reader.get(stateKey(group));
  if (bytes === undefined) return EMPTY;
  const appliedThrough = bytes.readUIntBE(0, 6);
  if (bytes.length === APPLIED_BYTES) return { ...EMPTY, appliedThrough };
  const snapshotThrough = bytes.readUIntBE(6, 6);
  const slot = bytes.readUInt8(12) === 0 ? 0 : 1;
  if (bytes.length === SLOT_BYTES) return { ...EMPTY, appliedThrough, snapshotThrough, slot };
  return {
    appliedThrough,
    snapshotThrough,
    slot,
    term: { round: bytes.readUInt32BE(13), replica: bytes.readUInt32BE(17) },
  };
}

/**
 * Writes a group's applied position. Must run in the same transaction as the commands or snapshot, so that the position always matches the
 * data.
 */
export function writeGroupState(transaction: PointTransaction, group: GroupId, state: GroupState): void {
  putGroupState(transaction, stateKey(group), state);
}

/** Same as `writeGroupState`, for a caller that keeps the result of `stateKey`. */
export function putGroupState(transaction: PointTransaction, key: Buffer, state: GroupState): void {
  const { appliedThrough, snapshotThrough, slot, term } = state;
  const to = new ByteWriter().uint48(appliedThrough).uint48(snapshotThrough).byte(slot);
  transaction.put(key, to.uint32(term.round).uint32(term.replica).lend());
}

export function removeGroupState(transaction: PointTransaction, group: GroupId): void {
  transaction.remove(stateKey(group));
}

/** Returns the key prefix of a storage slot. Each group has two slots: one for its current state, and one for an incoming snapshot. */
export function slotPrefix(prefix: Buffer, slot: Slot): Buffer {
  return slot === 0 ? prefix : Buffer.concat([SECOND_SLOT, prefix]);
}

/**
 * Removes the prefix that marks the second storage area (see `Slot`) from a store key. The result starts with the group's own key prefix.
 */
export function groupKeyOf(key: Buffer): Buffer {
  return key[0] === SECOND_SLOT[0] ? key.subarray(SECOND_SLOT.length) : key;
}

/** Returns the range of store keys that contains a group's current state. */
export function stateRange(reader: PointReader, group: GroupId, prefix: Buffer): { start: Buffer; end: Buffer } {
  const start = slotPrefix(prefix, readGroupState(reader, group).slot);
  return { start, end: prefixEnd(start) ?? Buffer.from([0xff]) };
}

export function otherSlot(slot: Slot): Slot {
  return slot === 0 ? 1 : 0;
}

export function stateKey(group: GroupId): Buffer {
  return Buffer.from(STATES + group);
}
