import type { Row } from '@synod/messages';
import { WorkLimit } from '../conditions/record-work';
import { topNamesOf } from '../conditions/unclear-paths';
import { naming } from '../field-error';
import type { Layout } from '../layout';
import { sortedPathsOf } from '../ordering';
import { type Plan, sortsInMemory } from '../plans/planner';
import { type Position, sortedPosition, unsortedPosition } from '../plans/positions';
import type { Report } from './pushdown/batch';
import { type Fields, stringifyRecord } from '../record-json';
import { keyOfPlace, type StoredRow } from '../step-view';
import { pathsOf } from '../totals/aggregation';
import { dependsOnOrder, Totals } from '../totals/totals';
import { FieldPicker } from '../field-picker';
import type { Entry } from './merged-entries';
import type { PathGuard } from './path-guard';
import { type Goal, type Match, sizeOf, sortMatches } from './step';

/** Size of the results at which a step ends. */
export const RESULT_BYTES = 2 << 20;
/** Number of groups at which a step ends. A node encodes them in one piece, during which it answers nobody. */
const GROUPS_MAX = 4_096;
const EMPTY = Buffer.alloc(0);

/** Turns the matching records of one step into its results. */
export class Collector {
  readonly matches: Match[] = [];
  readonly totals: Totals | undefined;
  count = 0;
  /** Numbers of records in the latest and in the largest group that is sorted in memory. */
  readonly sorted = { latest: 0, largest: 0 };
  private group = '';
  private bytes = 0;
  /** Position of the last match that a sort in memory has kept. The call has no use for any match beyond it. */
  private cutoff: Position | undefined;
  /** Latest match, if the goal needs only the last position. */
  private lastPassed: Entry | undefined;
  private readonly picker: FieldPicker;
  /** Fields that a holder sends of a match; undefined for all. */
  private reducedNames: readonly string[] | undefined;
  private sortLimit: WorkLimit | undefined;

  constructor(
    private readonly layout: Layout,
    private readonly plan: Plan,
    private readonly goal: Goal,
    /** Undefined if the step gets no records. */
    private readonly guard: PathGuard | undefined,
  ) {
    this.totals = typeof goal.output === 'object' ? new Totals(goal.output, 3 * RESULT_BYTES) : undefined;
    this.picker = new FieldPicker([
      ...(typeof goal.output === 'object' ? pathsOf(goal.output) : (plan.query.select ?? [])),
      ...(sortsInMemory(plan) ? sortedPathsOf(plan.order) : []),
      ...(guard?.unfiltered ?? []),
    ]);
  }

  get isFull(): boolean {
    const { totals } = this;
    return totals === undefined
      ? this.bytes >= RESULT_BYTES
      : totals.bytes >= RESULT_BYTES || totals.size >= GROUPS_MAX;
  }

  /** @param whole the record, if the caller has parsed it already */
  add(entry: Entry, row: StoredRow, whole: Fields | undefined): void {
    this.addChecked(entry, row, this.check(row, whole));
  }

  /** Adds a match that has passed the guard, here or in `reduce`. */
  addChecked(entry: Entry, row: StoredRow, parsed: Fields | undefined): void {
    const { plan, goal } = this;
    if (sortsInMemory(plan)) return this.addUnsorted(entry, row, parsed ?? this.picker.pick(row));
    this.count++;
    if (this.totals !== undefined) return this.addToTotals(this.totals, row, parsed ?? this.picker.pick(row));
    if (goal.output === 'count') return;
    if (goal.positions === 'last') this.lastPassed = entry;
    else this.push({ position: this.positionOf(entry), row: this.resultRow(entry, row, parsed) });
  }

  /** Handles a match at its holder. Returns the part of its row that `addChecked` needs; undefined if it only counts, or is in the totals now. */
  reduce(row: StoredRow, whole: Fields | undefined): Row | undefined {
    const { plan, goal, totals } = this;
    const parsed = this.check(row, whole);
    if (totals !== undefined) this.addToTotals(totals, row, parsed ?? this.picker.pick(row));
    if (totals !== undefined || goal.output === 'count') return undefined;
    const shown = goal.output === 'keys' || goal.positions !== undefined ? [] : plan.query.select;
    if (shown === undefined) return row.keep();
    const sorted = sortsInMemory(plan) ? plan.order : [];
    this.reducedNames ??= [...shown, ...sortedPathsOf(sorted).flatMap(topNamesOf)];
    return this.rowWith(this.reducedNames, row, parsed);
  }

