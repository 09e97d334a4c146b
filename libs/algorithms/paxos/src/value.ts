import type { Value } from './messages';
import { PackedValue } from './packed-value';

/** Value without commands. A new leader uses it to fill gaps in the log: instances for which phase 1 found no vote. */
export const NO_OP: Value = Object.freeze([]);

/** Per-command overhead in a message, in bytes. It covers the length prefix and a share of the message header. */
const COMMAND_OVERHEAD_BYTES = 8;

/** Returns the approximate size of a value in a message, in bytes. */
export function valueBytes(value: Value): number {
  return (1 + value.length) * COMMAND_OVERHEAD_BYTES + commandBytes(value);
}

/** Returns the total size of a value's commands, in bytes. */
export function commandBytes(value: Value): number {
  if (value instanceof PackedValue) return value.commandBytes;
  let bytes = 0;
  for (let index = 0; index < value.length; index++) bytes += (value[index] as Uint8Array).length;
  return bytes;
}

/** Reports whether two values contain the same commands, byte by byte. */
export function sameValue(a: Value, b: Value): boolean {
  if (a === b) return true;
  const others = b.slice();
  return a.length === b.length && a.slice().every((command, index) => sameBytes(command, others[index]));
}

function sameBytes(a: Uint8Array, b: Uint8Array | undefined): boolean {
  if (a === b) return true;
  const { length } = a;
  if (b?.length !== length) return false;
  // A callback for each byte would block the event loop on large values.
  for (let at = 0; at < length; at++) if (a[at] !== b[at]) return false;
  return true;
}
