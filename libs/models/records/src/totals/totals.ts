import { storedElement, valuesAt } from '../conditions/field-values';
import { compareText } from '../conditions/ranges';
import { RECORD_WORK_MAX, tooMuchWork, valueCountOf, WorkLimit } from '../conditions/record-work';
import { checkPaths, isCompound } from '../conditions/unclear-paths';
import { QueryError } from '../field-error';
import type { Fields } from '../record-json';
import type { Packed } from '../tuple';
import { type Aggregation, type Measure, MEASURES, pathsOf, type Total } from './aggregation';
import { Calendar, type UsedOffsets } from './calendar';
import { DistinctBudget } from './distinct-budget';
import { checkApart, Elements } from './elements';
import { type Accumulator, accumulatorOf, comparable } from './measures';
import { topGroups } from './top-groups';

/** Totals of one group in the answer to a step. Each array follows the fields of the aggregation; null stands for no value. */
export interface Subtotal extends Record<'by' | Exclude<Measure, 'avg' | 'distinct'>, unknown[]> {
  count: number;
  avg?: unknown[];
  distinct?: unknown[];
  /** Offsets that the whole step has used for each field of `by`. Only its first subtotal has them. */
  offsets?: UsedOffsets[];
}

interface Column {
  readonly measure: Measure;
  readonly field: string;
  /** Positions among the fields of the measure, and among all columns. */
  readonly at: number;
  readonly index: number;
}

interface Group {
  readonly by: unknown[];
  count: number;
  /** State of each column that has had a value. */
  readonly cells: (Accumulator | undefined)[];
}

/** Number of groups in which one record, or one element of `each`, may count through the elements of its arrays. */
export const RECORD_GROUPS_MAX = 1_000;
/** The same for all such elements of one record together. */
export const ELEMENT_GROUPS_MAX = 100_000;

/** Adds up records at a node, and the subtotals of the nodes at the client. */
export class Totals {
  private groupBytes = 0;
  private readonly distinctBudget = new DistinctBudget();
  private readonly groups = new Map<Packed, Group>();
  private readonly columns: readonly Column[];
  private readonly compoundPaths: readonly string[];
  /** Calendar of each field of `by` that has a period. */
  private readonly calendars: readonly (Calendar | undefined)[];
  private readonly elements: Elements | undefined;
  /** Number of groups into which arrays have spread the latest record. */
  private spreadCount = 0;
  private readonly limit: WorkLimit;
  /** Number of values that the latest record has added. `each` and the groups of an array repeat values, which `limit` cannot foresee. */
  private addedCount = 0;

  /** @param bytesMax limit for the size of the groups, apart from their distinct values */
  constructor(
    private readonly fields: Aggregation,
    private readonly bytesMax = Infinity,
  ) {
    const paths = pathsOf(fields);
    const measured = MEASURES.flatMap((measure) => fields[measure].map((field, at) => ({ measure, at, field })));
    this.columns = measured.map(({ measure, at, field }, index) => ({ measure, at, field, index }));
    this.compoundPaths = paths.filter(isCompound);
    this.limit = new WorkLimit([...fields.by, ...measured.map(({ field }) => field)], 'totals');
    this.calendars = fields.by.map((name) => {
      const period = fields.periods.find(({ field }) => field === name);
      return period && new Calendar(period);
    });
    this.elements = fields.each === undefined ? undefined : new Elements(fields.each, paths);
  }

  get size(): number {
    return this.groups.size;
  }

  /** Approximate size of the subtotals. */
  get bytes(): number {
    let bytes = this.groupBytes + this.distinctBudget.bytes;
    for (const calendar of this.calendars) bytes += calendar?.bytes ?? 0;
    return bytes;
  }

  /**
   * @param bytes size of the record as JSON, if it is known
   * @throws {FieldError} for a value that cannot be added or compared, for paths that can be read in two ways, and for too much work
   */
  add(record: Fields, bytes?: number): void {
    this.limit.check(record, bytes);
    checkPaths(record, this.compoundPaths);
    this.spreadCount = 0;
    this.addedCount = 0;
    this.distinctBudget.beginRecord();
    if (this.elements === undefined) this.addRow(record);
    else this.elements.visit(record, (row) => this.addRow(row));
    this.distinctBudget.endRecord();
  }

  /** Reports whether a node has used the same rules for time zones as this process (invariant `one-calendar`). */
  hasSameCalendar(subtotals: readonly Subtotal[]): boolean {
    const offsets = subtotals[0]?.offsets ?? [];
    return offsets.every((used, at) => this.calendars[at]?.agreesWith(used) !== false);
  }

  merge(other: Subtotal): void {
    const group = this.groupOf(other.by);
    group.count += other.count;
    for (const column of this.columns) {
      const partial = other[column.measure]?.[column.at] ?? null;
      if (partial === null) continue;
      const cell = this.cellOf(group, column);
      const before = cell.bytes;
      cell.merge(partial);
      this.grow(cell.bytes - before);
    }
  }

  /** Returns the groups with all digits of their sums (invariant `sums-round-once`). */
  subtotals(): Subtotal[] {
    const subtotals = [...this.groups.values()].map((group) => this.subtotalOf(group, 'partial'));
    if (subtotals[0] !== undefined && this.fields.periods.length > 0)
      subtotals[0].offsets = this.calendars.map((calendar) => calendar?.usedOffsets() ?? {});
    return subtotals;
  }

