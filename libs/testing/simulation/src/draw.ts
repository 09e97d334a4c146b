import type { Random } from '@synod/runtime';

/** 2^32 divided by the golden ratio. Multiplying by it spreads consecutive counters over the whole range. */
const GOLDEN = 0x9e3779b9;

/**
 * Mixes the bits of a 32-bit integer with the finalizer of MurmurHash3 (Appleby). Each input bit changes each output bit with probability
 * one half.
 */
function avalanche(word: number): number {
  let h = word;
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return h ^ (h >>> 16);
}

/** Returns the 32-bit FNV-1a hash of a text, over its UTF-16 code units. */
export function hashText(text: string): number {
  let h = 0x811c9dc5;
  for (let index = 0; index < text.length; index++) h = Math.imul(h ^ text.charCodeAt(index), 0x01000193);
  return avalanche(h);
}

/**
 * Returns the `n`-th 32-bit number in a node's or link's random sequence. The function is stateless, so removing a fault from a run leaves
 * other random choices unchanged.
 * @param seed integer from 0 to 2^53 − 1
 * @param stream purpose of the sequence, such as `net`, `disk`, `nemesis` or `workload`
 * @param entity name of the node or link
 */
export function draw(seed: number, stream: string, entity: string, n: number): number {
  return new Draws(seed, stream, entity).at(n);
}

/** Sequence of random numbers. The same constructor arguments always give the same sequence. */
export class Draws implements Random {
  private readonly high: number;
  private readonly low: number;
  private n = 0;

  constructor(seed: number, stream: string, entity: string) {
    const seedLow = seed >>> 0;
    const seedHigh = Math.floor(seed / 4294967296) >>> 0;
    this.high = avalanche(avalanche(seedLow ^ GOLDEN) ^ hashText(stream));
    this.low = avalanche(avalanche(this.high ^ seedHigh) + hashText(entity));
  }

  /** Returns the `n`th 32-bit number of the pseudo-random sequence. The same `n` always gives the same number. */
  at(n: number): number {
    return avalanche(avalanche(this.low + Math.imul(n, GOLDEN)) ^ this.high) >>> 0;
  }

  /** Number of random values drawn so far. */
  get count(): number {
    return this.n;
  }

  next(): number {
    return this.at(this.n++);
  }

  /** Returns a uniform integer in `[0, bound)`. `bound` is from 1 to 2^32. */
  below(bound: number): number {
    return Math.floor((this.next() / 4294967296) * bound);
  }

  /** Returns a uniform integer in `[low, high]`. */
  between(low: number, high: number): number {
    return low + this.below(high - low + 1);
  }

  /** Returns true with probability `numerator / denominator`. Both must be integers. */
  chance(numerator: number, denominator: number): boolean {
    return this.below(denominator) < numerator;
  }

  /** Returns an exponentially distributed integer, capped at ten times the mean. */
  exponential(mean: number): number {
    if (mean <= 0) return 0;
    // JavaScript engines may differ in the last bits of a logarithm. Rounding keeps the difference out of the trace.
    const value = Math.round(-mean * Math.log(1 - this.next() / 4294967296));
    return Math.min(value, 10 * mean);
  }

  /** Returns a log-uniform random integer in `[low, high]`: results from 1 to 10 are as frequent as results from 100 to 1,000. */
  logUniform(low: number, high: number): number {
    return Math.round(low * Math.pow(high / low, this.next() / 4294967296));
  }

  /** Returns a random item. All items have the same probability. */
  pick<T>(items: readonly T[]): T {
    const item = items[this.below(items.length)];
    if (item === undefined) throw new RangeError('cannot pick from an empty list');
    return item;
  }

  /** Returns the items in random order, in a new array. */
  shuffled<T>(items: readonly T[]): T[] {
    const result = [...items];
    for (let end = result.length; end > 1; end--) {
      const chosen = this.below(end);
      const last = result[end - 1] as T;
      result[end - 1] = result[chosen] as T;
      result[chosen] = last;
    }
    return result;
  }

  bytes(length: number): Buffer {
    const result = Buffer.alloc(length);
    for (let index = 0; index < length; index++) result[index] = this.next() & 0xff;
    return result;
  }
}
