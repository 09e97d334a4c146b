import type { Row } from '@synod/messages';
import { compoundPathsOf, firstMatch, hasPart, matchesAsIndexed, testsOf } from '../conditions/condition';
import { valuesAt } from '../conditions/field-values';
import { type Range, rangeWith } from '../conditions/ranges';
import { weightOf, WorkLimit } from '../conditions/record-work';
import { listsUnclearRecords } from '../index-paths';
import { type ByteRange, decodeEntry, isFirstEntry, type Layout, recordOf } from '../layout';
import { LARGE_RECORD_BYTES } from '../plans/covering-advice';
import { hasFilter, type Plan, sortsInMemory } from '../plans/planner';
import { listingPlace } from '../plans/positions';
import { type Mark, undirectedPlacesOf } from '../plans/runs';
import type { Source } from '../plans/source';
import type { Fields } from '../record-json';
import type { RowCursor, StepView, StoredRow } from '../step-view';
import { Collector } from './collector';
import { FieldPicker } from './field-picker';
import { type Entry, MergedEntries } from './merged-entries';
import { PathGuard } from './path-guard';
import { RecordCopy } from './record-copy';
import { SAMPLE_RECORDS } from './sample';
import type { Goal, StepLimits, StepResult } from './step';

/**
 * Knowledge that an entry gives without its record. The record `matches` here; counts here if it passes the filter (`untested`); counts at
 * another entry or at none (`repeats`); or only the whole record can tell (`unsure`).
 */
type Verdict = 'matches' | 'untested' | 'repeats' | 'unsure';

/** Units of work: an entry has a fixed cost, and a record costs its bytes for the parser and for each test. */
const WORK = { entry: 256, record: 1_024, splitByte: 8, slice: 1_500_000, step: 32 << 20 } as const;
/** Number of entries that a step takes at a time, if it needs no record. */
const ENTRIES_MAX = 10_000;
/** Number of records in the first read, and limits of the later ones, which know the records' size. */
const READ = { firstRows: 128, rowsMax: 2_000, bytes: 1 << 20 } as const;
/** Factor by which a batch overestimates the entries that will not match. A few more rows cost less than another read. */
const WASTE_MARGIN = 1.1;
/** Number of records after which a step looks at the clock. Each may have waited for the disk. */
const RECORDS_PER_LOOK = 4;
/** Number of rejected records of which one joins the sample. */
const REJECTED_PER_SAMPLE = 1_024;

/** Progress of one step. */
interface Progress extends StepLimits {
  readonly collector: Collector;
  /** Units of work so far, and at the latest pause. */
  work: number;
  pausedAt: number;
  examined: number;
  rejected: number;
  /** Number and size of the records that the latest cursor has shown. */
  located: number;
  locatedBytes: number;
  last: Entry | undefined;
}

/** Runs the steps of a plan over the rows of a view. Nodes and writing transactions use the same class. */
export class Walk {
  /** Some examined records, for advice. A further read would add to the conflicts of a transaction, or to the work of a node. */
  readonly sample: Row[] = [];
  /** Number of entries that all steps have examined. */
  examined = 0;
  /** Units of work of all finished steps. */
  work = 0;
  private readonly entries: MergedEntries;
  private readonly needsRecords: boolean;
  private readonly readsRecords: boolean;
  private readonly keepsSample: boolean;
  /** Whether the copies in the entries may stand for their records. */
  private readonly readsCopies: boolean;
  private readonly workPerByte: number;
  /** Size up to which no record has too many values for the condition. */
  private readonly smallBytes: number;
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

