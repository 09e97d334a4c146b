import { compareBallots, type Ballot } from './ballot';
import type { Value } from './messages';
import { packed } from './packed-value';

/** Tag that precedes an 8-byte fencing ballot. It starts with a zero byte, which distinguishes it from client commands. */
const TAG = 0x00_66_6e_63;
const BALLOT_BYTES = 12;

/**
 * Prefixes client commands with their fencing ballot, which is the ballot in which they are first proposed. A later leader keeps this
 * prefix when it re-proposes the commands.
 */
export function withFencingBallot(commands: Value, { round, replica }: Ballot): Value {
  const prefix = new Uint8Array(BALLOT_BYTES);
  writeUint32(prefix, 0, TAG);
  writeUint32(prefix, 4, round);
  writeUint32(prefix, 8, replica);
  return packed([prefix, ...commands]);
}

/**
 * Returns the fencing ballot of a value, which is the ballot that first proposed the value. Returns `undefined` for no-ops, configuration
 * changes, and any other value without one.
 */
export function fencingBallotOf(value: Value): Ballot | undefined {
  const prefix = value.at(0);
  if (prefix?.length !== BALLOT_BYTES || readUint32(prefix, 0) !== TAG) return undefined;
  return { round: readUint32(prefix, 4), replica: readUint32(prefix, 8) };
}

/**
 * Reports whether a log value is from a deposed leader and must be ignored (decision 0014). A value's fencing ballot is the ballot that
 * first proposed it. The value is ignored if that ballot is below `term`.
 * @param term highest fencing ballot of all earlier entries
 */
export function isFenced(value: Value, term: Ballot): boolean {
  return isDeposed(fencingBallotOf(value), term);
}

/** Reports whether a value with this fencing ballot is ignored; see `isFenced`. */
export function isDeposed(ballot: Ballot | undefined, term: Ballot): boolean {
  return ballot !== undefined && compareBallots(ballot, term) < 0;
}

/**
 * Writes a big-endian integer. Avoids `DataView`, because creating one forces V8 to move a small array's bytes off the heap, which is slow.
 */
function writeUint32(bytes: Uint8Array, at: number, value: number): void {
  for (let index = 0; index < 4; index++) bytes[at + index] = value >>> (24 - 8 * index);
}

function readUint32(bytes: Uint8Array, at: number): number {
  let value = 0;
  for (let index = 0; index < 4; index++) value = value * 256 + (bytes[at + index] ?? 0);
  return value;
}
