/** Length up to which a loop compares faster than a call of `Buffer.compare`, which leaves JavaScript. */
const LOOP_BYTES_MAX = 64;

/**
 * Compares two keys in unsigned byte order, Synod's standard key order. A prefix sorts before any longer key that starts with it.
 * @returns a negative number, 0 or a positive number, as for `Array.sort`
 */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const common = Math.min(a.length, b.length);
  if (common > LOOP_BYTES_MAX) return Buffer.compare(a, b);
  for (let i = 0; i < common; i++) if (a[i] !== b[i]) return (a[i] as number) < (b[i] as number) ? -1 : 1;
  return Math.sign(a.length - b.length);
}

/** Returns the immediate successor of `key` in byte order. */
export function successor(key: Uint8Array): Buffer {
  const next = Buffer.alloc(key.length + 1);
  next.set(key);
  return next;
}

/**
 * Returns the exclusive end of the range of all keys that begin with `prefix`.
 * @returns undefined if the range has no end, because `prefix` is empty or consists of 0xff bytes only
 */
export function prefixEnd(prefix: Uint8Array): Buffer | undefined {
  let length = prefix.length;
  while (length > 0 && prefix[length - 1] === 0xff) length -= 1;
  if (length === 0) return undefined;
  const end = Buffer.from(prefix.subarray(0, length));
  end[length - 1] = (end[length - 1] ?? 0) + 1;
  return end;
}
