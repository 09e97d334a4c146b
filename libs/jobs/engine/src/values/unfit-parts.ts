// Finds the parts of a value that `JSON.stringify` and `JSON.parse` would not bring back.
import { types } from 'node:util';
import { isPlain, surplusFieldOf } from '@synod/records';

/** Depth at which the search gives up, as for a value that contains itself. */
const DEPTH_MAX = 1_000;

/** Kinds of part, as bits. A value without any is plain JSON data. */
export const PART = {
  /** Integer beyond ±(2^53 - 1), which `exact-json.ts` brings back. */
  largeBigint: 1,
  /** -0, or a number that `exact-json.ts` would read as a bigint. */
  oddNumber: 2,
  /** Valid Date, bytes, or a bigint that would come back as a number. */
  typed: 4,
  /** Instance of a class, which JSON writes by its fields or its `toJSON`. */
  instance: 8,
  /** Value whose content JSON drops, such as NaN, a function, a Map, an invalid Date, or an array, a Date or bytes with named fields. */
  lost: 16,
} as const;

/** Returns the kinds of all parts of a value. A field that is undefined counts as missing, as in a record. */
export function partsIn(value: unknown, depth = 0): number {
  if (typeof value === 'number') return kindOfNumber(value);
  if (typeof value !== 'object') return kindOfPrimitive(value);
  if (value === null) return 0;
  if (depth === DEPTH_MAX) throw new TypeError(`an emitted value contains itself, or has over ${DEPTH_MAX} levels`);
  let parts = 0;
  if (Array.isArray(value)) {
    for (let at = 0; at < value.length; at++) parts |= partsIn(value[at], depth + 1);
    return surplusFieldOf(value) === undefined ? parts : parts | PART.lost;
  }
  if (value.constructor !== Object && !isPlain(value)) {
    parts = kindOfInstance(value);
    // JSON does not look into an object with `toJSON`, which may therefore contain itself.
    if (parts !== PART.instance || 'toJSON' in value) return parts;
  }
  for (const name in value) {
    const field: unknown = value[name as keyof object];
    if (typeof field !== 'string' && field !== undefined) parts |= partsIn(field, depth + 1);
  }
  return parts;
}

/** Returns the first part of a value that has one of some kinds, with its path. */
export function firstPart(
  value: unknown,
  kinds: number,
  path: readonly string[] = [],
): { part: unknown; field: string } {
  const isOpen = Array.isArray(value) || isPlain(value) || (kinds & PART.instance) === 0;
  if (typeof value === 'object' && value !== null && isOpen) {
    for (const [name, field] of Array.isArray(value) ? value.entries() : Object.entries(value)) {
      const isMissing = field === undefined && typeof name === 'string';
      if (!isMissing && (partsIn(field) & kinds) !== 0) return firstPart(field, kinds, [...path, String(name)]);
    }
  }
  return { part: value, field: path.join('.') };
}

/** Returns the name of a field that an array, a Date or bytes have besides their content; undefined for any other value. */
export function lostFieldOf(value: unknown): string | undefined {
  if (typeof value !== 'object') return undefined;
  return Array.isArray(value) || types.isDate(value) || types.isUint8Array(value) ? surplusFieldOf(value) : undefined;
}

function kindOfNumber(value: number): number {
  const size = Math.abs(value);
  if (size <= Number.MAX_SAFE_INTEGER) return Object.is(value, -0) ? PART.oddNumber : 0;
  // From 10^21 on, JSON writes a number with an exponent, which stays a number.
  return size < 1e21 ? PART.oddNumber : Number.isFinite(value) ? 0 : PART.lost;
}

function kindOfPrimitive(value: unknown): number {
  if (typeof value === 'string' || typeof value === 'boolean') return 0;
  if (typeof value !== 'bigint') return PART.lost;
  return Number.isSafeInteger(Number(value)) ? PART.typed : PART.largeBigint;
}

function kindOfInstance(value: object): number {
  if (types.isDate(value))
    return Number.isNaN(value.getTime()) || surplusFieldOf(value) !== undefined ? PART.lost : PART.typed;
  if (types.isUint8Array(value)) return surplusFieldOf(value) === undefined ? PART.typed : PART.lost;
  // A Map, a promise or an error keeps its content outside its fields.
  const isOrdinary = 'toJSON' in value || Object.prototype.toString.call(value) === '[object Object]';
  return isOrdinary ? PART.instance : PART.lost;
}
