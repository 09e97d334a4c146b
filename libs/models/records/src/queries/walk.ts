// A walk takes a batch of entries, reads the records that they need, and examines them in order. It only loops; the decisions lie here:
//   verdicts       what an entry tells without its record
//   record-needs   which records must be read
//   examiner       whether a record matches
//   collector      what a match adds to the result
//   pacing         how large a batch is, and when the walk pauses
import type { Row } from '@synod/messages';
import type { Layout } from '../layout';
import { hasFilter, type Plan, sortsInMemory } from '../plans/planner';
import type { Mark } from '../plans/runs';
import { type Holders, placeInKey, type RowCursor, type StepView, type StoredRow } from '../step-view';
import { Collector } from './collector';
import { Examiner, type ExaminerParts } from './examiner';
import { type Entry, MergedEntries } from './merged-entries';
import { Pacing, PARENT_ENTRIES } from './pacing';
import { PathGuard } from './path-guard';
import { Finding, type Item } from './pushdown/batch';
import { Pushdown } from './pushdown/pushdown';
import { RecordNeeds } from './record-needs';
import { WORK } from './record-test';
import { Sampler } from './sample';
import type { Goal, StepLimits, StepResult } from './step';
import { Verdicts } from './verdicts';

/** Records of some entries, or the findings of their holders. */
type Records = RowCursor<StoredRow | Finding>;

/** Progress of one step. */
interface Progress extends StepLimits {
  readonly collector: Collector;
  readonly examiner: Examiner;
  examined: number;
  /** Number of the cursor's records that are in the totals already, and that the step must therefore pass before it ends. */
  owed: number;
  /** Whether the entries go on at another node, to which the client should send the next step. */
  hasLeft: boolean;
  last: Entry | undefined;
}

