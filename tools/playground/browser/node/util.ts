// Stands in for `node:util`.

/** Compares plain data: primitives, arrays, byte arrays and objects made of these. */
export function isDeepStrictEqual(a: unknown, b: unknown): boolean {
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return Object.is(a, b);
  const [ours, theirs] = [Object.entries(a), new Map(Object.entries(b))];
  return (
    Object.getPrototypeOf(a) === Object.getPrototypeOf(b) &&
    ours.length === theirs.size &&
    ours.every(([key, value]) => theirs.has(key) && isDeepStrictEqual(value, theirs.get(key)))
  );
}
