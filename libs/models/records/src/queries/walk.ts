import type { Row } from '@synod/messages';
import { listsUnclearRecords } from '../index-paths';
import { type Layout, recordOf } from '../layout';
import { LARGE_RECORD_BYTES } from '../plans/covering-advice';
import { hasFilter, type Plan, sortsInMemory } from '../plans/planner';
import type { Mark } from '../plans/runs';
import { Finding, type Item, ITEMS_MAX } from './pushdown/batch';
import { Pushdown } from './pushdown/pushdown';
import { type Holders, placeInKey, type RowCursor, type StepView, type StoredRow, storedRowOf } from '../step-view';
import { Collector } from './collector';
import { type Entry, MergedEntries } from './merged-entries';
import { PathGuard } from './path-guard';
import { RecordCopy } from './record-copy';
import { RECORDS_PER_LOOK, RecordTest, type TestResult, WORK } from './record-test';
import { SAMPLE_RECORDS } from './sample';
import type { Goal, StepLimits, StepResult } from './step';
import { type Verdict, Verdicts } from './verdicts';

/** Number of entries that a step takes at a time, if it needs no record. */
const ENTRIES_MAX = 10_000;
/** Number of entries that the walk of a parent takes first. Most parents have few, and a node fits only so many rows into a slice. */
const PARENT_ENTRIES = 32;
/** Number of entries that cost as much as a request to a holder. A filtered batch takes so many more, and its holders stop in time. */
const REQUEST_ENTRIES = 256;
/** Number of records in the first read, and limits of the later ones, which know the records' size. */
const READ = { firstRows: 128, rowsMax: ITEMS_MAX, bytes: 1 << 20 } as const;
/** Factor by which a batch overestimates the entries that will not match. A few more rows cost less than another read. */
const WASTE_MARGIN = 1.1;
/** Number of rejected records of which one joins the sample. */
const REJECTED_PER_SAMPLE = 1_024;

