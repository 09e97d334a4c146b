import { isMap, isSet } from 'node:util/types';
import { checkSpelling, invalid, isOrdinary } from '../arguments';
import type { Calls } from '../calls';
import { checkRefused } from './refused-options';
import { KNOWN_OPTIONS, type OptionRules, type Signature, type Surface } from './signatures';

// No argument is dropped in silence. Each object that an application gets passes `guard`, which compares every call with its signature.
// The call itself checks the values.

type Method = (...args: unknown[]) => unknown;
type Warnings = Pick<Calls, 'warnOnce'>;

/** Options whose misspelling is refused in every call. */
const SPELLED = ['signal', 'timeoutMs', 'ttlMs', 'maxAgeMs', 'attemptsMax', 'lease', 'ifRevision', 'fromRevision'];

/** Replaces the public methods of an object with ones that check their arguments first. Returns the object. */
export function guard<T extends object>(calls: Warnings, surface: Surface, owner: T): T {
  const methods = owner as Record<string, Method>;
  for (const signature of surface) {
    const method = methods[signature.method] as Method;
    methods[signature.method] = (...args) => {
      try {
        checkArguments(calls, signature, args);
      } catch (error) {
        if (signature.isSync || !(error instanceof Error)) throw error;
        return Promise.reject(error);
      }
      const result = method.apply(owner, args);
      return signature.returns === undefined ? result : guard(calls, signature.returns, result as object);
    };
  }
  return owner;
}

/** Warns about the arguments that a call ignores. Throws `invalid-argument` instead where that would do harm. */
export function checkArguments(calls: Warnings, signature: Signature, args: readonly unknown[]): void {
  const { name, parameters, options, optionsIndex } = signature;
  if (args.length > parameters.length) checkSurplus(calls, signature, args);
  if (options === undefined) return;
  const given = args[optionsIndex];
  if (given !== undefined && isOrdinary(given)) checkOptions(calls, name, options, given);
}

/** Refuses harmful and misspelt options. Only warns about others that the call lacks, because calls may share one object. */
export function checkOptions(
  calls: Warnings,
  call: string,
  { names, refused }: OptionRules,
  given: Readonly<Record<string, unknown>>,
): void {
  const foreign: string[] = [];
  for (const name in given) if (!names.includes(name) && given[name] !== undefined) foreign.push(name);
  if (foreign.length === 0) return;
  checkRefused(given, refused);
  checkSpelling(given, [...names, ...SPELLED]);
  for (const name of foreign) {
    // `maxAgeMs: 0` asks for what a call does anyway.
    if (!Object.hasOwn(given, name) || (name === 'maxAgeMs' && given[name] === 0)) continue;
    const lack = KNOWN_OPTIONS.has(name) ? `${call} has no option` : 'no call has the option';
    calls.warnOnce(`${lack} ${JSON.stringify(name)}, so it is ignored`);
  }
}

function checkSurplus(calls: Warnings, signature: Signature, args: readonly unknown[]): void {
  const { name, parameters, optionsIndex, refusesSurplus } = signature;
  const index = args.findIndex((each, at) => at >= parameters.length && each != null);
  if (index < 0 || isFromLoop(args) || (parameters.length === 0 && isEvent(args[0]))) return;
  const text = `${name}(${parameters.join(', ')}) takes no argument ${index + 1}`;
  // A write without options may get the object that other calls share, or the index of `Array.from`.
  const isHarmless =
    optionsIndex < 0 && !signature.returns && (isOrdinary(args[index]) || typeof args[index] === 'number');
  if (refusesSurplus && !isHarmless) throw invalid(signature.advice ? `${text}; ${signature.advice}` : text);
  calls.warnOnce(`${text}, so it is ignored`);
}

/** Reports whether the arguments are those that `map` and `forEach` pass to a callback. */
function isFromLoop(args: readonly unknown[]): boolean {
  const [, index, all] = args;
  return args.length === 3 && (Array.isArray(all) ? typeof index === 'number' : isSet(all) || isMap(all));
}

/** Reports whether a call serves as a listener, as in `process.on('SIGTERM', synod.close)`. */
function isEvent(first: unknown): boolean {
  return typeof first === 'string' ? first.startsWith('SIG') : first instanceof Event;
}