  /** Returns the groups in the order of `sort`, and then of their values. Without `by`, there is one even if no record matches. */
  result(): Total[] {
    const { fields } = this;
    if (fields.by.length === 0) this.groupOf([]);
    const groups = [...this.groups.keys()].sort(compareText).map((name) => this.groups.get(name) as Group);
    if (fields.sort.length === 0) return groups.slice(0, fields.limit).map((group) => this.totalOf(group));
    const ranked = groups.map((group) => ({ by: group.by, total: this.totalOf(group) }));
    return topGroups(ranked, fields);
  }

  private totalOf(group: Group): Total {
    const { fields, calendars } = this;
    const results = this.subtotalOf(group, 'result');
    results.by = group.by.map((value, at) =>
      value === null ? null : (calendars[at]?.nameOf(value as number) ?? value),
    );
    const named = (part: 'by' | Measure): Fields =>
      Object.fromEntries(
        fields[part].map((field, at) => [
          field,
          results[part]?.[at] ?? (part === 'sum' || part === 'distinct' ? 0 : null),
        ]),
      );
    const total: Total = { group: named('by'), count: group.count };
    for (const measure of MEASURES) if (fields[measure].length > 0) total[measure] = named(measure);
    return total;
  }

  private subtotalOf({ by, count, cells }: Group, form: 'partial' | 'result'): Subtotal {
    const subtotal: Subtotal = { by, count, sum: [], min: [], max: [] };
    for (const { measure, index } of this.columns) (subtotal[measure] ??= []).push(cells[index]?.[form]() ?? null);
    return subtotal;
  }

  private addRow(row: Fields): void {
    const by: unknown[] = [];
    let name = '';
    for (const field of this.fields.by) {
      const values = this.groupValuesOf(row, by.length);
      if (values.length > 1) return this.addToSeveral(row);
      by.push(values[0]);
      name += comparable(field, values[0]);
    }
    this.grow(this.addTo(this.groupOf(by, name), row));
  }

  private addToSeveral(row: Fields): void {
    const groups = this.groupsOf(row);
    if ((this.spreadCount += groups.length) > ELEMENT_GROUPS_MAX)
      throw new QueryError(`the elements of a record would count in over ${ELEMENT_GROUPS_MAX} groups`);
    // Each group would otherwise pass through all elements of a measured array.
    const own: Group = { by: [], count: 0, cells: [] };
    const distinctBytes = this.distinctBudget.bytes;
    this.addTo(own, row);
    const subtotal = this.subtotalOf(own, 'partial');
    this.distinctBudget.shrinkTo(distinctBytes);
    this.countAdded(this.fields.each ?? '', groups.length * (valueCountOf(subtotal) + valueCountOf(groups[0])));
    for (const by of groups) this.merge({ ...subtotal, by });
  }

  /** Returns the number of bytes by which the group has grown. */
  private addTo(group: Group, row: Fields): number {
    let bytes = 0;
    group.count++;
    for (const column of this.columns) {
      const values = valuesAt(row, column.field);
      this.countAdded(column.field, values.length);
      for (const value of values) {
        if (value === null) continue;
        const cell = this.cellOf(group, column);
        bytes -= cell.bytes;
        cell.add(value);
        bytes += cell.bytes;
      }
    }
    return bytes;
  }

  private groupValuesOf(row: Fields, at: number): readonly unknown[] {
    const field = this.fields.by[at] as string;
    const values = valuesAt(row, field);
    this.countAdded(field, values.length);
    const calendar = this.calendars[at];
    return calendar === undefined ? values : values.map((value) => calendar.startOf(value));
  }

  private groupsOf(row: Fields): unknown[][] {
    let groups: unknown[][] = [[]];
    /** Fields of `by` so far that put the record into several groups. */
    const spreading: string[] = [];
    for (const [at, field] of this.fields.by.entries()) {
      const values = [
        ...new Map(this.groupValuesOf(row, at).map((value) => [comparable(field, value), value])).values(),
      ];
      if (values.length > 1) {
        const others = [...spreading, ...this.columns.map((column) => column.field)];
        for (const other of others) checkApart(row, field, other);
        spreading.push(field);
      }
      if (groups.length * values.length > RECORD_GROUPS_MAX)
        throw new QueryError(`a record would count in over ${RECORD_GROUPS_MAX} groups`);
      groups = groups.flatMap((group) => values.map((value) => [...group, value]));
    }
    return groups;
  }

  private groupOf(by: unknown[], name: Packed = by.map(storedElement).join('')): Group {
    const known = this.groups.get(name);
    if (known !== undefined) return known;
    const group = { by, count: 0, cells: this.columns.map(() => undefined) };
    this.groups.set(name, group);
    this.grow(name.length + 64 + 32 * this.columns.length);
    return group;
  }

  private cellOf({ cells }: Group, { index, measure, field }: Column): Accumulator {
    return (cells[index] ??= accumulatorOf(measure, field, this.distinctBudget));
  }

  private countAdded(field: string, count: number): void {
    if ((this.addedCount += count) > RECORD_WORK_MAX) throw tooMuchWork(field, 'totals');
  }

  private grow(bytes: number): void {
    if ((this.groupBytes += bytes) > this.bytesMax)
      throw new QueryError('the values of the groups are too large; aggregate shorter fields');
  }
}

/** Reports whether a subtotal shows a value that compares equal to a different one, as -0 does. Totals show the first of such values. */
export function dependsOnOrder({ by, min, max }: Subtotal): boolean {
  const hasTwin = (value: unknown): boolean =>
    Object.is(value, -0) || (typeof value === 'string' && !value.isWellFormed());
  return by.some(hasTwin) || min.some(hasTwin) || max.some(hasTwin);
}
