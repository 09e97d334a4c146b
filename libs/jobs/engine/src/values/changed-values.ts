// Values travel from `map` to `reduce` as JSON text, which changes some of them. Jobs rely on that text, so a change is a warning.
import { types } from 'node:util';
import { isPlain } from '@synod/records';
import { shown } from './encoding';

const PIPELINE = 'or use a pipeline, which keeps its type';

/** Type, outcome and remedy for each kind of change. */
const CHANGES = {
  date: ['a Date', 'gets ISO text', `emit toISOString() or getTime(), and call new Date(…) in reduce, ${PIPELINE}`],
  'invalid-date': ['an invalid Date', 'gets null', 'check the text from which the Date was made'],
  bytes: ['a Uint8Array', 'gets base64 text', `emit Buffer.from(…).toString('base64') and decode it, ${PIPELINE}`],
  buffer: ['a Buffer', 'gets { type, data }', `emit toString('base64') and decode it, ${PIPELINE}`],
  bigint: ['a small bigint', 'gets a number', `emit String(…), and call BigInt(…) in reduce, ${PIPELINE}`],
  number: ['a number beyond 2^53', 'gets a bigint', `emit String(…), and call Number(…) in reduce, ${PIPELINE}`],
  instance: ['an instance of a class', 'gets plain JSON without its class', 'emit a plain object or an array'],
  undefined: ['undefined', 'gets no such field, or null in an array', 'check the name, or emit null'],
  function: ['a function or a symbol', 'gets no such field, or null in an array', 'call the function, or leave it out'],
} as const;

export type ChangeKind = keyof typeof CHANGES;

/** Part of a value that JSON does not bring back as it was. */
export interface Change {
  readonly kind: ChangeKind;
  readonly part: unknown;
  /** Names and indexes that lead to the part. */
  readonly path: (string | number)[];
}

/** Returns the parts of a value that JSON changes; undefined if there are none. The value must not contain itself. */
export function changesIn(value: unknown): Change[] | undefined {
  const kind = kindOf(value);
  if (kind !== undefined) return [{ kind, part: value, path: [] }];
  if (typeof value !== 'object' || value === null) return undefined;
  let changes: Change[] | undefined;
  if (Array.isArray(value)) {
    for (let at = 0; at < value.length; at++) changes = withField(changes, at, value[at]);
  } else {
    for (const name in value) changes = withField(changes, name, value[name as keyof object]);
  }
  return changes;
}

/** Adds the changes within one field to a list, which keeps only the first of each kind. */
function withField(changes: Change[] | undefined, name: string | number, field: unknown): Change[] | undefined {
  const found = typeof field === 'string' ? undefined : changesIn(field);
  if (found === undefined) return changes;
  for (const { path } of found) path.unshift(name);
  return changes?.concat(found.filter(({ kind }) => !changes.some((it) => it.kind === kind))) ?? found;
}

function kindOf(value: unknown): ChangeKind | undefined {
  // From 10^21 on, JSON writes a number with an exponent, which stays a number.
  if (typeof value === 'number') return Math.abs(value) >= 2 ** 53 && Math.abs(value) < 1e21 ? 'number' : undefined;
  if (typeof value === 'object') return value === null || Array.isArray(value) ? undefined : kindOfObject(value);
  if (typeof value === 'bigint') return Number.isSafeInteger(Number(value)) ? 'bigint' : undefined;
  if (value === undefined) return 'undefined';
  return typeof value === 'function' || typeof value === 'symbol' ? 'function' : undefined;
}

function kindOfObject(value: object): ChangeKind | undefined {
  // JSON does not look into an object with `toJSON`, which may therefore contain itself.
  const isConverted = typeof (value as { toJSON?: unknown }).toJSON === 'function';
  if (!isConverted && (value.constructor === Object || isPlain(value))) return undefined;
  if (types.isDate(value)) return Number.isNaN(value.getTime()) ? 'invalid-date' : 'date';
  if (types.isUint8Array(value)) return isConverted ? 'buffer' : 'bytes';
  return 'instance';
}

/** Returns a text such as `a Date in the field 'at', but reduce gets ISO text; …`. */
export function describeChange({ kind, part, path }: Change, receiver: string): string {
  const [type, outcome, remedy] = CHANGES[kind];
  const name = kind === 'instance' ? ` (${shown((part as object).constructor?.name)})` : '';
  const where = path.length === 0 ? 'as value' : `in the field ${shown(path.join('.'))}`;
  return `${type}${name} ${where}, but ${receiver} ${outcome}; ${remedy}`;
}
