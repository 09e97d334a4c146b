import { partitionPoint } from '@synod/runtime';
import type { Revision } from './requests';

/** Maximum number of runs. They take about 1 MiB with usual keys, and 24 MiB with the longest. */
const RUNS_MAX = 8_192;
/** Maximum number of recent creations and deletions. At least half as many are kept. */
const RECENT_MAX = 4_096;

/** Range `[start, end)` without a live key. Keys are Latin-1 text, which sorts like the bytes and holds on to no buffer. */
interface Run {
  readonly start: string;
  readonly end: string;
  /** Estimated number of tombstones. It only decides which runs are evicted. */
  readonly weight: number;
}

interface KeyChange {
  readonly kind: 'created' | 'deleted';
  readonly key: string;
  readonly revision: Revision;
}

/**
 * Cache of the key ranges that hold only tombstones, so that a read can skip them. Every holder of a lock leaves a tombstone, which stays
 * until a compaction. Reads report the runs that they find. A creation splits a run, and the key's deletion joins the parts again.
 *
 * Invariant `runs-hide-no-key`: no key in a run exists at the newest revision. The cache therefore never changes a result, and may differ
 * between members. A read of an earlier revision corrects for the recent changes, or does without the cache.
 */
export class DeletedRuns {
  /** Number of deletions since the start that have not joined a run. */
  strayCount = 0;
  /** Disjoint runs in key order. */
  private runs: Run[] = [];
  private readonly recent: KeyChange[] = [];
  /** Revision after which `recent` is complete; undefined until the first change or run. */
  private recentAfter: Revision | undefined;

  /** Records a change. Must be called before any read can see the change. */
  record(kind: KeyChange['kind'], key: Buffer, revision: Revision): void {
    const change = { kind, key: key.toString('latin1'), revision };
    this.recentAfter ??= revision - 1n;
    if (this.recent.push(change) > RECENT_MAX) this.recentAfter = this.recent.splice(0, RECENT_MAX / 2).pop()?.revision;
    if (kind === 'created') this.split(change.key);
    else if (!this.join(change.key)) this.strayCount++;
  }

  /**
   * Records that no key from `first` to before `limit` exists in the state at `revision`.
   * @param count number of tombstones that the read has visited there
   */
  learn(first: Buffer, limit: Buffer, count: number, revision: Revision): void {
    this.recentAfter ??= revision;
    const later = this.changesAfter(revision);
    if (later === undefined) return;
    const [start, end] = [first.toString('latin1'), limit.toString('latin1')];
    this.add({ start, end, weight: count });
    for (const { kind, key } of later) {
      if (key < start || key >= end) continue;
      if (kind === 'created') this.split(key);
      else this.join(key);
    }
  }

  /** Returns the key at which a read of `revision` can continue after a tombstone; undefined if the read can skip nothing. */
  skipFrom(tombstone: Buffer, revision: Revision): Buffer | undefined {
    const from = tombstone.toString('latin1');
    const run = this.runs[this.indexAfter(from)];
    if (run === undefined || run.start > from) return undefined;
    const later = this.changesAfter(revision);
    if (later === undefined) return undefined;
    const end = later.reduce((least, { key }) => (key > from && key < least ? key : least), run.end);
    return Buffer.from(end, 'latin1');
  }

  /** Returns the changes after a revision; undefined if some are no longer known. */
  private changesAfter(revision: Revision): KeyChange[] | undefined {
    if (this.recentAfter === undefined || revision < this.recentAfter) return undefined;
    return this.recent.slice(this.recent.findLastIndex((change) => change.revision <= revision) + 1);
  }

  private split(key: string): void {
    const index = this.indexAfter(key);
    const run = this.runs[index];
    if (run === undefined || run.start > key) return;
    const parts = [
      { start: run.start, end: key },
      { start: `${key}\0`, end: run.end },
    ].filter(({ start, end }) => start < end);
    this.runs.splice(index, 1, ...parts.map(({ start, end }) => ({ start, end, weight: run.weight / parts.length })));
    this.evict();
  }

  /** Adds a deleted key to the runs that touch it, and reports whether there are any. */
  private join(key: string): boolean {
    const index = this.indexAfter(key);
    const end = `${key}\0`;
    const touches = this.runs[index - 1]?.end === key || this.runs[index]?.start === end;
    if (touches) this.add({ start: key, end, weight: 1 });
    return touches;
  }

  /** Adds a run, and merges it with those that it overlaps or touches. */
  private add({ start, end, weight }: Run): void {
    const { runs } = this;
    const first = partitionPoint(runs.length, (index) => (runs[index] as Run).end < start);
    const limit = partitionPoint(runs.length, (index) => (runs[index] as Run).start <= end);
    for (const run of runs.slice(first, limit)) {
      if (run.start < start) start = run.start;
      if (run.end > end) end = run.end;
      weight += run.weight;
    }
    runs.splice(first, limit - first, { start, end, weight });
    this.evict();
  }

  /** Drops the lighter half of the runs if there are too many. */
  private evict(): void {
    if (this.runs.length <= RUNS_MAX) return;
    const kept = new Set([...this.runs].sort((a, b) => b.weight - a.weight).slice(0, RUNS_MAX / 2));
    this.runs = this.runs.filter((run) => kept.has(run));
  }

  /** Returns the index of the first run that ends after a key. */
  private indexAfter(key: string): number {
    return partitionPoint(this.runs.length, (index) => (this.runs[index] as Run).end <= key);
  }
}
