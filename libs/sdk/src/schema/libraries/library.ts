import type { Fields } from '@synod/records';

/** Differences between the JSON Schema that a library gives and the records that its schema accepts. */
export interface Library {
  /** Options by which it marks the types that JSON lacks, and allows any value where it cannot tell. */
  readonly options?: object;
  /** Whether the length of a text counts code points, as in JSON Schema. Otherwise it may count UTF-16 units. */
  readonly countsCodePoints?: boolean;
  /** Whether an array, a Date or bytes pass as an object, and stay as they are. */
  readonly hasWideObjects?: boolean;
}

/** Mark of a schema whose output may be undefined, so that the record lacks the field. */
export const MAY_BE_UNDEFINED = 'x-undefined';

const CLASS_TYPES = new Map<unknown, string>([
  ['Date', 'date'],
  ['Uint8Array', 'bytes'],
  ['Buffer', 'bytes'],
]);

/** Returns the schema for the instances of a class. It goes by the name, because each realm has its own classes. */
export function instancesOf(constructor: unknown): Fields {
  const type = typeof constructor === 'function' ? CLASS_TYPES.get(constructor.name) : undefined;
  return type === undefined ? {} : { type };
}

/** Reports whether a regular expression has a flag that changes what it matches. A JSON Schema has no flags. */
export function hasFlags({ flags }: RegExp): boolean {
  return /[imsv]/.test(flags);
}

/** Returns a schema that keeps only the type of another, for a value that has changed after its checks. */
export function typeOnly({ type }: Fields): Fields {
  return typeof type === 'string' ? { type: type === 'integer' ? 'number' : type } : {};
}
