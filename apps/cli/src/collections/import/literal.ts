import { isDate, isUint8Array } from 'node:util/types';
import { SynodError } from '@synod/runtime';

/** Types that `--types` can name. */
export const FIELD_TYPES = ['string', 'number', 'bigint', 'boolean', 'date', 'bytes', 'json'] as const;
export type FieldType = (typeof FIELD_TYPES)[number];

/** Value of a file that has no type of a record yet. It stays text until then, so that no digit is lost on the way. */
export class Literal {
  constructor(
    /** Type in the file, for the report. */
    readonly origin: string,
    readonly text: string,
    /** Type to store, unless `--types` names another. An `integer` is a number within ±(2^53 - 1), and a bigint beyond. */
    readonly type: FieldType | 'integer',
  ) {}

  /** Returns the text, which names the value as a key of a Parquet map. */
  toString(): string {
    return this.text;
  }
}

/** Returns the type of a record's value. */
export function typeOf(value: unknown): FieldType {
  if (typeof value !== 'object') return typeof value as FieldType;
  return isDate(value) ? 'date' : isUint8Array(value) ? 'bytes' : 'json';
}

export function fieldError(field: string, problem: string): SynodError {
  return new SynodError('invalid-argument', `the field ${JSON.stringify(field)} ${problem}`);
}
