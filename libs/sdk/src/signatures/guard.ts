import { isMap, isSet } from 'node:util/types';
import { checkDefined, checkSpelling, invalid, isOrdinary } from '../arguments';
import type { Calls } from '../calls';
import { checkRefused, NOTHING } from './refused-options';
import type { Narrowing, OptionRules, Signature, Surface } from './signatures';

// No argument is dropped in silence. Each object that an application gets passes `guard`, which compares every call with its signature.
// The call itself checks the values.

type Method = (...args: unknown[]) => unknown;
type Warnings = Pick<Calls, 'warnOnce'>;

/** Options whose misspelling is refused in every call. */
const SPELLED = ['signal', 'timeoutMs', 'ttlMs', 'maxAgeMs', 'attemptsMax', 'lease', 'ifRevision', 'fromRevision'];

/** Options that any call accepts, so that calls may share one object. They only permit an older value or fewer attempts. */
const SHARED = ['maxAgeMs', 'attemptsMax'];
const LIMITS = ['signal', 'timeoutMs'];
const NO_OPTIONS: OptionRules = { names: [], refused: NOTHING };

/** Replaces the public methods of an object with ones that check their arguments first. Returns the object. */
export function guard<T extends object>(
  calls: Warnings & Partial<Pick<Calls, 'outside'>>,
  surface: Surface,
  owner: T,
): T {
  const methods = owner as Record<string, Method>;
  for (const signature of surface) {
    const method = methods[signature.method] as Method;
    methods[signature.method] = (...args) => {
      try {
        checkArguments(calls, signature, args);
        if (signature.inTransaction !== undefined) calls.outside?.check(signature.name, signature.inTransaction);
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

/** @throws {SynodError} `invalid-argument` for an argument that the call would ignore, or that is undefined although it narrows the call */
export function checkArguments(calls: Warnings, signature: Signature, args: readonly unknown[]): void {
  const { name, parameters, options, optionsIndex, narrowing } = signature;
  if (args.length > parameters.length && !signature.endsAnyway) checkSurplus(calls, signature, args);
  if (narrowing !== undefined) checkNarrowing(signature, narrowing, args);
  if (options === undefined) return;
  const given = args[optionsIndex];
  if (given !== undefined && isOrdinary(given)) checkOptions(calls, name, options, given);
}

/** Refuses the options that a call lacks, unless they cannot change its result. */
export function checkOptions(
  calls: Warnings,
  call: string,
  { names, refused, unused = [] }: OptionRules,
  given: Readonly<Record<string, unknown>>,
): void {
  const foreign: string[] = [];
  for (const name in given) if (!names.includes(name) && given[name] !== undefined) foreign.push(name);
  if (foreign.length === 0) return;
  checkRefused(given, refused);
  checkSpelling(call, given, [...names, ...unused, ...SPELLED]);
  for (const name of foreign) {
    if (!Object.hasOwn(given, name) || SHARED.includes(name) || unused.includes(name)) continue;
    if (!LIMITS.includes(name))
      throw invalid(`${call} has no option ${JSON.stringify(name)}; it takes ${names.join(', ') || 'none'}`);
    calls.warnOnce(
      'shared-limit',
      `${call} has no ${name} of its own, so it may take longer; a transaction or snapshot takes one`,
    );
  }
}

function checkNarrowing(
  { name, parameters, optionsIndex }: Signature,
  narrowing: Narrowing,
  args: readonly unknown[],
): void {
  const { parameter, instead, options = [] } = narrowing;
  const at = parameter === undefined ? args.length : parameters.indexOf(parameter);
  if (at < args.length && args[at] === undefined)
    throw invalid(`${name}: the argument ${parameter} is undefined; to select everything, ${instead}`);
  const given = args[optionsIndex];
  if (isOrdinary(given)) checkDefined(given, options);
}

function checkSurplus(calls: Warnings, signature: Signature, args: readonly unknown[]): void {
  const { name, parameters, optionsIndex, advice } = signature;
  const index = args.findIndex((each, at) => at >= parameters.length && each != null);
  if (index < 0 || isFromLoop(args)) return;
  // A call without options may get the object that other calls share.
  const last = args[index];
  if (optionsIndex < 0 && index === args.length - 1 && isOrdinary(last))
    return checkOptions(calls, name, NO_OPTIONS, last);
  const text = `${name}(${parameters.join(', ')}) takes no argument ${index + 1}`;
  throw invalid(`${text}; ${advice ?? 'leave it out'}`);
}

/** Reports whether the arguments are those that `map` and `forEach` pass to a callback. */
function isFromLoop(args: readonly unknown[]): boolean {
  const [, index, all] = args;
  return args.length === 3 && (Array.isArray(all) ? typeof index === 'number' : isSet(all) || isMap(all));
}
