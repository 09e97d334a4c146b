// Source: Bloom, "Space/Time Trade-offs in Hash Coding with Allowable Errors", CACM 1970; all probes derive from one hash, as in Kirsch and
// Mitzenmacher, "Less Hashing, Same Performance", ESA 2006. Filters are stored, so none of this may change without a new table format.

/** With these two numbers, a filter passes about 1% of the absent keys. */
const BITS_PER_KEY = 10;
const PROBES = 6;

/** Hashes the bytes from `start` to `end`: FNV-1a, then the final mix of MurmurHash3. */
export function hashKey(bytes: Uint8Array, start: number, end: number): number {
  let hash = 0x811c_9dc5 | 0;
  for (let i = start; i < end; i++) hash = Math.imul(hash ^ (bytes[i] as number), 0x0100_0193);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85eb_ca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2_ae35);
  return hash ^ (hash >>> 16);
}

/** Returns the Bloom filter of a set of keys, given by their hashes. */
export function buildFilter(hashes: readonly number[]): Uint8Array {
  const filter = new Uint8Array(8 + Math.ceil((hashes.length * BITS_PER_KEY) / 8));
  const bitCount = 8 * filter.length;
  for (const hash of hashes) {
    for (let probe = 0, stride = strideOf(hash); probe < PROBES; probe++) {
      const bit = ((hash + Math.imul(probe, stride)) & 0x7fff_ffff) % bitCount;
      filter[bit >> 3] = (filter[bit >> 3] as number) | (1 << (bit & 7));
    }
  }
  return filter;
}

/** Returns false only if the key with this hash is certainly not in the filter's set. */
export function mayContain(filter: Uint8Array, hash: number): boolean {
  const bitCount = 8 * filter.length;
  for (let probe = 0, stride = strideOf(hash); probe < PROBES; probe++) {
    const bit = ((hash + Math.imul(probe, stride)) & 0x7fff_ffff) % bitCount;
    if (((filter[bit >> 3] as number) & (1 << (bit & 7))) === 0) return false;
  }
  return true;
}

/** Returns the distance between the probes of a key. */
function strideOf(hash: number): number {
  return (hash >>> 17) | (hash << 15);
}
