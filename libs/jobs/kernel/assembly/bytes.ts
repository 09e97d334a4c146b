// Comparison and hashing of byte strings, 16 bytes at a time.

/** Loads the first `size` bytes of a string, at most 16, into a SIMD vector. The rest of the vector is zero. */
export function loadPrefix(start: usize, size: usize): v128 {
  const positions = i8x16(0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15);
  return v128.and(v128.load(start), i8x16.lt_s(positions, i8x16.splat(i8(min<usize>(size, 16)))));
}

/** Returns the number of leading bytes that two strings share, at most `size`. */
export function sharedSize(a: usize, b: usize, size: usize): usize {
  for (let at: usize = 0; at < size; at += 16) {
    const different = i8x16.bitmask(i8x16.ne(v128.load(a + at), v128.load(b + at)));
    if (different != 0) return min(at + usize(ctz(different)), size);
  }
  return size;
}

export function equal(a: usize, aSize: usize, b: usize, bSize: usize): bool {
  return aSize == bSize && (a == b || sharedSize(a, b, aSize) == aSize);
}

/** Compares two strings in unsigned byte order. Returns a negative number, 0 or a positive number. */
export function compare(a: usize, aSize: usize, b: usize, bSize: usize): i32 {
  const size = min(aSize, bSize);
  const at = sharedSize(a, b, size);
  return at == size ? i32(aSize - bSize) : i32(load<u8>(a + at)) - i32(load<u8>(b + at));
}

/** Scrambles the bits of a number. Different numbers give different results. */
export function mix(bits: u64): u64 {
  const product = (bits ^ (bits >> 32)) * 0xd6e8feb86659fd93;
  return product ^ (product >> 29);
}

export function hashVector(seed: u64, bytes: v128): u64 {
  return mix(mix(seed ^ i64x2.extract_lane(bytes, 0)) + i64x2.extract_lane(bytes, 1));
}

export function hashBytes(start: usize, size: usize): u64 {
  let hash = mix(size + 1);
  for (let at: usize = 0; at < size; at += 16) hash = hashVector(hash, loadPrefix(start + at, size - at));
  return hash;
}

/** Returns the hash that chooses a key's partition: FNV-1a with the finalizer of MurmurHash3. It must be the same in every release. */
export function partitionHash(start: usize, size: usize): u32 {
  let hash: u32 = 0x811c9dc5;
  for (let at: usize = 0; at < size; at++) hash = (hash ^ load<u8>(start + at)) * 0x01000193;
  hash = (hash ^ (hash >> 16)) * 0x85ebca6b;
  hash = (hash ^ (hash >> 13)) * 0xc2b2ae35;
  return hash ^ (hash >> 16);
}
