import { listsUnclearRecords } from '../index-paths';
import type { Layout } from '../layout';
import { hasFilter, type Plan, sortsInMemory } from '../plans/planner';
import type { StepView, StoredRow } from '../step-view';
import type { Entry } from './merged-entries';
import type { WalkTraits } from './pacing';
import type { PathGuard } from './path-guard';
import { RecordCopy } from './record-copy';
import { RecordTest } from './record-test';
import type { Goal } from './step';
import type { Verdict, Verdicts } from './verdicts';

/** Decides which entries of a walk need their records, and for which the entry or its copy is enough. */
export class RecordNeeds {
  /** Whether even a record that matches for sure must be read. */
  readonly ofMatches: boolean;
  /** Whether the copies in the entries may stand for their records. */
  readonly readsCopies: boolean;
  readonly reads: WalkTraits['reads'];
  readonly test: RecordTest;

  constructor(
    view: StepView,
    private readonly layout: Layout,
    plan: Plan,
    goal: Goal,
    { guard, verdicts }: { readonly guard: PathGuard; readonly verdicts: Verdicts },
  ) {
    const { sources } = plan;
    this.ofMatches =
      outputNeedsRecords(view, plan, goal, guard) || sources.some(({ index }) => listsUnclearRecords(index));
    // The loop of a transaction scans the entries as they were at its start, but must see its own later writes in the records.
    const mayBeStale = view.isWritable === true && (goal.output === 'records' || goal.output === 'keys');
    this.readsCopies = !mayBeStale && sources.some(({ covers }) => covers !== 'nothing');
    if (!this.ofMatches && verdicts.allMatch) this.reads = 'nothing';
    else this.reads = this.readsCopies && sources.every(({ covers }) => covers === 'call') ? 'copies' : 'records';
    this.test = new RecordTest(view, plan, goal, guard, this.ofMatches);
  }

  /** Reports whether the record of an entry must be read. Otherwise `entry.copy` may stand for it afterwards. */
  lacksRecord(entry: Entry, verdict: Verdict): boolean {
    const { record } = entry;
    if (verdict === 'repeats' || record === 'loaded') return false;
    if (!this.ofMatches && verdict === 'matches') return record === 'unknown';
    if (!this.readsCopies) return true;
    if (entry.copy === undefined) entry.copy = this.sufficientCopy(entry) ?? null;
    return entry.copy === null;
  }

  /** Returns the copy in an entry, if the step needs no more of the record: because the copy has all it uses, or fails the filter. */
  private sufficientCopy({ run: { source, sourceNumber }, row }: Entry): StoredRow | undefined {
    const copy = source.covers === 'nothing' ? undefined : RecordCopy.in(this.layout, row);
    if (copy === undefined || source.covers === 'call' || !this.ofMatches) return copy;
    return hasFilter(source) && this.test.failsFilter(copy, sourceNumber) ? copy : undefined;
  }
}

function outputNeedsRecords(view: StepView, plan: Plan, goal: Goal, guard: PathGuard): boolean {
  if (goal.positions === undefined) return goal.output !== 'count' && goal.output !== 'keys';
  if (sortsInMemory(plan) || guard.unfiltered.length > 0) return true;
  // An entry does not show the deadline of its record.
  return plan.sources.some(({ index }) => index !== undefined) && view.needsDeadlines();
}
