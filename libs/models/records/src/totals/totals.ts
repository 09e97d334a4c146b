import { storedElement, valuesAt } from '../conditions/field-values';
import { compareText } from '../conditions/ranges';
import { checkPaths, isCompound } from '../conditions/unclear-paths';
import { describe, FieldError, QueryError } from '../field-error';
import { type Fields, isPlain } from '../record-json';
import { type Packed, UNSORTABLE } from '../tuple';
import { type Aggregation, type Measure, MEASURES } from './aggregation';

/** Totals of one group so far. Each array follows the fields of the aggregation; null stands for no value. */
export interface Subtotal extends Record<'by' | Measure, unknown[]> {
  count: number;
}

export type Total = { readonly group: Fields; readonly count: number } & Partial<Record<Measure, Fields>>;

/** Number of groups in which one record may count, through the elements of its arrays. */
const RECORD_GROUPS_MAX = 1_000;

/** Adds up records at a node, and the subtotals of the nodes at the client. */
export class Totals {
  /** Approximate size of the subtotals. */
  bytes = 0;
  private readonly groups = new Map<Packed, Subtotal>();
  private readonly columns: readonly { measure: Measure; at: number; field: string }[];
  private readonly compoundPaths: readonly string[];

  constructor(
    private readonly fields: Aggregation,
    private readonly bytesMax = Infinity,
  ) {
    this.columns = MEASURES.flatMap((measure) => fields[measure].map((field, at) => ({ measure, at, field })));
    this.compoundPaths = [...new Set(Object.values(fields).flat())].filter(isCompound);
  }

  get size(): number {
    return this.groups.size;
  }

  /** @throws {FieldError} for a value that cannot be added or compared, and for paths that can be read in two ways */
  add(record: Fields): void {
    const { fields } = this;
    checkPaths(record, this.compoundPaths);
    if (fields.by.length === 0) return this.addTo(this.subtotalOf([]), record);
    const groups = this.groupsOf(record);
    if (groups.length === 1) return this.addTo(this.subtotalOf(groups[0] as unknown[]), record);
    // Each group would otherwise pass through all elements of a measured array.
    const own = new Totals({ ...fields, by: [] });
    own.addTo(own.subtotalOf([]), record);
    for (const by of groups) this.merge({ ...own.subtotalOf([]), by });
  }

  merge(other: Subtotal): void {
    const subtotal = this.subtotalOf(other.by);
    subtotal.count += other.count;
    for (const measure of MEASURES)
      for (const [at, value] of other[measure].entries()) this.include(subtotal, measure, at, value);
  }

  subtotals(): Subtotal[] {
    return [...this.groups.values()];
  }

  /** Returns the groups in the order of their values. Without `by`, there is one even if no record matches. */
  result(): Total[] {
    const { fields } = this;
    if (fields.by.length === 0) this.subtotalOf([]);
    const asked = MEASURES.filter((measure) => fields[measure].length > 0);
    const named = (subtotal: Subtotal, part: keyof Aggregation): Fields =>
      Object.fromEntries(fields[part].map((field, at) => [field, subtotal[part][at] ?? (part === 'sum' ? 0 : null)]));
    return [...this.groups]
      .sort(([a], [b]) => compareText(a, b))
      .map(([, subtotal]) => ({
        group: named(subtotal, 'by'),
        count: subtotal.count,
        ...Object.fromEntries(asked.map((measure) => [measure, named(subtotal, measure)])),
      }));
  }

  private addTo(subtotal: Subtotal, record: Fields): void {
    subtotal.count++;
    for (const { measure, at, field } of this.columns)
      for (const value of valuesAt(record, field)) this.include(subtotal, measure, at, value);
  }

