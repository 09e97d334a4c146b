// A walk shares its node with other requests. So it takes its entries in batches, counts its work, and pauses after each slice.
import type { StepView } from '../step-view';
import { ITEMS_MAX } from './pushdown/batch';
import { RECORDS_PER_LOOK, WORK } from './record-test';

/** Number of entries that a step takes at a time, if it needs no record. */
const ENTRIES_MAX = 10_000;
/** Number of entries that the walk of a parent takes first. Most parents have few, and a node fits only so many rows into a slice. */
export const PARENT_ENTRIES = 32;
/** Number of entries that cost as much as a request to a holder. A filtered batch takes so many more, and its holders stop in time. */
const REQUEST_ENTRIES = 256;
/** Number of records in the first read, and limits of the later ones, which know the records' size. */
const READ = { firstRows: 128, rowsMax: ITEMS_MAX, bytes: 1 << 20 } as const;
/** Factor by which a batch overestimates the entries that will not match. A few more rows cost less than another read. */
const WASTE_MARGIN = 1.1;

/** Facts about a walk that decide the sizes of its batches. */
export interface WalkTraits {
  /** Whether the walk is one of the many in a relation's step. */
  readonly isOfParent: boolean;
  /** Source of the fields that the walk tests and returns. */
  readonly reads: 'nothing' | 'copies' | 'records';
  /** Whether each batch needs a request to learn which of its records fail the filter. */
  readonly filtersAtHolders: boolean;
}

/** Sizes the batches of one walk, and decides when it pauses. */
export class Pacing {
  /** Units of work of all steps. */
  work = 0;
  /** Number of records to read next. */
  readRows: number;
  /** Number of records that the latest read has shown. */
  located = 0;
  private locatedBytes = 0;
  private stepBeganAt = 0;
  private pausedAt = 0;
  /** Number of entries to take next, if the walk needs no record. */
  private entriesMax: number;
  /** Number of entries by which a batch exceeds its estimate. */
  private readonly spareEntries: number;

  constructor(
    private readonly view: Pick<StepView, 'pause' | 'isLate'>,
    private readonly traits: WalkTraits,
  ) {
    this.entriesMax = traits.isOfParent ? PARENT_ENTRIES : ENTRIES_MAX;
    this.spareEntries = traits.filtersAtHolders && !traits.isOfParent ? REQUEST_ENTRIES : 0;
    this.readRows = (traits.reads === 'copies' ? READ.rowsMax : READ.firstRows) + this.spareEntries;
  }

  get isStepOver(): boolean {
    return this.work - this.stepBeganAt >= WORK.step;
  }

  /** Mean size of the records in the latest read. */
  get recordBytes(): number {
    return this.locatedBytes / Math.max(1, this.located);
  }

  beginStep(): void {
    this.stepBeganAt = this.work;
    this.pausedAt = this.work;
  }

  /** Estimates the number of entries that give the missing matches, from the share that has matched so far. */
  batchSize(missing: number, matched: number, examined: number): number {
    const wastePerMatch = (WASTE_MARGIN * (examined - matched)) / Math.max(1, matched);
    const estimate = missing > 0 ? Math.ceil(missing * (1 + wastePerMatch)) : examined + 1;
    return Math.min(estimate + this.spareEntries, this.traits.reads === 'nothing' ? this.entriesMax : this.readRows);
  }

  /** Pauses early between two batches, because the garbage collector copies all rows that are held during a wait. */
  beforeBatch(): Promise<void> | undefined {
    this.entriesMax = ENTRIES_MAX;
    return 2 * (this.work - this.pausedAt) >= WORK.slice ? this.pause() : undefined;
  }

  /** Notes that the records come with their entries, in pages that the view bounds. */
  noteLoadedRecords(): void {
    this.readRows = READ.rowsMax;
  }

  beginRead(): void {
    this.located = 0;
    this.locatedBytes = 1;
  }

  /** Counts a record of the present read. Reports whether the slice has used up its time. */
  noteRecord(bytes: number): boolean {
    this.locatedBytes += bytes;
    this.located++;
    return this.located % RECORDS_PER_LOOK === 0 && this.view.isLate?.() === true;
  }

  endRead(): void {
    this.readRows = Math.min(READ.rowsMax, Math.ceil((READ.bytes * this.located) / this.locatedBytes));
  }

  pauseIfDue(isLate: boolean): Promise<void> | undefined {
    return isLate || this.work - this.pausedAt >= WORK.slice ? this.pause() : undefined;
  }

  private pause(): Promise<void> | undefined {
    this.pausedAt = this.work;
    return this.view.pause?.();
  }
}
