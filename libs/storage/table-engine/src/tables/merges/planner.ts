import { compareBytes } from '@synod/runtime';
import type { Bounds } from '../record';
import type { Run } from '../run';
import type { TableForm } from '../run-writer';
import type { TableFolder } from '../table-folder';
import { TABLES_PER_COMMIT } from './compaction';
import { pickRuns } from './compaction-policy';
import { formFor, pickPlainRun } from './compression-policy';
import { garbageOf, pickRange, type RangePlan } from './garbage-policy';

/** Free space that the store leaves to the logs on its disk, in tables. A table can wait for room, but a failed log ends its process. */
export const SPARE_TABLES = 2;
/** Free space that merges need in order to make room, in tables. */
export const WORKSPACE_TABLES = 16;
/** Largest merge of a key range: a share of the store, within two numbers of tables. Until its commit, the range is on the disk twice. */
const RANGE_LIMIT = { share: 1 / 8, tablesMin: 12, tablesMax: 64 };
/**
 * Share of garbage in the whole store from which the best range is merged, whatever that costs. The copies of running merges weigh more
 * in a small store, so it has less room for garbage.
 */
const STORE_SHARES = { small: 1 / 6, large: 1 / 4 };
/** Garbage that is no reason for haste even in a small store, in tables. */
const BEHIND_TABLES_MIN = 4;
/** Share of garbage from which a range is merged. While writes go on, waiting makes the merge cheaper. */
const RANGE_SHARES = { busy: 1 / 2, quiet: 1 / 16 };
/** Garbage that stays even on a full disk, in tables. */
const RECLAIM_TABLES_MIN = 1 / 8;
/** Bytes that a merge copies in the time that a read needs to pass a tombstone. */
const TOMBSTONE_BYTES = 256;
const SLOW_RANGES_MAX = 64;

/** Merge of whole runs, or of a key range. `bytes` is the disk space that it needs while it runs, if nothing compresses. */
export type Plan = RangePlan | (Omit<RangePlan, 'bounds'> & { readonly bounds?: undefined; readonly form: TableForm });

export interface Conditions {
  /** Free disk space that no running merge has claimed. */
  readonly freeBytes: number;
  readonly load: keyof typeof RANGE_SHARES;
  readonly writes: 'busy' | 'idle';
  readonly mayCompress: boolean;
  readonly isHeld: (run: Run) => boolean;
}

/**
 * Chooses the next merge. In order of urgency: runs that have piled up, ranges in which tombstones slow reads down, garbage, and plain runs.
 * Invariant `merges-fit`: a merge begins only if the disk has room for it, including the tables that snapshots keep afterwards.
 */
export class Planner {
  /** Ranges in which reads have passed tombstones, and the cost of those reads in copied bytes. The latest stands last. */
  private slowRanges: { readonly bounds: Bounds; readonly costBytes: number }[] = [];
  /** Whether the latest choice has put off a merge until a snapshot ends. */
  awaitsSnapshot = false;
  private round = 0;
  /** Circumstances of the last search, if it found no range worth its merge. */
  private fruitless: { readonly garbage: number; readonly shareMin: number } | undefined;

  constructor(
    private readonly folder: TableFolder,
    private readonly tableBytes: number,
    private readonly reserveBytes: number,
  ) {}

  /** Whether the writers add garbage faster than the merges free it. */
  get isBehind(): boolean {
    const { runs } = this.folder;
    return garbageOf(runs) > Math.max(this.garbageLimit(runs), BEHIND_TABLES_MIN * this.tableBytes);
  }

  next(conditions: Conditions): Plan | undefined {
    const { freeBytes, isHeld } = conditions;
    const { runs } = this.folder;
    this.awaitsSnapshot = false;
    const firstHeld = runs.findIndex(isHeld);
    const oldest = runs.slice(runs.findLastIndex(isHeld) + 1);
    return (
      this.forRuns(firstHeld < 0 ? runs : runs.slice(0, firstHeld), conditions) ??
      (firstHeld < 0 ? this.forReads(freeBytes) : undefined) ??
      this.forGarbage(oldest, conditions) ??
      (firstHeld < 0 ? this.forCompression(conditions) : undefined)
    );
  }

  /**
   * Counts the tombstones that a read has passed. Returns true once such reads have cost as much as the merge of their range.
   * Source: RocksDB's `CompactOnDeletionCollector`, and Pebble's read-triggered compactions.
   */
  countTombstones(bounds: Bounds, count: number): boolean {
    const index = this.slowRanges.findIndex(
      ({ bounds: { start, end } }) => compareBytes(start, bounds.end) < 0 && compareBytes(bounds.start, end) < 0,
    );
    const [earlier] = index < 0 ? [] : this.slowRanges.splice(index, 1);
    const costBytes = (earlier?.costBytes ?? 0) + count * TOMBSTONE_BYTES;
    if (this.slowRanges.push({ bounds, costBytes }) > SLOW_RANGES_MAX) this.slowRanges.shift();
    const hasPassedStep = Math.floor(costBytes / this.tableBytes) > (earlier?.costBytes ?? 0) / this.tableBytes;
    return hasPassedStep && costBytes >= this.planFor(bounds).bytes;
  }