  /** @param entriesMax number of entries that the walk takes first, if it needs no record */
  constructor(
    private readonly view: StepView,
    private readonly layout: Layout,
    private readonly plan: Plan,
    private readonly goal: Goal,
    private mark: Mark | undefined,
    private entriesMax: number = ENTRIES_MAX,
  ) {
    const { output, reverse } = goal;
    this.firstVerdicts = plan.sources.map((source, at) =>
      at > 0 || restrictsBeyondRanges(source) ? 'unsure' : hasFilter(source) ? 'untested' : 'matches',
    );
    this.pickers = plan.sources.map(({ filter }) => new FieldPicker(testsOf(filter).map(({ field }) => field)));
    this.filteredPaths = plan.sources.map(({ filter }) => compoundPathsOf(filter));
    this.guard = new PathGuard(layout, plan);
    this.needsRecords = this.outputNeedsRecords() || plan.sources.some(({ index }) => listsUnclearRecords(index));
    this.readsRecords = this.needsRecords || this.firstVerdicts.some((verdict) => verdict !== 'matches');
    // The loop of a transaction scans the entries as they were at its start, but must see its own later writes in the records.
    const mayBeStale = view.isWritable === true && (output === 'records' || output === 'keys');
    this.readsCopies = !mayBeStale && plan.sources.some(({ covers }) => covers !== 'nothing');
    if (this.readsCopies && plan.sources.every(({ covers }) => covers === 'call')) this.readRows = READ.rowsMax;
    this.keepsSample = view.isWritable === true && (this.needsRecords || plan.sources.every(hasFilter));
    const measured = typeof output === 'object' ? Object.values(output).flat() : [];
    const splitsWords = plan.sources.some(({ filter, condition }, at, { length }) =>
      hasPart(at < length - 1 ? condition : filter, 'words'),
    );
    const tested = testsOf(plan.query.condition).map(({ field }) => field);
    this.workPerByte = (splitsWords ? WORK.splitByte : 1) + (weightOf(tested) + measured.length) / 4;
    this.smallBytes = new WorkLimit(tested, 'comparisons').smallBytes;
    this.entries = new MergedEntries(
      view,
      layout,
      plan,
      { reverse, after: mark },
      this.readsRecords ? 'records' : 'keys',
    );
  }

  async step({ wanted, rejectedMax }: StepLimits): Promise<StepResult> {
    const { layout, plan } = this;
    const collector = new Collector(layout, plan, this.goal, this.needsRecords ? this.guard : undefined);
    const step: Progress = {
      wanted,
      rejectedMax,
      collector,
      work: 0,
      pausedAt: 0,
      examined: 0,
      rejected: 0,
      located: 0,
      locatedBytes: 0,
      last: undefined,
    };
    for (;;) {
      const count = this.batchSize(wanted - collector.count, collector.count, step.examined);
      // Only the next entry shows whether a group is complete.
      if (this.next === this.batch.length && (sortsInMemory(plan) || !this.isDone(step))) {
        // The garbage collector copies all rows that are held during a wait. So this is also the best time for a pause.
        [this.batch, this.next] = [[], 0];
        if (2 * (step.work - step.pausedAt) >= WORK.slice) await this.pause(step);
        this.batch = await this.entries.take(count);
        this.entriesMax = ENTRIES_MAX;
      }
      if (this.next === this.batch.length || this.isDone(step)) break;
      await this.examineNext(step, count);
    }
    const { last, rejected } = step;
    const isGroupOpen = this.isGroupOpen(step);
    collector.finish();
    this.work += step.work;
    if (last !== undefined)
      this.mark = { group: last.group, run: last.run.number, place: layout.placeOf(last.row.key) };
    return {
      matches: collector.matches,
      subtotals: collector.totals?.subtotals() ?? [],
      count: collector.count,
      rejected,
      sorted: isGroupOpen ? collector.sorted.latest : collector.sorted.largest,
      isGroupOpen,
      resume: this.next === this.batch.length && this.entries.hasEnded ? undefined : this.mark,
    };
  }

  private outputNeedsRecords(): boolean {
    const { plan, goal, guard, view } = this;
    if (goal.positions === undefined) return goal.output !== 'count' && goal.output !== 'keys';
    if (sortsInMemory(plan) || guard.unfiltered.length > 0) return true;
    // An entry does not show the deadline of its record.
    return plan.sources.some(({ index }) => index !== undefined) && view.needsDeadlines();
  }

