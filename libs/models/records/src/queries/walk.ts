import type { Row } from '@synod/messages';
import { compoundPathsOf, matchesAsIndexed, testsOf } from '../conditions/condition';
import { valuesAt } from '../conditions/field-values';
import { type Range, rangeWith } from '../conditions/ranges';
import { listsUnclearRecords } from '../index-paths';
import { decodeEntry, isFirstEntry, type Layout, linkedKey, recordOf } from '../layout';
import { hasFilter, type Plan, sortsInMemory } from '../plans/planner';
import { listingPlace } from '../plans/positions';
import { type Mark, placesOf } from '../plans/runs';
import type { Source } from '../plans/source';
import type { Fields } from '../record-json';
import type { RowView } from '../row-view';
import { Collector } from './collector';
import { FieldPicker } from './field-picker';
import { type Entry, MergedEntries } from './merged-entries';
import { PathGuard } from './path-guard';
import { SAMPLE_RECORDS } from './sample';
import type { Goal, StepLimits, StepResult } from './step';

/**
 * Knowledge that an entry gives without its record. The record `matches` here; counts here if it passes the filter (`untested`); counts at
 * another entry (`repeats`); or only the whole record can tell (`unsure`).
 */
type Verdict = 'matches' | 'untested' | 'repeats' | 'unsure';

/** Units of work: an entry has a fixed cost, and a record costs its bytes for the parser and for each test. */
const WORK = { entry: 256, record: 1_024, slice: 1_500_000, step: 32 << 20 } as const;
/** Number of entries that a step takes at a time, if it needs no record. */
const ENTRIES_MAX = 10_000;
/** Number of records in the first read, and limits of the later ones, which know the records' size. */
const READ = { firstRows: 128, rowsMax: 2_000, bytes: 1 << 20 } as const;
/** Factor by which a batch overestimates the entries that will not match. A few more rows cost less than another read. */
const WASTE_MARGIN = 1.1;

/** Runs the steps of a plan over the rows of a view. Nodes and writing transactions use the same class. */
export class Walk {
  /** First records that a transaction has examined. Advice needs some, and a further read would add to the transaction's conflicts. */
  readonly sample: Row[] = [];
  private readonly entries: MergedEntries;
  private readonly needsRecords: boolean;
  private readonly readsRecords: boolean;
  private readonly workPerByte: number;
  /** For each source: the verdict at a record's first entry in its ranges. */
  private readonly firstVerdicts: readonly Verdict[];
  /** For each source: the parser of the fields that its filter tests. */
  private readonly pickers: readonly FieldPicker[];
  /** For each source: the compound paths of its filter. */
  private readonly filteredPaths: readonly (readonly string[])[];
  private readonly guard: PathGuard;
  private readonly places: (readonly Range[] | undefined)[] = [];
  /** Entries that were taken, and the number of the next one to examine. */
  private batch: Entry[] = [];
  private next = 0;
  private readRows: number = READ.firstRows;

  constructor(
    private readonly view: RowView,
    private readonly layout: Layout,
    private readonly plan: Plan,
    private readonly goal: Goal,
    private mark: Mark | undefined,
  ) {
    const { output, reverse } = goal;
    this.firstVerdicts = plan.sources.map((source, at) =>
      at > 0 || restrictsBeyondRanges(source) ? 'unsure' : hasFilter(source) ? 'untested' : 'matches',
    );
    this.pickers = plan.sources.map(({ filter }) => new FieldPicker(testsOf(filter).map(({ field }) => field)));
    this.filteredPaths = plan.sources.map(({ filter }) => compoundPathsOf(filter));
    this.guard = new PathGuard(layout, plan);
    this.needsRecords =
      (output !== 'count' && output !== 'keys') || plan.sources.some(({ index }) => listsUnclearRecords(index));
    this.readsRecords = this.needsRecords || this.firstVerdicts.some((verdict) => verdict !== 'matches');
    const measured = typeof output === 'object' ? Object.values(output).flat() : [];
    this.workPerByte = 1 + (testsOf(plan.query.condition).length + measured.length) / 4;
    this.entries = new MergedEntries(
      view,
      layout,
      plan,
      { reverse, after: mark },
      this.readsRecords ? 'records' : 'keys',
    );
  }

