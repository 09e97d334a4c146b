import type { Entry, KeyRange } from '@synod/runtime';

/** Seeded generator of numbers (xorshift). */
export class Dice {
  private state: number;

  constructor(seed: number) {
    this.state = Math.imul(seed, 0x9e37_79b9) | 1;
  }

  below(limit: number): number {
    this.state ^= this.state << 13;
    this.state ^= this.state >>> 17;
    this.state ^= this.state << 5;
    return Math.floor(((this.state >>> 0) / 2 ** 32) * limit);
  }
}

/**
 * Model of a store: the version of each of its numbered keys, or 0 if the key is absent. Keys and values follow from these numbers, so the
 * model stays small and a copy is cheap.
 */
export class ModelRows {
  constructor(readonly versions: Uint32Array) {}

  /** Returns key number `index`. Keys sort by their numbers. Every second key extends the key before it, and a few are long. */
  static key(index: number): Buffer {
    const stem = `k${String(index >> 1).padStart(7, '0')}`;
    return Buffer.from(index % 2 === 0 ? stem : stem.padEnd(index % 501 === 1 ? 1_900 : 9 + (index % 7), '\0'));
  }

  /** Returns a value that names its key and version. Most values are small, and a few are larger than a block. */
  static value(index: number, version: number): Buffer {
    const size = version % 997 === 0 ? version % 20_000 : version % 300;
    return Buffer.alloc(size, `v${index}.${version};`);
  }

  copy(): ModelRows {
    return new ModelRows(this.versions.slice());
  }

  get(index: number): Buffer | undefined {
    const version = this.versions[index] as number;
    return version === 0 ? undefined : ModelRows.value(index, version);
  }

  /** Returns the range from key `low` up to key `high`, and the entries that a store must yield for it. */
  scan(low: number, high: number, reverse: boolean): { range: KeyRange; entries: Iterator<Entry, undefined> } {
    const range = { start: ModelRows.key(low), end: ModelRows.key(high), reverse };
    return { range, entries: this.entries(low, high, reverse) };
  }

  private *entries(low: number, high: number, reverse: boolean): Generator<Entry, undefined> {
    for (let step = 0; step < high - low; step++) {
      const index = reverse ? high - 1 - step : low + step;
      const value = this.get(index);
      if (value !== undefined) yield { key: ModelRows.key(index), value };
    }
  }
}
