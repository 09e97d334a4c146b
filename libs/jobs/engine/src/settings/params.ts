import { inspect } from 'node:util';
import { parseStored, parseTagged, stringifyTagged } from '@synod/records';
import { SynodError } from '@synod/runtime';
import type { Param, Params } from '../api/context';
import { parseJson } from '../values/exact-json';
import { asJson } from '../values/encoding';
import { PART, partsIn } from '../values/unfit-parts';
import { byName, rule, type Rule } from './rules';

/** Parameters as text, which is their form on the command line and in the settings of a job. */
export type ParamTexts = Readonly<Record<string, string>>;

/** Default value or constructor of each parameter, as in `job.params`. */
export type Declarations = Readonly<Record<string, unknown>>;

const DECIMAL = /^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i;
const INTEGER = /^[+-]?\d+$/;
/** Start of a text in `FORMATS.jobParams` 2; the JSON of records follows. Release 0.5.0 refuses it, and so takes no tag for a field. */
const TAGGED = 'tagged:';
/** Length of the JSON of one parameter. */
export const DATA_LENGTH_MAX = 16 << 20;
const TAG = /"\$(?:date|bigint|bytes|buffer)"\s*:/;

/** Description and parser of each type. A parser returns undefined for a text of another type. */
const TYPES = {
  string: { expected: 'text', parse: (text: string) => text },
  number: { expected: 'a number that a double can hold', parse: parseNumber },
  bigint: { expected: 'a whole number', parse: (text: string) => (INTEGER.test(text) ? BigInt(text) : undefined) },
  boolean: {
    expected: 'true or false',
    parse: (text: string) => (text === 'true' || text === 'false' ? text === 'true' : undefined),
  },
  object: { expected: 'a JSON object', parse: (text: string) => parseData(text, 'object') },
  array: { expected: 'a JSON array', parse: (text: string) => parseData(text, 'array') },
} as const;

type TypeName = keyof typeof TYPES;

export const paramDeclarations: Rule = byName(
  rule(
    'a default (text, a number, a boolean or JSON data), or String, Number, BigInt or Boolean',
    (declared) => declaredType(declared) !== undefined,
  ),
);

/**
 * Checks the parameters that a submitter has given, and returns them as text. A string is read as the declared type.
 * @throws {SynodError} `invalid-argument` if a parameter is unknown, missing or of another type
 */
export function paramTexts(declarations: Declarations, given: Readonly<Record<string, unknown>>): ParamTexts {
  const present = Object.entries(given).filter(([, value]) => value !== undefined);
  const texts = Object.fromEntries(
    present.map(([name, value]) => {
      const type = typeOfParam(declarations, name);
      const isData = type === 'object' || type === 'array';
      if (isData) checkData(name, typeof value === 'string' ? parseData(value, type) : value, type);
      if (typeof value === 'string')
        return [name, isData && TAG.test(value) ? taggedText(name, untagged(name, value)) : value];
      if (typeOf(value) !== type && !(type === 'bigint' && Number.isSafeInteger(value))) throw wrong(name, type, value);
      if (typeof value === 'number' && !Number.isFinite(value)) throw wrong(name, type, value);
      return [name, isData && !isJson(value) ? taggedText(name, value) : asJson(value)];
    }),
  );
  paramValues(declarations, texts);
  return texts;
}

/**
 * Returns the value of every declared parameter.
 * @throws {SynodError} `invalid-argument` if a parameter is unknown, missing or of another type
 */
export function paramValues(declarations: Declarations, texts: ParamTexts): Params {
  const values = new Map<string, Param>();
  for (const [name, text] of Object.entries(texts)) {
    const type = typeOfParam(declarations, name);
    const value = TYPES[type].parse(text);
    if (value === undefined) throw wrong(name, type, text);
    values.set(name, value);
  }
  for (const [name, declared] of Object.entries(declarations)) {
    if (values.has(name)) continue;
    if (typeof declared === 'function')
      throw new SynodError('invalid-argument', `the parameter ${name} is missing; pass --param ${name}=…, or params`);
    values.set(name, declared as Param);
  }
  return Object.freeze(Object.fromEntries(values));
}

/** Reports whether a parameter holds a Date, a bigint or bytes that the previous release cannot read. */
export function hasTaggedParam(texts: ParamTexts = {}): boolean {
  return Object.values(texts).some((text) => text.startsWith(`${TAGGED}{`) || text.startsWith(`${TAGGED}[`));
}

/** Returns the number that a decimal text denotes. Returns undefined for other text, and for an integer that would be rounded. */
export function parseNumber(text: string): number | undefined {
  const number = DECIMAL.test(text) ? Number(text) : NaN;
  if (!Number.isFinite(number)) return undefined;
  return Number.isSafeInteger(number) || !INTEGER.test(text) || BigInt(text) === BigInt(number) ? number : undefined;
}

/** Applies the limit on the levels of a record, and ends early for a value whose shared parts would make its text huge. */
function checkData(name: string, value: unknown, type: TypeName): void {
  if (typeOf(value) === type) stringifyTagged(value, `the parameter ${name}`, DATA_LENGTH_MAX);
}

function isJson(value: unknown): boolean {
  try {
    return (partsIn(value) & ~PART.largeBigint) === 0;
  } catch {
    // The codec of records names the parameter that contains itself.
    return false;
  }
}

function taggedText(name: string, value: unknown): string {
  return TAGGED + stringifyTagged(value, `the parameter ${name}`);
}

/** Reads JSON with tags, as a person writes it on the command line. */
function untagged(name: string, text: string): unknown {
  return parseTagged(text, name);
}

function typeOfParam(declarations: Declarations, name: string): TypeName {
  if (Object.hasOwn(declarations, name)) return declaredType(declarations[name]) as TypeName;
  const names = Object.keys(declarations).join(', ');
  const known = names === '' ? 'it declares none in job.params' : `its parameters are ${names}`;
  throw new SynodError('invalid-argument', `the job has no parameter ${name}; ${known}`);
}

function declaredType(declared: unknown): TypeName | undefined {
  if (typeof declared !== 'function') return typeOf(declared);
  // A test runner may give user code other globals than the engine's, so compare the names.
  const known = ['String', 'Number', 'BigInt', 'Boolean'].includes(declared.name);
  return known ? (declared.name.toLowerCase() as TypeName) : undefined;
}

function typeOf(value: unknown): TypeName | undefined {
  if (Array.isArray(value)) return 'array';
  const type = typeof value;
  if (type === 'object') return Object.prototype.toString.call(value) === '[object Object]' ? type : undefined;
  return type in TYPES ? (type as TypeName) : undefined;
}

function parseData(text: string, type: TypeName): object | undefined {
  try {
    const data = text.startsWith(TAGGED) ? parseStored(text.slice(TAGGED.length)) : parseJson(text);
    return typeOf(data) === type ? (data as object) : undefined;
  } catch {
    return undefined;
  }
}

function wrong(name: string, type: TypeName, value: unknown): SynodError {
  const found = inspect(value, { depth: 0, maxStringLength: 40, maxArrayLength: 3, breakLength: Infinity });
  return new SynodError('invalid-argument', `the parameter ${name} must be ${TYPES[type].expected}, not ${found}`);
}
