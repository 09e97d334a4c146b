import { SynodError } from '@synod/runtime';
import { type Layout, recordOf } from '../../layout';
import type { Plan } from '../../plans/planner';
import { Collector, RESULT_BYTES } from '../collector';
import { PathGuard } from '../path-guard';
import { RECORDS_PER_LOOK, RecordTest, WORK } from '../record-test';
import type { Goal } from '../step';
import { Verdicts } from '../verdicts';
import type { RowCursor, StepView, StoredRow } from '../../step-view';
import { type Batch, Finding, type Item, NO_FINDINGS, type Report } from './batch';

const MISSING = new Finding('missing', 0, undefined);

/** Examines the records of a batch at the node that holds them. */
export class Holder {
  private readonly test: RecordTest;
  private readonly verdicts: Verdicts;
  private readonly collector: Collector;
  private readonly findings: Finding[] = [];
  private matchCount = 0;
  private rowBytes = 0;
  /** Units of work so far, and at the latest pause. */
  private work = 0;
  private pausedAt = 0;

  constructor(
    private readonly view: StepView,
    layout: Layout,
    plan: Plan,
    goal: Goal,
    private readonly batch: Batch,
  ) {
    const guard = new PathGuard(layout, plan);
    this.test = new RecordTest(view, plan, goal, guard, batch.needsRecords);
    this.verdicts = new Verdicts(layout, plan);
    this.collector = new Collector(layout, plan, goal, batch.needsRecords ? guard : undefined);
  }

  async report(): Promise<Report> {
    const records = await this.view.holders?.locateHere(this.batch.items);
    if (records === undefined) return NO_FINDINGS;
    try {
      for (let wait; (wait = this.examineUntilWait(records)) !== undefined;) await wait;
    } catch (error) {
      // The report ends before a refused record. The walk may never reach that record, and otherwise refuses it itself.
      if (!(error instanceof SynodError && error.kind === 'invalid-argument')) throw error;
    } finally {
      records.close();
    }
    const { findings, collector } = this;
    const totals = findings.length === this.batch.items.length ? collector.totals : undefined;
    return { findings, subtotals: totals?.subtotals() ?? [], totalsBytes: (totals?.bytes ?? 0) + this.rowBytes };
  }

  private examineUntilWait(records: RowCursor): Promise<void> | undefined {
    const { view, findings, batch } = this;
    while (findings.length < records.length && !this.isDone()) {
      const row = records.next();
      if (row instanceof Promise) return row;
      const finding = row === undefined ? MISSING : this.examine(batch.items[findings.length] as Item, row);
      findings.push(finding);
      this.work += this.test.workOf(finding.size);
      this.rowBytes += finding.row?.value.length ?? 0;
      const isLate = findings.length % RECORDS_PER_LOOK === 0 && view.isLate?.() === true;
      if (!isLate && this.work - this.pausedAt < WORK.slice) continue;
      this.pausedAt = this.work;
      const pause = view.pause?.();
      if (pause !== undefined) return pause;
    }
    return undefined;
  }

  private isDone(): boolean {
    const isFull = this.rowBytes >= RESULT_BYTES || this.collector.isFull;
    return isFull || this.work >= WORK.step || this.matchCount >= this.batch.wanted;
  }

  private examine({ sourceNumber, verdict }: Item, row: StoredRow): Finding {
    const size = row.end - row.start;
    if (verdict === 'sample') return new Finding('whole', size, row.keep());
    const result = this.test.run(row, sourceNumber, verdict);
    if (result !== 'passes') return new Finding(result, size, undefined);
    const record = verdict === 'unsure' ? recordOf(row) : undefined;
    const counts = record === undefined || this.verdicts.countsIn(sourceNumber, record);
    if (counts === false) return new Finding('hidden', size, undefined);
    this.matchCount++;
    // Only the walk has the entry.
    if (counts === undefined) return new Finding('whole', size, row.keep());
    const reduced = this.collector.reduce(row, record);
    return new Finding(reduced === undefined ? 'counted' : 'reduced', size, reduced);
  }
}
