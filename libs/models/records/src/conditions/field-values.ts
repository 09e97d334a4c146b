import { FieldError } from '../field-error';
import { type Fields, isPlain } from '../record-json';
import { encodeElement, type Packed, UNSORTABLE } from '../tuple';
import { termsIn } from '../words/terms';
import { foldElement, foldText } from './letter-case';

/** Field as a condition, an index or an order compares it. */
export interface ComparedField {
  readonly field: string;
  readonly ignoreCase: boolean;
  /** Fields whose terms are compared, as in a word index. `field` is then empty. */
  readonly words?: readonly string[] | undefined;
}

/**
 * Returns the values of a field: its elements if it is an array, and null if it is missing or empty. These are the rules of an index, but
 * no record is refused: a path that leads through an array gives the values of all its elements.
 */
export function valuesAt(record: Fields, path: string): readonly unknown[] {
  if (Object.hasOwn(record, path)) return spread(record[path]);
  if (!path.includes('.')) return [null];
  const values: unknown[] = [];
  return collect(record, path.split('.'), 0, values) ? values : [null];
}

/** Returns the values of `valuesAt`, but a null for each element at which the path ends early. Their number is the work of `valuesAt`. */
export function valuesPassed(record: Fields, path: string): readonly unknown[] {
  if (Object.hasOwn(record, path)) return spread(record[path]);
  const values: unknown[] = [];
  collect(record, path.split('.'), 0, values);
  return values;
}

/** Adds the values below an object to `values`, and visits each part once. Returns whether the last step has met an object. */
function collect(object: Fields, steps: readonly string[], at: number, values: unknown[]): boolean {
  const step = steps[at] as string;
  const isLast = at === steps.length - 1;
  let hasArrived = isLast;
  for (const element of spread(Object.hasOwn(object, step) ? object[step] : null)) {
    if (isLast) values.push(element);
    else if (!isPlain(element)) values.push(null);
    else if (collect(element, steps, at + 1, values)) hasArrived = true;
  }
  return hasArrived;
}

/** Returns the encoded values of a field. There is at least one, unless they are terms. */
export function elementsAt(record: Fields, { field, ignoreCase, words }: ComparedField): Packed[] {
  if (words !== undefined) return termsIn(words.flatMap((each) => textsAt(record, { field: each, ignoreCase })));
  const elements = valuesAt(record, field).map(storedElement);
  return ignoreCase ? elements.map(foldElement) : elements;
}

export function textsAt(record: Fields, { field, ignoreCase }: ComparedField): string[] {
  const texts = valuesAt(record, field).filter((value) => typeof value === 'string');
  return ignoreCase ? texts.map(foldText) : texts;
}

/** Encodes any value that a record can hold. */
export function storedElement(value: unknown): Packed {
  if (isPlain(value) || Array.isArray(value)) return UNSORTABLE;
  try {
    return encodeElement(value, '');
  } catch (error) {
    if (!(error instanceof FieldError)) throw error;
    // A text that was cut in the middle of an emoji still has its beginning.
    return typeof value === 'string' ? encodeElement(Buffer.from(value).toString(), '') : UNSORTABLE;
  }
}

function spread(value: unknown): readonly unknown[] {
  if (!Array.isArray(value)) return [value];
  return value.length === 0 ? [null] : value;
}