/** Records of some entries, or the findings of their holders. */
type Records = RowCursor<StoredRow | Finding>;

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
  /** Number of the cursor's records that are in the totals already, and that the step must therefore pass before it ends. */
  owed: number;
  /** Whether the entries go on at another node, to which the client should send the next step. */
  hasLeft: boolean;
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
  private readonly verdicts: Verdicts;
  private readonly guard: PathGuard;
  private readonly test: RecordTest;
  /** Present if the holders of the records would send less than the records. */
  private readonly pushdown: Pushdown | undefined;
  /** Number of entries by which a batch exceeds its estimate. */
  private readonly spareEntries: number = 0;
  /** Number of entries to take next, if the walk needs no record. */
  private entriesMax: number;
  /** Entries that were taken, and the number of the next one to examine. */
  private batch: Entry[] = [];
  private next = 0;
  private readRows: number = READ.firstRows;

  /** @param role `parent` for one of the many walks of a relation's step */
  constructor(
    private readonly view: StepView,
    private readonly layout: Layout,
    private readonly plan: Plan,
    private readonly goal: Goal,
    private mark: Mark | undefined,
    private readonly role: 'step' | 'parent' = 'step',
  ) {
    const { output, reverse } = goal;
    this.entriesMax = role === 'parent' ? PARENT_ENTRIES : ENTRIES_MAX;
    this.verdicts = new Verdicts(layout, plan);
    this.guard = new PathGuard(layout, plan);
    this.needsRecords = this.outputNeedsRecords() || plan.sources.some(({ index }) => listsUnclearRecords(index));
    this.readsRecords = this.needsRecords || !this.verdicts.allMatch;
    // The loop of a transaction scans the entries as they were at its start, but must see its own later writes in the records.
    const mayBeStale = view.isWritable === true && (output === 'records' || output === 'keys');
    this.readsCopies = !mayBeStale && plan.sources.some(({ covers }) => covers !== 'nothing');
    if (this.readsCopies && plan.sources.every(({ covers }) => covers === 'call')) this.readRows = READ.rowsMax;
    this.keepsSample = view.isWritable === true && (this.needsRecords || plan.sources.every(hasFilter));
    this.test = new RecordTest(view, plan, goal, this.guard, this.needsRecords);
    const filters = plan.sources.some(hasFilter);
    if (view.holders !== undefined && (filters || output !== 'records' || plan.query.select !== undefined)) {
      this.pushdown = new Pushdown(view, view.holders, layout, plan, goal);
      // A filter that reads copies needs no request for a record that it rejects.
      if (filters && role === 'step' && !this.readsCopies) this.spareEntries = REQUEST_ENTRIES;
      this.readRows += this.spareEntries;
    }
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
      owed: 0,
      hasLeft: false,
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
      if (this.view.holders !== undefined) step.hasLeft = this.hasLeft(this.view.holders, step);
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
    return Math.min(estimate + this.spareEntries, this.readsRecords ? this.readRows : this.entriesMax);
  }

  private isDone(step: Progress): boolean {
    const { collector } = step;
    if (step.owed > 0) return false;
    if (step.work >= WORK.step || step.rejected > step.rejectedMax || collector.isFull || step.hasLeft) return true;
    return collector.count >= step.wanted && !this.isGroupOpen(step);
  }

  /** Reports whether the batch has ended at another node. A step begins at the node with the rows after its mark, if it has one run. */
  private hasLeft(holders: Holders, { last }: Progress): boolean {
    if (last === undefined || this.next < this.batch.length || this.role === 'parent' || this.entries.runCount > 1)
      return false;
    return holders.nodeOf(holders.shardOf(placeInKey(this.layout, last.row.key))) !== undefined;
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
    const lacking = this.lackingEntries(end);
    const records =
      (this.pushdown && (await this.findings(this.pushdown, lacking, step))) ??
      (await this.view.locate(lacking.map(({ recordPlace }) => recordPlace)));
    [step.located, step.locatedBytes] = [0, 1];
    try {
      for (let wait; (wait = this.examineUntilWait(step, end, records)) !== undefined;) await wait;
    } finally {
      records.close();
    }
    this.readRows = Math.min(READ.rowsMax, Math.ceil((READ.bytes * step.located) / step.locatedBytes));
  }

  /** Returns the first entries before `end` that need their records. */
  private lackingEntries(end: number): Entry[] {
    const entries: Entry[] = [];
    for (let at = this.next; at < end && entries.length < this.readRows; at++) {
      const entry = this.batch[at] as Entry;
      if (this.lacksRecord(entry, this.verdicts.of(entry))) entries.push(entry);
    }
    return entries;
  }

  /** Has the holders examine the records of the first entries. Returns undefined if the walk must read them. */
  private async findings(pushdown: Pushdown, entries: readonly Entry[], step: Progress): Promise<Records | undefined> {
    // A relation would pay for a plan at the holder for each of its many parents.
    if (this.role === 'parent' && entries.length < PARENT_ENTRIES) return undefined;
    const { collector } = step;
    const holders = this.view.holders as Holders;
    const samples =
      this.wantsSample(step) || this.wantsLargeSample(step, step.locatedBytes / Math.max(1, step.located));
    const items = entries.map((entry, at): Item => {
      const place = entry.recordPlace;
      const verdict = at === 0 && samples ? 'sample' : (this.verdicts.of(entry) as Item['verdict']);
      return { place, shard: holders.shardOf(place), sourceNumber: entry.run.sourceNumber, verdict };
    });
    const wanted = sortsInMemory(this.plan) ? items.length : Math.max(1, step.wanted - collector.count);
    const findings = await pushdown.examine({ items, needsRecords: this.needsRecords, wanted }, collector);
    if (findings.length === 0) return undefined;
    if (collector.totals !== undefined) step.owed = findings.length;
    let at = 0;
    return { length: findings.length, next: () => findings[at++], close: () => undefined };
  }

  /** The loop of every query. Returns a promise if it must wait; the caller then calls it again. */
  private examineUntilWait(step: Progress, end: number, records: Records | undefined): Promise<void> | undefined {
    const { view, batch } = this;
    while (this.next < end) {
      const entry = batch[this.next] as Entry;
      const verdict = this.verdicts.of(entry);
      let row: StoredRow | Finding | undefined = verdict === 'repeats' ? undefined : entry.row;
      let isLate = false;
      if (this.lacksRecord(entry, verdict)) {
        if (records === undefined || step.located === records.length) break;
        const found = records.next();
        if (found instanceof Promise) return found;
        row = found;
        if (row === undefined) this.checkMayLack(entry);
        else step.locatedBytes += sizeOf(row);
        if (step.owed > 0) step.owed--;
        isLate = ++step.located % RECORDS_PER_LOOK === 0 && view.isLate?.() === true;
      } else if (entry.copy) row = entry.copy;
      this.next++;
      step.last = entry;
      step.examined++;
      this.examined++;
      step.work += row === undefined || !this.readsRecords ? WORK.entry : this.test.workOf(sizeOf(row));
      if (row instanceof Finding) this.accept(step, entry, verdict, row);
      else if (row !== undefined) this.examine(step, entry, verdict, row);
      if (this.isDone(step)) break;
      const pause = isLate || step.work - step.pausedAt >= WORK.slice ? this.pause(step) : undefined;
      if (pause !== undefined) return pause;
    }
    return undefined;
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
    return hasFilter(source) && this.test.failsFilter(copy, sourceNumber) ? copy : undefined;
  }

  /** @throws {SynodError} `corrupt` unless the record of an entry may be missing */
  private checkMayLack({ run }: Entry): void {
    const { index } = run.source;
    // A transaction may have deleted the record since its scan.
    if (index === undefined || this.view.isWritable === true) return;
    throw this.layout.error('corrupt', `the index ${index.name} lists a missing record; run "synod collection check"`);
  }

  private examine(step: Progress, entry: Entry, verdict: Verdict, row: StoredRow): void {
    if (this.keepsSample && this.sample.length < SAMPLE_RECORDS) this.sample.push(row.keep());
    else if (this.wantsLargeSample(step, row.end - row.start)) this.sample.push(row.keep());
    const result = this.test.run(row, entry.run.sourceNumber, verdict);
    if (result !== 'passes') return this.reject(step, entry, verdict, result, row);
    const record = verdict === 'unsure' ? recordOf(row) : undefined;
    if (record === undefined || this.verdicts.countsAt(entry, row, record)) step.collector.add(entry, row, record);
  }

  /** Takes the finding of a holder in place of `examine`. */
  private accept(step: Progress, entry: Entry, verdict: Verdict, { outcome, row }: Finding): void {
    if (outcome === 'missing') this.checkMayLack(entry);
    else if (outcome === 'counted') step.collector.count++;
    else if (outcome === 'reduced') step.collector.addChecked(entry, storedRowOf(row as Row), undefined);
    else if (outcome === 'whole') this.examine(step, entry, verdict, storedRowOf(row as Row));
    else this.reject(step, entry, verdict, outcome, undefined);
  }

  /** Counts a record that does not match, unless it is hidden or has been counted at an earlier entry. */
  private reject(step: Progress, entry: Entry, verdict: Verdict, result: TestResult, row: StoredRow | undefined): void {
    const isRepeated = result === 'fails' && verdict === 'unsure' && this.verdicts.standingOf(entry) === 'repeats';
    if (result === 'hidden' || isRepeated) return;
    step.rejected++;
    if (row !== undefined && this.wantsSample(step)) this.sample.push(row.keep());
  }

  /** A report returns no record that could show the slow log how large the records are. */
  private wantsLargeSample({ collector }: Progress, bytes: number): boolean {
    return bytes >= LARGE_RECORD_BYTES && collector.totals !== undefined && this.sample.length === 0;
  }

  private wantsSample({ rejected }: Progress): boolean {
    const { length } = this.sample;
    return length * REJECTED_PER_SAMPLE < rejected && length < SAMPLE_RECORDS;
  }
}

function sizeOf(record: StoredRow | Finding): number {
  return record instanceof Finding ? record.size : record.end - record.start;
}