  private groupsOf(record: Fields): unknown[][] {
    let groups: unknown[][] = [[]];
    /** Fields of `by` so far that put the record into several groups. */
    const spreading: string[] = [];
    for (const field of this.fields.by) {
      const values = [...new Map(valuesAt(record, field).map((value) => [comparable(field, value), value])).values()];
      if (values.length > 1) {
        const others = [...spreading, ...this.columns.map((column) => column.field)];
        for (const other of others) checkApart(record, field, other);
        spreading.push(field);
      }
      if (groups.length * values.length > RECORD_GROUPS_MAX)
        throw new QueryError(`a record would count in over ${RECORD_GROUPS_MAX} groups`);
      groups = groups.flatMap((group) => values.map((value) => [...group, value]));
    }
    return groups;
  }

  private subtotalOf(by: unknown[]): Subtotal {
    const name = by.length === 0 ? '' : by.map(storedElement).join('');
    const known = this.groups.get(name);
    if (known !== undefined) return known;
    const none = (measure: Measure): unknown[] => this.fields[measure].map(() => null);
    const subtotal = { by, count: 0, sum: none('sum'), min: none('min'), max: none('max') };
    this.groups.set(name, subtotal);
    this.grow(name.length + 64 + 32 * (subtotal.sum.length + subtotal.min.length + subtotal.max.length));
    return subtotal;
  }

  private include(subtotal: Subtotal, measure: Measure, at: number, value: unknown): void {
    if (value === null) return;
    const field = this.fields[measure][at] as string;
    const known = subtotal[measure][at];
    if (measure === 'sum') {
      subtotal.sum[at] = sumOf(field, known, value);
      return;
    }
    const [element, best] = [comparable(field, value), storedElement(known)];
    if (known !== null && (measure === 'min' ? element >= best : element <= best)) return;
    subtotal[measure][at] = value;
    this.grow(element.length - best.length);
  }

  private grow(bytes: number): void {
    if ((this.bytes += bytes) > this.bytesMax)
      throw new QueryError('the values of the groups are too large; aggregate shorter fields');
  }
}

/**
 * Refuses a second field from the elements of an array whose elements fall into several groups. Totals count whole records, so each group
 * would get the values of all elements, and not those of its own.
 */
function checkApart(record: Fields, grouped: string, other: string): void {
  const array = sharedArray(record, grouped, other);
  if (array === undefined) return;
  const [name, otherName, arrayName] = [grouped, other, array].map((path) => JSON.stringify(path));
  throw new QueryError(
    `the fields ${name} and ${otherName} both come from the array ${arrayName}, so each group would get the values of all its ` +
      'elements: keep the elements as records of their own, or add them up in a loop or a job',
  );
}

/** Returns the path of an array with several elements that two paths both lead to or through; undefined if there is none. */
function sharedArray(record: Fields, a: string, b: string): string | undefined {
  const stepsOf = (path: string): string[] => (Object.hasOwn(record, path) ? [path] : path.split('.'));
  const [steps, others] = [stepsOf(a), stepsOf(b)];
  let value: unknown = record;
  for (const [at, step] of steps.entries()) {
    if (step !== others[at] || !isPlain(value) || !Object.hasOwn(value, step)) return undefined;
    value = value[step];
    if (!Array.isArray(value)) continue;
    if (value.length > 1) return steps.slice(0, at + 1).join('.');
    [value] = value as unknown[];
  }
  return undefined;
}

function comparable(field: string, value: unknown): Packed {
  const element = storedElement(value);
  if (element === UNSORTABLE) throw new FieldError(field, `is ${describe(value)}, which aggregate cannot compare`);
  return element;
}

function sumOf(field: string, sum: unknown, value: unknown): unknown {
  if (typeof value !== 'number' && typeof value !== 'bigint')
    throw new FieldError(field, `is ${describe(value)}: sum takes numbers, or bigints`);
  if (sum === null) return value;
  if (typeof sum !== typeof value)
    throw new FieldError(field, 'has both numbers and bigints, which sum cannot add exactly');
  const total = (sum as number) + (value as number);
  if (total === Infinity || total === -Infinity)
    throw new FieldError(field, 'has a sum that is too large for a number');
  return total;
}
