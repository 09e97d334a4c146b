import { SynodError } from '@synod/runtime';

const KEYS_MAX = 1_000;
/** Time limit of one read. It is long enough for the election of a shard's leader. */
export const READ_LIMIT = { timeoutUs: 30_000_000 } as const;

/** Reads keys together. Divides the keys if they are too many, or if a shard finds their values too large together. */
export async function readInParts<T>(
  keys: readonly Buffer[],
  read: (keys: readonly Buffer[]) => Promise<T[]>,
): Promise<T[]> {
  if (keys.length === 0) return [];
  if (keys.length <= KEYS_MAX) {
    try {
      return await read(keys);
    } catch (error) {
      if (keys.length === 1 || !(error instanceof SynodError) || error.kind !== 'invalid-argument') throw error;
    }
  }
  const half = keys.length >> 1;
  const first = await readInParts(keys.slice(0, half), read);
  return [...first, ...(await readInParts(keys.slice(half), read))];
}
