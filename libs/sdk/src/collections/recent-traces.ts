import { PAGE_RECORDS } from '@synod/records';

/** Remembers texts about the latest results of a connection, by the packed keys of their rows. */
export class RecentTraces {
  /** Two generations, of which the older is dropped as a whole. To drop the oldest key of one map costs 8 µs for each result. */
  private newer = new Map<string, Set<string>>();
  private older = new Map<string, Set<string>>();
  /** Number of results that have added a trace to `newer`. */
  private count = 0;

  get isEmpty(): boolean {
    return this.count === 0;
  }

  of(id: string): Set<string>[] {
    return [this.newer.get(id), this.older.get(id)].filter((traces) => traces !== undefined);
  }

  add(id: string, traces: readonly string[]): void {
    if (traces.every((trace) => this.newer.get(id)?.has(trace))) return;
    if (this.count === PAGE_RECORDS.max) {
      this.older = this.newer;
      this.newer = new Map();
      this.count = 0;
    }
    const known = this.newer.get(id) ?? new Set();
    for (const trace of traces) known.add(trace);
    this.newer.set(id, known);
    this.count++;
  }
}
