import { isDate, isUint8Array } from 'node:util/types';
import { SynodError } from '@synod/runtime';
import { describe } from './field-error';

/** Returns the error for a part of a value that is no record. @param field path of the part; empty for the whole value */
export function valueError(name: string, field: string, problem: string): SynodError {
  if (field === '') return new SynodError('invalid-argument', `${name} ${problem}`);
  return new SynodError('invalid-argument', `the field ${JSON.stringify(field)} of ${name} ${problem}`, { field });
}

/** Describes a value that would not come back as it is, and says what to write instead. */
export function unfitProblem(value: unknown): string {
  return `is ${describe(value)}, which would not come back as it is: ${adviceFor(value)}`;
}

function adviceFor(value: unknown): string {
  if (value === undefined) return 'write null';
  if (typeof value === 'number') return 'check the calculation, or write null or a string';
  if (typeof value === 'bigint') return 'write String(value), or use a collection';
  if (typeof value !== 'object') return 'pass only data';
  if (typeof (value as Partial<PromiseLike<unknown>>).then === 'function') return 'await it';
  if (isDate(value)) return 'write date.toISOString(), or use a collection';
  if (isUint8Array(value)) return 'write base64, or use a collection';
  const tag = (value as { readonly [Symbol.toStringTag]?: unknown })[Symbol.toStringTag];
  if (tag === 'Map') return 'write Object.fromEntries(map) or [...map]';
  return tag === 'Set' ? 'write [...set]' : 'copy its data into a plain object, or convert it to a string';
}