  /** Estimates the number of entries that give the missing matches, from the share that has matched so far. */
  private batchSize(missing: number, matched: number, examined: number): number {
    const wastePerMatch = (WASTE_MARGIN * (examined - matched)) / Math.max(1, matched);
    const estimate = missing > 0 ? Math.ceil(missing * (1 + wastePerMatch)) : examined + 1;
    return Math.min(estimate, this.readsRecords ? this.readRows : this.entriesMax);
  }

  private isDone(step: Progress): boolean {
    const { collector } = step;
    if (step.work >= WORK.step || step.rejected > step.rejectedMax || collector.isFull) return true;
    return collector.count >= step.wanted && !this.isGroupOpen(step);
  }

  private isGroupOpen({ last }: Progress): boolean {
    const { plan, batch, next } = this;
    return sortsInMemory(plan) && next < batch.length && batch[next]?.group === (last ?? this.mark)?.group;
  }

  private pause(step: Progress): Promise<void> | undefined {
    step.pausedAt = step.work;
    return this.view.pause?.();
  }

  /** Examines up to `count` entries of the batch, with the records that they need. */
  private async examineNext(step: Progress, count: number): Promise<void> {
    const end = Math.min(this.batch.length, this.next + count);
    if (this.batch[this.next]?.record === 'loaded') this.readRows = READ.rowsMax;
    // Most counts need no record at all.
    for (let wait; (wait = this.examineUntilWait(step, end, undefined)) !== undefined;) await wait;
    if (this.next === end || this.isDone(step)) return;
    const records = await this.view.locate(this.missingPlaces(end));
    [step.located, step.locatedBytes] = [0, 1];
    try {
      for (let wait; (wait = this.examineUntilWait(step, end, records)) !== undefined;) await wait;
    } finally {
      records.close();
    }
    this.readRows = Math.min(READ.rowsMax, Math.ceil((READ.bytes * step.located) / step.locatedBytes));
  }

  /** Returns the places of the first records that the entries before `end` need. */
  private missingPlaces(end: number): ByteRange[] {
    const places: ByteRange[] = [];
    for (let at = this.next; at < end && places.length < this.readRows; at++) {
      const entry = this.batch[at] as Entry;
      if (this.lacksRecord(entry, this.verdictOf(entry))) places.push(entry.recordPlace);
    }
    return places;
  }

  /** The loop of every query. Returns a promise if it must wait; the caller then calls it again. */
  private examineUntilWait(step: Progress, end: number, records: RowCursor | undefined): Promise<void> | undefined {
    const { view, batch } = this;
    while (this.next < end) {
      const entry = batch[this.next] as Entry;
      const verdict = this.verdictOf(entry);
      let row = verdict === 'repeats' ? undefined : entry.row;
      let isLate = false;
      if (this.lacksRecord(entry, verdict)) {
        if (records === undefined || step.located === records.length) break;
        const found = records.next();
        if (found instanceof Promise) return found;
        row = found;
        if (row === undefined) this.checkMayLack(entry);
        else step.locatedBytes += row.end - row.start;
        isLate = ++step.located % RECORDS_PER_LOOK === 0 && view.isLate?.() === true;
      } else if (entry.copy) row = entry.copy;
      this.next++;
      step.last = entry;
      step.examined++;
      this.examined++;
      step.work +=
        row === undefined || !this.readsRecords ? WORK.entry : WORK.record + (row.end - row.start) * this.workPerByte;
      if (row !== undefined && this.examine(entry, verdict, row, step.collector) === 'rejected') this.reject(step, row);
      if (this.isDone(step)) break;
      const pause = isLate || step.work - step.pausedAt >= WORK.slice ? this.pause(step) : undefined;
      if (pause !== undefined) return pause;
    }
    return undefined;
  }

