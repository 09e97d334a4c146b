/** Maximum number of keys per sublist in `SortedKeys`. */
const RUN_LENGTH_MAX = 256;

/**
 * Sorted set of strings, stored as a list of short sorted lists (runs). This is a B-tree with two levels, which is enough for the few
 * thousand keys of a memtable.
 */
export class SortedKeys {
  private readonly runs: string[][] = [];

  /** Adds a key, unless the set contains it already. */
  add(key: string): void {
    const index = Math.max(0, this.lastRunFrom(key));
    const run = this.runs[index];
    if (run === undefined) {
      this.runs.push([key]);
      return;
    }
    const at = countBelow(run, key);
    if (run[at] === key) return;
    run.splice(at, 0, key);
    if (run.length > RUN_LENGTH_MAX) this.runs.splice(index + 1, 0, run.splice(run.length >> 1));
  }

  /** Returns the first key ≥ `key`. */
  atOrAfter(key: string): string | undefined {
    const index = Math.max(0, this.lastRunFrom(key));
    const run = this.runs[index] ?? [];
    return run[countBelow(run, key)] ?? this.runs[index + 1]?.[0];
  }

  /** Returns the first key > `key`. */
  after(key: string): string | undefined {
    const found = this.atOrAfter(key);
    return found === key ? this.atOrAfter(`${key}\0`) : found;
  }

  /** Returns the last key < `key`. */
  before(key: string): string | undefined {
    const index = this.lastRunFrom(key);
    const run = this.runs[index] ?? [];
    return run[countBelow(run, key) - 1] ?? this.runs[index - 1]?.at(-1);
  }

  /** Returns the index of the sorted run in which `key` belongs, or -1 if `key` is lower than all stored keys. */
  private lastRunFrom(key: string): number {
    let low = 0;
    let high = this.runs.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.runs[middle]?.[0] ?? '') <= key) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }
}

function countBelow(run: readonly string[], key: string): number {
  let low = 0;
  let high = run.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((run[middle] ?? '') < key) low = middle + 1;
    else high = middle;
  }
  return low;
}
