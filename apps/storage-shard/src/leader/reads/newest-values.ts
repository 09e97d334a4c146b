import type { NewestValue } from '@synod/messages';
import type { ShardRows } from '../../state/rows/shard-rows';

/** Size limit for a `get` response, in bytes. The client requests any remaining keys separately. */
const GET_BYTES_MAX = 1 << 20;

export const NEVER_WRITTEN = { value: undefined, version: 0n } as const;

/** Reads the newest committed value of each unlocked key, until the response is full. */
export function newestValues(
  rows: ShardRows,
  keys: readonly Buffer[],
  isLocked: (key: Buffer, index: number) => boolean,
): NewestValue[] {
  const values: NewestValue[] = [];
  let bytes = 0;
  for (const key of keys) {
    const found = isLocked(key, values.length) ? 'locked' : (rows.newest(key) ?? NEVER_WRITTEN);
    values.push(found);
    if (found === 'locked') continue;
    bytes += found.value?.length ?? 0;
    if (bytes >= GET_BYTES_MAX) break;
  }
  return values;
}
