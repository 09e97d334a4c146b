import { createHash } from 'node:crypto';
import type { StoreReader } from '@synod/runtime';
import type { GroupId } from '../api';
import { stateRange } from '../disk/group-states';

/**
 * Returns a digest of a group's state, read through `reader`. Replicas that applied the same commands have equal digests, which tests and
 * checkers verify.
 */
export function stateDigest(reader: StoreReader, group: GroupId, prefix: Buffer): string {
  const { start, end } = stateRange(reader, group, prefix);
  const hash = createHash('sha256');
  for (const { key: name, value } of reader.range({ start, end })) {
    hash
      .update(`${name.length - start.length},${value.length}:`)
      .update(name.subarray(start.length))
      .update(value);
  }
  return hash.digest('hex');
}
