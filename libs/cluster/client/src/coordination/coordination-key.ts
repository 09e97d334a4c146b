import type { CoordinationEntry } from '@synod/metadata';
import type { CoordinationKey } from '../api/coordination';

/** Converts an entry of the coordination store to the form that the SDK returns. */
export function keyOf({ key, value, createRevision, modRevision, lease }: CoordinationEntry): CoordinationKey {
  return {
    key: key.toString(),
    value: value.toString(),
    bytes: value,
    createRevision,
    modRevision,
    lease: lease === 0n ? undefined : lease,
  };
}
