interface Keyed {
  readonly key: Buffer;
}

/** Number of keys with each hash, up to 2. All cells are 0 between calls. */
const counts = new Uint8Array(1 << 16);

/**
 * Returns the index of the first item whose key an earlier item has too; -1 if all keys differ. A set of strings costs half a microsecond
 * for each key, so only keys that share their hash enter one.
 */
export function indexOfRepeatedKey(items: readonly Keyed[]): number {
  if (items.length < 2) return -1;
  const hashes = items.map(hashOf);
  for (const hash of hashes) counts[hash] = counts[hash] === 0 ? 1 : 2;
  let seen: Set<string> | undefined;
  let repeated = -1;
  for (let index = 0; index < items.length && repeated < 0; index++) {
    if (counts[hashes[index] as number] === 1) continue;
    const name = (items[index] as Keyed).key.toString('latin1');
    seen ??= new Set();
    if (seen.has(name)) repeated = index;
    seen.add(name);
  }
  for (const hash of hashes) counts[hash] = 0;
  return repeated;
}

/** Returns 16 bits of the key's FNV-1a hash. */
function hashOf({ key }: Keyed): number {
  let hash = 0x811c_9dc5 | 0;
  for (let at = 0, { length } = key; at < length; at++) hash = Math.imul(hash ^ (key[at] as number), 0x0100_0193);
  return (hash ^ (hash >>> 16)) & 0xffff;
}