  private reject(step: Progress, row: StoredRow): void {
    if (++step.rejected % REJECTED_PER_SAMPLE === 1 && this.sample.length < SAMPLE_RECORDS)
      this.sample.push(row.keep());
  }

  private lacksRecord(entry: Entry, verdict: Verdict): boolean {
    const { record } = entry;
    if (verdict === 'repeats' || record === 'loaded') return false;
    if (!this.needsRecords && verdict === 'matches') return record === 'unknown';
    if (!this.readsCopies) return true;
    if (entry.copy === undefined) entry.copy = this.sufficientCopy(entry) ?? null;
    return entry.copy === null;
  }

  /** Returns the copy in an entry, if the step needs no more of the record: because the copy has all it uses, or fails the filter. */
  private sufficientCopy({ run: { source, sourceNumber }, row }: Entry): StoredRow | undefined {
    const copy = source.covers === 'nothing' ? undefined : RecordCopy.in(this.layout, row);
    if (copy === undefined || source.covers === 'call' || !this.needsRecords) return copy;
    const picker = this.pickers[sourceNumber] as FieldPicker;
    return hasFilter(source) && !matchesAsIndexed(source.filter, picker.pick(copy)) ? copy : undefined;
  }

  /** @throws {SynodError} `corrupt` unless the record of an entry may be missing */
  private checkMayLack({ run }: Entry): void {
    const { index } = run.source;
    // A transaction may have deleted the record since its scan.
    if (index === undefined || this.view.isWritable === true) return;
    throw this.layout.error('corrupt', `the index ${index.name} lists a missing record; run "synod collection check"`);
  }

  private verdictOf(entry: Entry): Verdict {
    const standing = this.standingOf(entry);
    const isPlain = standing === 'first' || restrictsBeyondRanges(entry.run.source);
    return isPlain ? (this.firstVerdicts[entry.run.sourceNumber] as Verdict) : standing;
  }

  /** Reports whether an entry is its record's first in the ranges. Each entry names the previous one, so this mostly needs no record. */
  private standingOf({ run: { source, sourceNumber }, row, record }: Entry): 'first' | 'repeats' | 'unsure' {
    if (source.search !== undefined) return record === 'skipped' ? 'repeats' : 'first';
    if (source.index === undefined || isFirstEntry(row)) return 'first';
    const places = (this.places[sourceNumber] ??= undirectedPlacesOf(source));
    const { previous } = decodeEntry(row.value);
    if (previous < (places[0] as Range).start) return 'first';
    return rangeWith(places, previous) === undefined ? 'unsure' : 'repeats';
  }

  private examine(entry: Entry, verdict: Verdict, row: StoredRow, collector: Collector): 'rejected' | void {
    if (this.keepsSample && this.sample.length < SAMPLE_RECORDS) this.sample.push(row.keep());
    // A report returns no record that could show the slow log how large the records are.
    else if (collector.totals && this.sample.length === 0 && row.end - row.start >= LARGE_RECORD_BYTES)
      this.sample.push(row.keep());
    if (row.deadline !== undefined && this.view.hides?.(row) === true) return;
    const isLarge = row.end - row.start > this.smallBytes && (verdict !== 'matches' || this.needsRecords);
    if (isLarge && this.guard.excludesLarge(row)) return 'rejected';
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
    if (firstMatch(plan.sources.slice(0, sourceNumber), record) >= 0) return false;
    const hasSeveral = source.index?.fields.some((field) => valuesAt(record, field).length > 1) === true;
    return !hasSeveral || listingPlace(source, layout.placeOf(row.key), record) === layout.placeOf(listing.key);
  }
}

/** Reports whether the entry at which a record counts may differ from its first entry in the ranges. */
function restrictsBeyondRanges({ index, columns, depth }: Source): boolean {
  return columns.slice(depth, index?.fields.length ?? 0).some(({ restriction }) => restriction !== undefined);
}