  async step({ wanted, rejectedMax }: StepLimits): Promise<StepResult> {
    const { view, layout, plan } = this;
    const collector = new Collector(layout, plan, this.goal, this.needsRecords ? this.guard : undefined);
    const hasGroups = sortsInMemory(plan);
    const keepsSample = view.isWritable === true && (this.needsRecords || plan.sources.every(hasFilter));
    let [work, pausedAt, rejected, examined] = [0, 0, 0, 0];
    let last: Entry | undefined;
    const isGroupOpen = (): boolean =>
      hasGroups && this.next < this.batch.length && this.batch[this.next]?.group === (last ?? this.mark)?.group;
    const isDone = (): boolean =>
      work >= WORK.step || rejected > rejectedMax || collector.isFull || (collector.count >= wanted && !isGroupOpen());
    const pause = (): Promise<void> | undefined => {
      pausedAt = work;
      return view.pause?.();
    };
    const examineNext = async (count: number): Promise<void> => {
      for (const row of await this.rowsOf(this.batch.slice(this.next, this.next + count))) {
        last = this.batch[this.next++] as Entry;
        examined++;
        if (keepsSample && row !== undefined && this.sample.length < SAMPLE_RECORDS) this.sample.push(row);
        work +=
          row === undefined || !this.readsRecords ? WORK.entry : WORK.record + row.value.length * this.workPerByte;
        if (row !== undefined && view.hides?.(row) !== true && this.examine(last, row, collector) === 'rejected')
          rejected++;
        if (isDone()) break;
        if (work - pausedAt >= WORK.slice) await pause();
      }
    };
    for (;;) {
      const count = this.batchSize(wanted - collector.count, collector.count, examined);
      // Only the next entry shows whether a group is complete.
      if (this.next === this.batch.length && (hasGroups || !isDone())) {
        // The garbage collector copies all rows that are held during a wait. So this is also the best time for a pause.
        [this.batch, this.next] = [[], 0];
        if (2 * (work - pausedAt) >= WORK.slice) await pause();
        this.batch = await this.entries.take(count);
      }
      if (this.next === this.batch.length || isDone()) break;
      await examineNext(count);
    }
    collector.trim();
    if (last !== undefined)
      this.mark = { group: last.group, run: last.run.number, place: layout.placeOf(last.row.key) };
    return {
      matches: collector.matches,
      subtotals: collector.totals?.subtotals() ?? [],
      count: collector.count,
      rejected,
      sorted: isGroupOpen() ? collector.sorted.latest : collector.sorted.largest,
      isGroupOpen: isGroupOpen(),
      resume: this.next === this.batch.length && this.entries.hasEnded ? undefined : this.mark,
    };
  }

  /** Estimates the number of entries that give the missing matches, from the share that has matched so far. */
  private batchSize(missing: number, matched: number, examined: number): number {
    const wastePerMatch = (WASTE_MARGIN * (examined - matched)) / Math.max(1, matched);
    const estimate = missing > 0 ? Math.ceil(missing * (1 + wastePerMatch)) : examined + 1;
    return Math.min(estimate, this.readsRecords ? this.readRows : ENTRIES_MAX);
  }

