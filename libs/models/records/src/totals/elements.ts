// Arrays in totals: the option `each`, and the refusal of totals that need it.
import { valuesPassed } from '../conditions/field-values';
import { DOUBTS } from '../conditions/unclear-paths';
import { FieldError, QueryError } from '../field-error';
import { type Fields, isPlain } from '../record-json';

/** Size of the values outside the array that `each` may repeat for the elements of one record. A node cannot pause within a record. */
export const REPEATED_BYTES_MAX = 4 << 20;
/** Number of elements of a record whose repeated values are not measured. */
const FEW_ELEMENTS = 8;

/** Shows a record once for each element of an array, with that element in place of the array. */
export class Elements {
  private readonly steps: readonly string[];
  /** Paths that do not lead into the elements. */
  private readonly repeated: readonly string[];
  /** Paths with dots that begin at the same field as the array's. */
  private readonly nested: readonly string[];

  /** @param paths fields that the totals read */
  constructor(
    private readonly each: string,
    paths: readonly string[],
  ) {
    this.steps = each.split('.');
    this.repeated = paths.filter((path) => path !== each && !path.startsWith(`${each}.`));
    this.nested = paths.filter((path) => path.startsWith(`${this.steps[0]}.`));
  }

  /** @param visit must not keep its argument, which changes for the next element */
  visit(record: Fields, visit: (row: Fields) => void): void {
    const dotted = this.nested.find((path) => Object.hasOwn(record, path));
    if (dotted !== undefined && Object.hasOwn(record, this.steps[0] as string))
      throw new FieldError(dotted, DOUBTS.dotted);
    const row = { ...record };
    let [count, bytes] = [0, 0];
    unwind(row, Object.hasOwn(record, this.each) ? [this.each] : this.steps, 0, () => {
      if (++count > FEW_ELEMENTS)
        for (const path of this.repeated) bytes += sizeOf(valuesPassed(row, path)) + (path.length >> 3);
      if (bytes > REPEATED_BYTES_MAX)
        throw new QueryError(`each would repeat over ${REPEATED_BYTES_MAX >> 20} MiB of a record's other fields`);
      visit(row);
    });
  }
}

/** Changes `holder`, which must be a copy. A single value counts as an array of one, and null as an empty one. */
function unwind(holder: Fields, steps: readonly string[], at: number, visit: () => void): void {
  const step = steps[at] as string;
  const value = Object.hasOwn(holder, step) ? holder[step] : null;
  if (value === null) return;
  for (const element of Array.isArray(value) ? (value as unknown[]) : [value]) {
    if (at === steps.length - 1) {
      // An array within the array stays one value.
      holder[step] = Array.isArray(element) ? [element] : element;
      visit();
    } else if (isPlain(element)) {
      const copy = { ...element };
      holder[step] = copy;
      unwind(copy, steps, at + 1, visit);
    }
  }
}

function sizeOf(values: readonly unknown[]): number {
  let bytes = 0;
  for (const value of values) {
    if (typeof value === 'string' || ArrayBuffer.isView(value)) bytes += (value as string | Uint8Array).length;
    bytes += typeof value === 'bigint' ? value.toString(16).length + 8 : 8;
  }
  return bytes;
}

/**
 * Refuses a second field from the elements of an array whose elements fall into several groups. Totals count whole records, so each group
 * would get the values of all elements, and not those of its own.
 */
export function checkApart(record: Fields, grouped: string, other: string): void {
  const array = sharedArray(record, grouped, other);
  if (array === undefined) return;
  const [name, otherName, arrayName] = [grouped, other, array].map((path) => JSON.stringify(path));
  throw new QueryError(
    `the fields ${name} and ${otherName} both come from the array ${arrayName}, so each group would get the values of all its ` +
      `elements: set the option each to ${arrayName}`,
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