  /** Reports whether snapshots may keep the tables that a merge replaces. Such tables get up to half of the room above the reserve. */
  mayReplace({ inputs, bounds }: Omit<Plan, 'bytes'>, freeBytes: number): boolean {
    const keptBytes = this.folder.bytesKeptBySnapshots(inputs, bounds);
    return keptBytes === 0 || this.folder.retainedBytes + 2 * keptBytes <= this.roomOf(freeBytes);
  }

  private forRuns(runs: readonly Run[], { freeBytes, mayCompress }: Conditions): Plan | undefined {
    // If a merge does not fit, one without its oldest run may.
    for (let inputs = pickRuns(runs); inputs !== undefined; inputs = pickRuns(inputs.slice(0, -1))) {
      const plan = this.planOfRuns(inputs, mayCompress ? formFor(inputs, this.folder.sizes) : 'plain');
      if (this.fits(plan, freeBytes)) return plan;
    }
    return undefined;
  }

  private forCompression({ freeBytes, mayCompress, writes }: Conditions): Plan | undefined {
    const run = mayCompress ? pickPlainRun(this.folder.runs, this.folder.sizes, writes) : undefined;
    const plan = run && this.planOfRuns([run], 'compressed');
    return plan !== undefined && this.fits(plan, freeBytes) ? plan : undefined;
  }

  private planOfRuns(inputs: readonly Run[], form: TableForm): Plan {
    return { inputs, form, bytes: Math.min(bytesOf(inputs), (TABLES_PER_COMMIT + inputs.length) * this.tableBytes) };
  }

  private forReads(freeBytes: number): Plan | undefined {
    for (const range of this.slowRanges) {
      if (range.costBytes < this.tableBytes) continue;
      const plan = this.planFor(range.bounds);
      if (range.costBytes < plan.bytes) continue;
      this.slowRanges = this.slowRanges.filter((other) => other !== range);
      // The tombstones may be in a memtable, or merged already.
      const hasTombstones = plan.inputs.some((run) =>
        run.within(plan.bounds).tables.some(({ summary }) => summary.removalCount > 0),
      );
      if (hasTombstones && plan.bytes <= this.rangeBytesMax(freeBytes) && this.fits(plan, freeBytes)) return plan;
    }
    return undefined;
  }

  private forGarbage(runs: readonly Run[], { freeBytes, load }: Conditions): Plan | undefined {
    const { tableBytes } = this;
    const garbage = garbageOf(runs);
    const isUrgent =
      garbage > Math.min(this.garbageLimit(runs), Math.max(RECLAIM_TABLES_MIN * tableBytes, this.roomOf(freeBytes)));
    const shareMin = isUrgent ? 0 : RANGE_SHARES[load];
    const isRepeat =
      !isUrgent && this.fruitless?.shareMin === shareMin && Math.abs(garbage - this.fruitless.garbage) < tableBytes;
    if (garbage === 0 || isRepeat) return undefined;
    this.fruitless = { garbage, shareMin };
    return pickRange({
      runs,
      tableBytes,
      bytesMax: this.rangeBytesMax(freeBytes),
      shareMin,
      round: this.round++,
      isAffordable: (candidate) => {
        this.fruitless = undefined;
        return this.fits(candidate, freeBytes);
      },
    });
  }

  private garbageLimit(runs: readonly Run[]): number {
    const bytes = bytesOf(runs);
    return Math.max(STORE_SHARES.small * bytes, STORE_SHARES.large * bytes - RANGE_LIMIT.tablesMin * this.tableBytes);
  }

  private planFor(bounds: Bounds): RangePlan {
    const inputs = this.folder.runs;
    return { bounds, inputs, bytes: inputs.reduce((sum, run) => sum + run.overlapBytes(bounds), 0) };
  }

  private fits(plan: Plan, freeBytes: number): boolean {
    if (plan.bytes + SPARE_TABLES * this.tableBytes > freeBytes) return false;
    if (this.mayReplace(plan, freeBytes)) return true;
    this.awaitsSnapshot = true;
    return false;
  }

  private rangeBytesMax(freeBytes: number): number {
    const { tableBytes } = this;
    const { share, tablesMin, tablesMax } = RANGE_LIMIT;
    return Math.min(
      Math.max(tablesMin * tableBytes, share * bytesOf(this.folder.runs)),
      tablesMax * tableBytes,
      (WORKSPACE_TABLES * tableBytes + this.roomOf(freeBytes)) / 2,
    );
  }

  /** Returns the free space that garbage may take. */
  private roomOf(freeBytes: number): number {
    return Math.max(0, freeBytes - this.reserveBytes - WORKSPACE_TABLES * this.tableBytes);
  }
}

function bytesOf(runs: readonly Run[]): number {
  return runs.reduce((sum, run) => sum + run.bytes, 0);
}
