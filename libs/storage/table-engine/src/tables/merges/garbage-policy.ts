// Choice of the key range whose merge frees the most space for the bytes that it copies.
// Source: the greedy cleaner in Rosenblum and Ousterhout, "The Design and Implementation of a Log-Structured File System", 1992, §3.5.
// Differs from the paper: only a sample of the ranges is rated, so that the time of a choice does not grow with the store.

import { compareBytes, STORE_KEY_BYTES_MAX, successor } from '@synod/runtime';
import { ALL_KEYS, type Bounds } from '../record';
import type { Run } from '../run';

/** Number of places that are rated. The chance of a place is in proportion to its garbage. */
const SAMPLES = 12;
/** Sizes of the ranges around each place: the number of full tables on either side, in the densest run. */
const REACHES = [0, 1, 3, 8, 20];
/** Cost of a merge besides its tables, in tables. */
const COMMIT_TABLES = 1 / 4;
const GOLDEN_RATIO = (Math.sqrt(5) - 1) / 2;
const BEYOND_ALL_KEYS = Buffer.alloc(STORE_KEY_BYTES_MAX + 1, 0xff);

export interface RangePlan {
  readonly bounds: Bounds;
  /** Oldest runs of the store, newest first. */
  readonly inputs: readonly Run[];
  /** Size of the tables that the merge replaces. It writes no more than that. */
  readonly bytes: number;
}

export interface GarbageSearch {
  /** Oldest runs of the store, newest first. */
  readonly runs: readonly Run[];
  readonly tableBytes: number;
  /** Size of a merge that only the smallest ranges may exceed. */
  readonly bytesMax: number;
  /** Share of garbage that a range must exceed. */
  readonly shareMin: number;
  /** Number of the search. Each search rates other places. */
  readonly round: number;
  readonly isAffordable: (plan: RangePlan) => boolean;
}

/** Returns the estimated size of the records that were replaced or removed, and of their tombstones. */
export function garbageOf(runs: readonly Run[]): number {
  return runs.slice(0, -1).reduce((sum, run) => sum + run.shadowedBytes, 0);
}

export function pickRange(search: GarbageSearch): RangePlan | undefined {
  const { runs, tableBytes, bytesMax, round, isAffordable } = search;
  let best: RangePlan | undefined;
  let bestShare = search.shareMin;
  for (const key of sampleGarbage(runs, round)) {
    for (const reach of REACHES) {
      const bounds = rangeAround(runs, key, reach * tableBytes);
      let [bytes, garbage] = [0, 0];
      // A new run often adds a whole table to the cost, and little garbage. It is then left out.
      for (let first = runs.length - 1; first >= 0; first--) {
        const run = runs[first] as Run;
        bytes += run.overlapBytes(bounds);
        if (reach > 0 && bytes > bytesMax) break;
        if (first < runs.length - 1) garbage += run.shadowedIn(bounds);
        const share = Math.min(garbage, bytes) / (bytes + COMMIT_TABLES * tableBytes);
        if (share <= bestShare) continue;
        const plan = { bounds, inputs: runs.slice(first), bytes };
        if (isAffordable(plan)) [best, bestShare] = [plan, share];
      }
    }
  }
  return best;
}

function sampleGarbage(runs: readonly Run[], round: number): Buffer[] {
  const stride = garbageOf(runs) / SAMPLES;
  const keys: Buffer[] = [];
  let offset = ((round * GOLDEN_RATIO) % 1) * stride;
  for (const run of runs.slice(0, -1)) {
    for (; offset < run.shadowedBytes; offset += stride) {
      const key = run.shadowingKeyAt(offset);
      if (keys.at(-1)?.equals(key) !== true) keys.push(key);
    }
    offset -= run.shadowedBytes;
  }
  return keys;
}

/** Returns the widest range that takes from each run the table at `key`, and about `reachBytes` on either side. */
function rangeAround(runs: readonly Run[], key: Buffer, reachBytes: number): Bounds {
  let before: Buffer | undefined;
  let end: Buffer = BEYOND_ALL_KEYS;
  const point = { start: key, end: successor(key) };
  for (const run of runs) {
    let { low, high } = run.overlap(point);
    for (let bytes = 0; bytes < reachBytes;) bytes += run.tables[--low]?.recordBytes ?? Infinity;
    for (let bytes = 0; bytes < reachBytes;) bytes += run.tables[high++]?.recordBytes ?? Infinity;
    const [left, right] = [run.tables[low - 1]?.lastKey, run.tables[high]?.summary.firstKey];
    if (left !== undefined && (before === undefined || compareBytes(left, before) > 0)) before = left;
    if (right !== undefined && compareBytes(right, end) < 0) end = right;
  }
  return { start: before === undefined ? ALL_KEYS.start : successor(before), end };
}
