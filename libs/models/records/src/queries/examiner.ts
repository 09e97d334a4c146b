import type { Row } from '@synod/messages';
import { type Layout, recordOf } from '../layout';
import { type StepView, type StoredRow, storedRowOf } from '../step-view';
import type { Collector } from './collector';
import type { Entry } from './merged-entries';
import { Finding } from './pushdown/batch';
import type { RecordTest, TestResult } from './record-test';
import type { Sampler } from './sample';
import type { Verdict, Verdicts } from './verdicts';

/** Parts of a walk that outlast its steps. */
export interface ExaminerParts {
  readonly view: Pick<StepView, 'isWritable'>;
  readonly layout: Layout;
  readonly test: RecordTest;
  readonly verdicts: Verdicts;
  readonly sampler: Sampler;
}

/** Decides for each record of one step whether it matches, is rejected, or counts at another entry. It never waits. */
export class Examiner {
  rejected = 0;

  constructor(
    private readonly parts: ExaminerParts,
    readonly collector: Collector,
  ) {}

  /** @param found the record, its copy or its entry, whichever the verdict needs; or the finding of its holder */
  examine(entry: Entry, verdict: Verdict, found: StoredRow | Finding): void {
    if (found instanceof Finding) return this.accept(entry, verdict, found);
    const { test, verdicts, sampler } = this.parts;
    sampler.noteExamined(found);
    const result = test.run(found, entry.run.sourceNumber, verdict);
    if (result !== 'passes') return this.reject(entry, verdict, result, found);
    const record = verdict === 'unsure' ? recordOf(found) : undefined;
    if (record === undefined || verdicts.countsAt(entry, found, record)) this.collector.add(entry, found, record);
  }

  /** @throws {SynodError} `corrupt` unless the record of an entry may be missing */
  checkMayLack({ run }: Entry): void {
    const { view, layout } = this.parts;
    const { index } = run.source;
    // A transaction may have deleted the record since its scan.
    if (index === undefined || view.isWritable === true) return;
    throw layout.error('corrupt', `the index ${index.name} lists a missing record; run "synod collection check"`);
  }

  private accept(entry: Entry, verdict: Verdict, { outcome, row }: Finding): void {
    if (outcome === 'missing') this.checkMayLack(entry);
    else if (outcome === 'counted') this.collector.count++;
    else if (outcome === 'reduced') this.collector.addChecked(entry, storedRowOf(row as Row), undefined);
    else if (outcome === 'whole') this.examine(entry, verdict, storedRowOf(row as Row));
    else this.reject(entry, verdict, outcome, undefined);
  }

  /** Counts a record that does not match, unless it is hidden or has been counted at an earlier entry. */
  private reject(entry: Entry, verdict: Verdict, result: TestResult, row: StoredRow | undefined): void {
    const { verdicts, sampler } = this.parts;
    const isRepeated = result === 'fails' && verdict === 'unsure' && verdicts.standingOf(entry) === 'repeats';
    if (result === 'hidden' || isRepeated) return;
    this.rejected++;
    if (row !== undefined) sampler.noteRejected(row, this.rejected);
  }
}
