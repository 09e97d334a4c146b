import { isUint8Array } from 'node:util/types';
import { isNear, SynodError } from '@synod/runtime';

// Checks of the arguments that an application passes. Types protect only callers that use TypeScript. Each function throws a `SynodError`
// of kind `invalid-argument` that contains `name`.

/**
 * Converts text or bytes into a buffer that the caller cannot change.
 * @param bytesMax size above which the argument is refused without being copied
 */
export function bytesOf(given: unknown, name: string, bytesMax = Infinity): Buffer {
  if (typeof given !== 'string' && !isUint8Array(given)) throw wrong(given, name, 'a string or a Uint8Array');
  // UTF-8 has at most three bytes for each code unit.
  if (given.length * 3 > bytesMax && Buffer.byteLength(given) > bytesMax)
    throw new SynodError('invalid-argument', `${name} has ${Buffer.byteLength(given)} bytes: at most ${bytesMax}`, {
      reason: 'value-too-large',
    });
  if (typeof given === 'string') checkText(given, name);
  return Buffer.from(given);
}

/** Checks that an argument is a string that UTF-8 can represent. Encoding would turn all lone surrogates into the same character. */
export function checkText(given: unknown, name: string): asserts given is string {
  if (typeof given !== 'string') throw wrong(given, name, 'a string');
  if (!given.isWellFormed())
    throw invalid(`${name} contains half of a surrogate pair, which UTF-8 cannot represent; see String.toWellFormed`);
}

export function checkFunction(given: unknown, name: string): void {
  if (typeof given !== 'function') throw wrong(given, name, 'a function');
}

export function checkBigint(given: unknown, name: string): asserts given is bigint {
  if (typeof given !== 'bigint') throw wrong(given, name, 'a bigint');
}

export function checkInteger(given: unknown, name: string, min: number, max = Number.MAX_SAFE_INTEGER): void {
  if (typeof given === 'number' && Number.isInteger(given) && given >= min && given <= max) return;
  throw wrong(given, name, `an integer from ${min} to ${max}`);
}

/** Checks that an argument is an ordinary object, and not an array, a promise, a signal or the like. */
export function checkObject(given: unknown, name: string): asserts given is Readonly<Record<string, unknown>> {
  if (!isOrdinary(given)) throw wrong(given, name, 'an object');
}

export function isOrdinary(given: unknown): given is Readonly<Record<string, unknown>> {
  const tag = Object.prototype.toString.call(given);
  // A controller has the field `signal`, so it serves as options.
  return tag === '[object Object]' || tag === '[object AbortController]';
}

/** Checks that an argument is an object with no fields but the allowed ones. */
export function checkFields(given: unknown, name: string, allowed: readonly string[]): void {
  checkObject(given, name);
  for (const field in given) {
    if (!allowed.includes(field)) throw invalid(`${name} has no field ${field}; its fields are ${allowed.join(', ')}`);
  }
}

/** Refuses fields that narrow a call, if they are present but undefined. A request that lacks a value must not select everything. */
export function checkDefined(given: object, names: readonly string[]): void {
  for (const name of names) {
    if (name in given && (given as Readonly<Record<string, unknown>>)[name] === undefined)
      throw invalid(`${name} is undefined: pass a value, or leave it out if it should not narrow the call`);
  }
}

/** Names that other clients give to our options, by their stem. */
const SYNONYMS = new Map([
  ...['ex', 'px', 'expire', 'expirein', 'expiresin', 'expireat', 'expiresat', 'expiry'].map(
    (it) => [it, 'ttlMs'] as const,
  ),
  ['deadline', 'timeoutMs'],
  ...['cursor', 'startafter'].map((it) => [it, 'after'] as const),
  ...['desc', 'descending'].map((it) => [it, 'reverse'] as const),
  ['abortsignal', 'signal'],
  ['maxattempt', 'attemptsMax'],
  ...['host', 'url', 'address'].map((it) => [it, 'endpoints'] as const),
]);

/** Refuses options that resemble one of `names`, such as `ttl` for `ttlMs`, with the name that is meant. */
export function checkSpelling(
  call: string,
  options: Readonly<Record<string, unknown>>,
  names: readonly string[],
): void {
  for (const given in options) {
    if (names.includes(given) || options[given] === undefined) continue;
    const stem = stemOf(given);
    const meant = names.find((name) => name === SYNONYMS.get(stem) || isNear(stemOf(name), stem));
    if (meant !== undefined) throw invalid(`${call} has no option ${given}; did you mean ${meant}?`);
  }
}

/** Returns a name without case, separators, unit and plural. */
function stemOf(name: string): string {
  return name.toLowerCase().replace(/[_-]|(ms|us|millis|milliseconds|secs?|seconds|(?<!s)s)$/g, '');
}

export function invalid(message: string): SynodError {
  return new SynodError('invalid-argument', message);
}

/** Returns the error for an argument that is not `wanted`. The message quotes no text, which may be a secret. */
export function wrong(given: unknown, name: string, wanted: string): SynodError {
  const isQuoted = given == null || typeof given === 'number' || typeof given === 'boolean';
  const type = typeof given === 'object' ? Object.prototype.toString.call(given).slice(8, -1) : typeof given;
  return invalid(`${name} is ${isQuoted ? String(given) : `of type ${type}`}: pass ${wanted}`);
}
