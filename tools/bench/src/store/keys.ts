/** Function that returns the index of a random key. */
export type Draw = () => number;

const FILL_INFLIGHT = 4_096;

export function uniform(count: number): Draw {
  return () => Math.floor(Math.random() * count);
}

/** Returns a skewed distribution as in YCSB: key `n` is drawn with a probability proportional to `1 / n^0.99`. */
export function zipf(count: number): Draw {
  let sum = 0;
  const cumulative = Float64Array.from({ length: count }, (_, index) => (sum += (index + 1) ** -0.99));
  return () => {
    const target = Math.random() * sum;
    let [low, high] = [0, count - 1];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((cumulative[middle] ?? sum) < target) low = middle + 1;
      else high = middle;
    }
    return low;
  };
}

/** Calls `write` for each index in `[0, count)`, with many calls in flight. */
export async function fill(
  count: number,
  write: (index: number) => Promise<unknown>,
  inflight = FILL_INFLIGHT,
): Promise<void> {
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < count) await write(next++);
  };
  await Promise.all(Array.from({ length: inflight }, worker));
}

/** Returns the number of keys that follows the pattern of rows on the command line; undefined for the benchmark's default. */
export function keyCountOf(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  if (!/^[1-9]\d*000$/.test(text)) throw new Error(`the number of keys is ${text}: give a multiple of 1000`);
  return Number(text);
}