  /** Returns a row for each of the first entries: that of its record if it is needed, and undefined if the entry is to be skipped. */
  private async rowsOf(entries: readonly Entry[]): Promise<(Row | undefined)[]> {
    const { view, layout } = this;
    const missing: number[] = [];
    const rows = entries.map((entry, at): Row | undefined => {
      const verdict = this.verdictOf(entry);
      if (verdict === 'repeats') return undefined;
      const needsRow =
        entry.record !== 'loaded' && (this.needsRecords || verdict !== 'matches' || entry.record === 'unknown');
      if (needsRow) missing.push(at);
      return this.goal.output === 'keys' ? { ...entry.row, key: this.recordKey(entry) } : entry.row;
    });
    if (missing.length === 0) {
      if (entries[0]?.record === 'loaded') this.readRows = READ.rowsMax;
      return rows;
    }
    const keys = missing.slice(0, this.readRows).map((at) => this.recordKey(entries[at] as Entry));
    const found = await (view.readSome?.(keys) ?? view.read(keys));
    let bytes = 1;
    found.forEach((row, number) => {
      const at = missing[number] as number;
      const { index } = (entries[at] as Entry).run.source;
      // A transaction may have deleted the record since its scan.
      if (row === undefined && index !== undefined && view.isWritable !== true)
        throw layout.error('corrupt', `the index ${index.name} lists a missing record; run "synod collection check"`);
      rows[at] = row;
      bytes += row?.value.length ?? 0;
    });
    this.readRows = Math.min(READ.rowsMax, Math.ceil((READ.bytes * found.length) / bytes));
    return rows.slice(0, missing[found.length]);
  }

  private recordKey({ run, row }: Entry): Buffer {
    return run.source.index === undefined ? row.key : (linkedKey(this.layout.prefix, row) as Buffer);
  }

  private verdictOf(entry: Entry): Verdict {
    const standing = this.standingOf(entry);
    const isPlain = standing === 'first' || restrictsBeyondRanges(entry.run.source);
    return isPlain ? (this.firstVerdicts[entry.run.sourceNumber] as Verdict) : standing;
  }

  /** Reports whether an entry is its record's first in the ranges. Each entry names the previous one, so this mostly needs no record. */
  private standingOf({ run: { source, sourceNumber }, row }: Entry): 'first' | 'repeats' | 'unsure' {
    if (source.index === undefined || isFirstEntry(row.value)) return 'first';
    const places = (this.places[sourceNumber] ??= placesOf(source));
    const { previous } = decodeEntry(row.value);
    if (previous < (places[0] as Range).start) return 'first';
    return rangeWith(places, previous) === undefined ? 'unsure' : 'repeats';
  }

  private examine(entry: Entry, row: Row, collector: Collector): 'rejected' | void {
    const verdict = this.verdictOf(entry);
    if (verdict === 'matches') return collector.add(entry, row, undefined);
    const { source, sourceNumber } = entry.run;
    const picked = (this.pickers[sourceNumber] as FieldPicker).pick(row);
    const paths = this.filteredPaths[sourceNumber] as readonly string[];
    if (paths.length > 0) this.guard.check(row, picked, paths);
    if (!matchesAsIndexed(source.filter, picked))
      return verdict === 'unsure' && this.standingOf(entry) === 'repeats' ? undefined : 'rejected';
    if (verdict === 'untested') return collector.add(entry, row, undefined);
    const record = recordOf(row);
    if (this.countsAt(entry, row, record)) collector.add(entry, row, record);
  }

  /** Enforces the invariant `each-record-once`: of all entries that list a matching record, exactly one passes. */
  private countsAt({ run: { source, sourceNumber }, row: listing }: Entry, row: Row, record: Fields): boolean {
    const { layout, plan } = this;
    const earlier = plan.sources.slice(0, sourceNumber);
    if (earlier.some(({ condition }) => matchesAsIndexed(condition, record))) return false;
    const hasSeveral = source.index?.fields.some((field) => valuesAt(record, field).length > 1) === true;
    return !hasSeveral || listingPlace(source, layout.placeOf(row.key), record) === layout.placeOf(listing.key);
  }
}

/** Reports whether the entry at which a record counts may differ from its first entry in the ranges. */
function restrictsBeyondRanges({ index, columns, depth }: Source): boolean {
  return columns.slice(depth, index?.fields.length ?? 0).some(({ restriction }) => restriction !== undefined);
}
