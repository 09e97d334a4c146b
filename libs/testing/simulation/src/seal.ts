/**
 * Deep-freezes a message, except for its byte arrays, which cannot be frozen.
 * @returns checksum of the byte arrays, so that callers can detect later mutation
 */
export function seal(value: unknown): number {
  if (typeof value !== 'object' || value === null) return 0;
  if (value instanceof Uint8Array) return checksum(value);
  if (value instanceof Map || value instanceof Set) {
    throw new TypeError('a message contains a Map or a Set, which cannot be frozen; use arrays');
  }
  let sum = 0;
  if (Array.isArray(value)) {
    for (const item of value) if (typeof item === 'object') sum = Math.imul(sum, 31) + seal(item);
  } else {
    const fields = value as Record<string, unknown>;
    for (const name in fields) {
      const field = fields[name];
      if (typeof field === 'object') sum = Math.imul(sum, 31) + seal(field);
    }
  }
  if (!Object.isFrozen(value)) Object.freeze(value);
  return sum | 0;
}

/** Returns the FNV-1a hash of some bytes. For speed, skips most bytes after the first kilobyte. */
function checksum(bytes: Uint8Array): number {
  let h = 0x811c9dc5 ^ bytes.length;
  const dense = Math.min(bytes.length, 1024);
  for (let index = 0; index < dense; index++) h = Math.imul(h ^ (bytes[index] as number), 0x01000193);
  for (let index = dense; index < bytes.length; index += 8) h = Math.imul(h ^ (bytes[index] as number), 0x01000193);
  return h;
}