  /** Reports whether the subtotals of some holders are small enough for one step. */
  hasRoomFor(reports: readonly Report[]): boolean {
    const bytes = reports.reduce((sum, { totalsBytes }) => sum + totalsBytes, 0);
    return bytes <= RESULT_BYTES && reports.reduce((sum, { subtotals }) => sum + subtotals.length, 0) <= GROUPS_MAX;
  }

  /** Adds the subtotals of some holders. Returns false, and adds none, if the totals could then differ from those of the records. */
  addSubtotals(reports: readonly Report[]): boolean {
    const totals = this.totals as Totals;
    if (!reports.every(({ subtotals }) => totals.hasSameCalendar(subtotals))) return false;
    if (reports.some(({ subtotals }) => subtotals.some(dependsOnOrder))) return false;
    for (const { subtotals } of reports)
      naming(this.layout.name, () => subtotals.forEach((each) => totals.merge(each)));
    return true;
  }

  /** Completes the matches at the end of the step. */
  finish(): void {
    const { lastPassed } = this;
    if (lastPassed !== undefined) this.push({ position: this.positionOf(lastPassed), row: this.keyRow(lastPassed) });
    this.trim();
  }

  /** Runs the guard on a match. Returns its fields, if they are parsed by now. */
  private check(row: StoredRow, whole: Fields | undefined): Fields | undefined {
    const { guard } = this;
    if (guard?.suspects(row) !== true) return whole;
    const parsed = whole ?? this.picker.pick(row);
    this.checkSortWork(row, parsed);
    guard.check(row, parsed, guard.unfiltered);
    return parsed;
  }

  private positionOf(entry: Entry): Position {
    const { layout, plan } = this;
    if (plan.order.length > 0) return entry.group;
    return unsortedPosition(plan, entry.run.sourceNumber, layout.placeOf(entry.row.key));
  }

  /** Keeps only the matches that the call can use. */
  private trim(): void {
    if (this.matches.length <= (this.goal.keep ?? Infinity)) return;
    sortMatches(this.matches, this.goal);
    this.cutoff = this.matches.at(-1)?.position;
    this.bytes = this.matches.reduce((sum, match) => sum + sizeOf(match), 0);
  }

  private addUnsorted(entry: Entry, row: StoredRow, record: Fields): void {
    const { sorted } = this;
    const { group } = entry;
    const { after, reverse, keep = Infinity } = this.goal;
    sorted.latest = group === this.group ? sorted.latest + 1 : 1;
    sorted.largest = Math.max(sorted.largest, sorted.latest);
    this.group = group;
    this.checkSortWork(row, record);
    const position = sortedPosition(this.plan, record);
    if (after !== undefined && (reverse ? position >= after : position <= after)) return;
    this.count++;
    const { cutoff } = this;
    if (cutoff !== undefined && (reverse ? position < cutoff : position > cutoff)) return;
    this.push({ position, row: this.resultRow(entry, row, record) });
    if (this.matches.length > 2 * keep) this.trim();
  }

  private checkSortWork(row: StoredRow, record: Fields): void {
    this.sortLimit ??= new WorkLimit(sortedPathsOf(this.plan.order), 'sorted fields');
    try {
      this.sortLimit.check(record, row.end - row.start);
    } catch (error) {
      throw this.guard?.atRecord(row, error) ?? error;
    }
  }

  private addToTotals(totals: Totals, row: StoredRow, record: Fields): void {
    try {
      totals.add(record, row.end - row.start);
    } catch (error) {
      throw this.guard?.atRecord(row, error) ?? error;
    }
  }

  private push(match: Match): void {
    this.matches.push(match);
    this.bytes += sizeOf(match);
  }

  private keyRow(entry: Entry): Row {
    return { key: keyOfPlace(this.layout, entry.recordPlace), value: EMPTY, version: 0n };
  }

  private resultRow(entry: Entry, row: StoredRow, parsed: Fields | undefined): Row {
    const { select } = this.plan.query;
    if (this.goal.output === 'keys' || this.goal.positions !== undefined) return this.keyRow(entry);
    return select === undefined ? row.keep() : this.rowWith(select, row, parsed);
  }

  private rowWith(names: readonly string[], row: StoredRow, parsed: Fields | undefined): Row {
    return selectedRow(this.layout, row.keep(), parsed ?? this.picker.pick(row), names);
  }
}

/** Returns the row of a record with only some of its fields. */
export function selectedRow(layout: Layout, row: Row, record: Fields, names: readonly string[]): Row {
  const chosen = names.filter((field) => Object.hasOwn(record, field)).map((field) => [field, record[field]]);
  return { ...row, value: layout.recordValue(stringifyRecord(Object.fromEntries(chosen)), []) };
}
