import { compoundPathsOf, matchesAsIndexed, testsOf, wordsTestsOf } from '../conditions/condition';
import { weightOf, WorkLimit } from '../conditions/record-work';
import type { Plan } from '../plans/planner';
import type { Source } from '../plans/source';
import type { StepView, StoredRow } from '../step-view';
import { FieldPicker } from '../field-picker';
import type { PathGuard } from './path-guard';
import type { Goal } from './step';
import type { Verdict } from './verdicts';

/** Result of a test. A record is `hidden` after its deadline, and `excluded` if it is too large to test but cannot match. */
export type TestResult = 'hidden' | 'excluded' | 'fails' | 'passes';

/** Units of work: an entry has a fixed cost, and a record costs its bytes for the parser and for each test. */
export const WORK = { entry: 256, record: 1_024, splitByte: 8, slice: 1_500_000, step: 32 << 20 } as const;
/** Number of records after which a step looks at the clock. Each may have waited for the disk. */
export const RECORDS_PER_LOOK = 4;

/** Tests records against the filters of a plan. The walk and the holders of its records use the same class. */
export class RecordTest {
  private readonly workPerByte: number;
  /** Size up to which no record has too many values for the condition. */
  private readonly smallBytes: number;
  /** For each source: the parser of the fields that its filter tests. */
  private readonly pickers: readonly FieldPicker[];
  /** For each source: the compound paths of its filter. */
  private readonly filteredPaths: readonly (readonly string[])[];

  /** @param needsRecords whether the step reads even the records that match for sure */
  constructor(
    private readonly view: Pick<StepView, 'hides'>,
    private readonly plan: Plan,
    { output }: Goal,
    private readonly guard: PathGuard,
    readonly needsRecords: boolean,
  ) {
    this.pickers = plan.sources.map(({ filter }) => new FieldPicker(testsOf(filter).map(({ field }) => field)));
    this.filteredPaths = plan.sources.map(({ filter }) => compoundPathsOf(filter));
    const measured = typeof output === 'object' ? Object.values(output).flat() : [];
    const splitsWords = plan.sources.some(
      ({ filter, condition }, at, { length }) => wordsTestsOf(at < length - 1 ? condition : filter).length > 0,
    );
    const tested = testsOf(plan.query.condition).map(({ field }) => field);
    const scores = plan.order.some(({ relevance }) => relevance !== undefined);
    this.workPerByte = (splitsWords ? WORK.splitByte : 1) + Number(scores) + (weightOf(tested) + measured.length) / 4;
    this.smallBytes = new WorkLimit(tested, 'comparisons').smallBytes;
  }

  /** Returns the units of work for a record of some size. */
  workOf(bytes: number): number {
    return WORK.record + bytes * this.workPerByte;
  }

  /** @throws {SynodError} `invalid-argument` for the records that `PathGuard` refuses */
  run(row: StoredRow, sourceNumber: number, verdict: Verdict): TestResult {
    if (row.deadline !== undefined && this.view.hides?.(row) === true) return 'hidden';
    const isLarge = row.end - row.start > this.smallBytes && (verdict !== 'matches' || this.needsRecords);
    if (isLarge && this.guard.excludesLarge(row)) return 'excluded';
    if (verdict === 'matches') return 'passes';
    const picked = (this.pickers[sourceNumber] as FieldPicker).pick(row);
    const paths = this.filteredPaths[sourceNumber] as readonly string[];
    if (paths.length > 0) this.guard.check(row, picked, paths);
    return matchesAsIndexed((this.plan.sources[sourceNumber] as Source).filter, picked) ? 'passes' : 'fails';
  }

  /** Reports whether a row fails the filter of a source, and refuses none. */
  failsFilter(row: StoredRow, sourceNumber: number): boolean {
    const { filter } = this.plan.sources[sourceNumber] as Source;
    return !matchesAsIndexed(filter, (this.pickers[sourceNumber] as FieldPicker).pick(row));
  }
}