/** Runs the steps of a plan over the rows of a view. Nodes and writing transactions use the same class. */
export class Walk {
  /** Number of entries that all steps have examined. */
  examined = 0;
  private readonly entries: MergedEntries;
  private readonly guard: PathGuard;
  private readonly needs: RecordNeeds;
  private readonly pacing: Pacing;
  private readonly parts: ExaminerParts;
  /** Present if the holders of the records would send less than the records. */
  private readonly pushdown: Pushdown | undefined;
  /** Entries that were taken, and the number of the next one to examine. */
  private batch: Entry[] = [];
  private next = 0;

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
    const verdicts = new Verdicts(layout, plan);
    this.guard = new PathGuard(layout, plan);
    this.needs = new RecordNeeds(view, layout, plan, goal, { guard: this.guard, verdicts });
    const { reads, readsCopies, ofMatches, test } = this.needs;
    const keepsFirst = view.isWritable === true && (ofMatches || plan.sources.every(hasFilter));
    const sampler = new Sampler(keepsFirst ? 'first' : typeof output === 'object' ? 'large' : 'none');
    this.parts = { view, layout, test, verdicts, sampler };
    const filters = plan.sources.some(hasFilter);
    if (view.holders !== undefined && (filters || output !== 'records' || plan.query.select !== undefined))
      this.pushdown = new Pushdown(view, view.holders, layout, plan, goal);
    // A filter that reads copies needs no request for a record that it rejects.
    const filtersAtHolders = view.holders !== undefined && filters && !readsCopies;
    this.pacing = new Pacing(view, { isOfParent: role === 'parent', reads, filtersAtHolders });
    const course = { reverse, after: mark };
    this.entries = new MergedEntries(view, layout, plan, course, reads === 'nothing' ? 'keys' : 'records');
  }

  /** Some examined records, for advice. */
  get sample(): readonly Row[] {
    return this.parts.sampler.rows;
  }

  /** Units of work of all steps. */
  get work(): number {
    return this.pacing.work;
  }

  async step({ wanted, rejectedMax }: StepLimits): Promise<StepResult> {
    const { layout, plan, pacing } = this;
    const collector = new Collector(layout, plan, this.goal, this.needs.ofMatches ? this.guard : undefined);
    const examiner = new Examiner(this.parts, collector);
    const step = { wanted, rejectedMax, collector, examiner, examined: 0, owed: 0, hasLeft: false, last: undefined };
    pacing.beginStep();
    for (;;) {
      const count = pacing.batchSize(wanted - collector.count, collector.count, step.examined);
      // Only the next entry shows whether a group is complete.
      if (this.next === this.batch.length && (sortsInMemory(plan) || !this.isDone(step))) {
        this.batch = [];
        this.next = 0;
        const pause = pacing.beforeBatch();
        if (pause !== undefined) await pause;
        this.batch = await this.entries.take(count);
      }
      if (this.next === this.batch.length || this.isDone(step)) return this.resultOf(step);
      await this.examineNext(step, count);
      if (this.view.holders !== undefined) step.hasLeft = this.hasLeft(this.view.holders, step);
    }
  }

  private resultOf(step: Progress): StepResult {
    const { last, collector, examiner } = step;
    const isGroupOpen = this.isGroupOpen(step);
    collector.finish();
    if (last !== undefined)
      this.mark = { group: last.group, run: last.run.number, place: this.layout.placeOf(last.row.key) };
    return {
      matches: collector.matches,
      subtotals: collector.totals?.subtotals() ?? [],
      count: collector.count,
      rejected: examiner.rejected,
      sorted: isGroupOpen ? collector.sorted.latest : collector.sorted.largest,
      isGroupOpen,
      resume: this.next === this.batch.length && this.entries.hasEnded ? undefined : this.mark,
    };
  }

  private isDone(step: Progress): boolean {
    const { collector, examiner } = step;
    if (step.owed > 0) return false;
    if (this.pacing.isStepOver || examiner.rejected > step.rejectedMax || collector.isFull || step.hasLeft) return true;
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

  /** Examines up to `count` entries of the batch, with the records that they need. */
  private async examineNext(step: Progress, count: number): Promise<void> {
    const { pacing } = this;
    const end = Math.min(this.batch.length, this.next + count);
    if (this.batch[this.next]?.record === 'loaded') pacing.noteLoadedRecords();
    // Most counts need no record at all.
    for (let wait; (wait = this.examineUntilWait(step, end, undefined)) !== undefined;) await wait;
    if (this.next === end || this.isDone(step)) return;
    const lacking = this.lackingEntries(end);
    const records =
      (this.pushdown && (await this.findings(this.pushdown, lacking, step))) ??
      (await this.view.locate(lacking.map(({ recordPlace }) => recordPlace)));
    pacing.beginRead();
    try {
      for (let wait; (wait = this.examineUntilWait(step, end, records)) !== undefined;) await wait;
    } finally {
      records.close();
    }
    pacing.endRead();
  }

  /** Returns the first entries before `end` that need their records. */
  private lackingEntries(end: number): Entry[] {
    const entries: Entry[] = [];
    for (let at = this.next; at < end && entries.length < this.pacing.readRows; at++) {
      const entry = this.batch[at] as Entry;
      if (this.needs.lacksRecord(entry, this.parts.verdicts.of(entry))) entries.push(entry);
    }
    return entries;
  }

  /** Has the holders examine the records of the first entries. Returns undefined if the walk must read them. */
  private async findings(pushdown: Pushdown, entries: readonly Entry[], step: Progress): Promise<Records | undefined> {
    // A relation would pay for a plan at the holder for each of its many parents.
    if (this.role === 'parent' && entries.length < PARENT_ENTRIES) return undefined;
    const { collector, examiner } = step;
    const { verdicts, sampler } = this.parts;
    const holders = this.view.holders as Holders;
    const samples = sampler.wants(examiner.rejected, this.pacing.recordBytes);
    const items = entries.map((entry, at): Item => {
      const place = entry.recordPlace;
      const verdict = at === 0 && samples ? 'sample' : (verdicts.of(entry) as Item['verdict']);
      return { place, shard: holders.shardOf(place), sourceNumber: entry.run.sourceNumber, verdict };
    });
    const wanted = sortsInMemory(this.plan) ? items.length : Math.max(1, step.wanted - collector.count);
    const findings = await pushdown.examine({ items, needsRecords: this.needs.ofMatches, wanted }, collector);
    if (findings.length === 0) return undefined;
    if (collector.totals !== undefined) step.owed = findings.length;
    let at = 0;
    return { length: findings.length, next: () => findings[at++], close: () => undefined };
  }

  /** The loop of every query. Returns a promise if it must wait; the caller then calls it again. */
  private examineUntilWait(step: Progress, end: number, records: Records | undefined): Promise<void> | undefined {
    const { batch, needs, pacing } = this;
    while (this.next < end) {
      const entry = batch[this.next] as Entry;
      const verdict = this.parts.verdicts.of(entry);
      let row: StoredRow | Finding | undefined = verdict === 'repeats' ? undefined : entry.row;
      let isLate = false;
      if (needs.lacksRecord(entry, verdict)) {
        if (records === undefined || pacing.located === records.length) break;
        const found = records.next();
        if (found instanceof Promise) return found;
        row = found;
        if (row === undefined) step.examiner.checkMayLack(entry);
        if (step.owed > 0) step.owed--;
        isLate = pacing.noteRecord(row === undefined ? 0 : sizeOf(row));
      } else if (entry.copy) row = entry.copy;
      this.next++;
      this.examined++;
      step.examined++;
      step.last = entry;
      pacing.work += row === undefined || needs.reads === 'nothing' ? WORK.entry : needs.test.workOf(sizeOf(row));
      if (row !== undefined) step.examiner.examine(entry, verdict, row);
      if (this.isDone(step)) break;
      const pause = pacing.pauseIfDue(isLate);
      if (pause !== undefined) return pause;
    }
    return undefined;
  }
}

function sizeOf(record: StoredRow | Finding): number {
  return record instanceof Finding ? record.size : record.end - record.start;
}
