// Inverses of the usual transforms. Each only proposes an input; it counts once the schema has turned it into the stored value.
import { isDate, isUint8Array } from 'node:util/types';
import { isContainer, leavesOf } from '../../schema/paths';

/** Input that the schema has accepted for a field, and its output. */
export interface Sample {
  readonly input: unknown;
  readonly output: unknown;
}

/**
 * Returns a possible input for a stored value; undefined if it does not apply.
 * @param last best input so far
 * @param tried further inputs that gave a wrong output, oldest first
 */
export type Inverse = (stored: unknown, last: Sample | undefined, tried: readonly Sample[]) => unknown;

/** Number of steps that solve for a number. A linear function needs one. */
const SECANT_STEPS = 20;

const ofDate =
  (convert: (date: Date) => unknown): Inverse =>
  (stored) =>
    isDate(stored) ? convert(stored) : undefined;

/** Removes the noise of floating-point arithmetic. */
const rounded = (number: number): number | undefined =>
  Number.isFinite(number) ? Number(number.toPrecision(15)) : undefined;

/** Undoes a calculation, whether its input is a number, a date or the text of a number. */
const ofAmount =
  (solve: (stored: number, input: number, output: number) => number): Inverse =>
  (stored, last) => {
    if (last === undefined || !(typeof stored === 'number' || typeof stored === 'bigint' || isDate(stored))) return;
    if (isContainer(last.output)) return;
    const input = rounded(solve(Number(stored), Number(last.input), Number(last.output)));
    if (input === undefined || typeof last.input === 'number') return input;
    if (typeof last.input === 'bigint') return BigInt(Math.round(input));
    return isDate(last.input) ? new Date(input) : String(input);
  };

/** Makes a step of the secant method, through the closest sample and the newest, or else the second closest. */
const bySecant: Inverse = (stored, last, tried) => {
  if (typeof stored !== 'number' || last === undefined) return undefined;
  const points = [last, ...tried].flatMap(({ input: x, output: y }) =>
    typeof x === 'number' && typeof y === 'number' ? [{ x, y: y - stored }] : [],
  );
  const [a, ...others] = points.toSorted((one, other) => Math.abs(one.y) - Math.abs(other.y));
  const b = [...points.slice(-1), ...others].find(({ y }) => y !== a?.y);
  return a && b && rounded(a.x - (a.y * (a.x - b.x)) / (a.y - b.y));
};

const withoutAffixes: Inverse = (stored, last) => {
  if (typeof stored !== 'string' || typeof last?.output !== 'string') return undefined;
  const [start, added] = [last.output.indexOf(stored), last.output.length - stored.length];
  return start < 0 ? undefined : stored.slice(start, stored.length - added + start);
};

const isJson = (value: unknown): boolean => leavesOf(value).every(([, leaf]) => typeof leaf !== 'bigint');

export const INVERSES: readonly Inverse[] = [
  (stored) => stored,
  ofAmount((stored, input, output) => (stored * input) / output),
  ofAmount((stored, input, output) => stored + input - output),
  ...Array<Inverse>(SECANT_STEPS).fill(bySecant),
  withoutAffixes,
  ofDate((date) => date.toISOString()),
  ofDate((date) => date.toISOString().slice(0, 'YYYY-MM-DD'.length)),
  ofDate((date) => date.getTime()),
  (stored) => (['number', 'bigint', 'boolean'].includes(typeof stored) ? String(stored) : undefined),
  (stored) => (typeof stored === 'bigint' || typeof stored === 'boolean' ? Number(stored) : undefined),
  (stored) => (typeof stored === 'string' && String(Number(stored)) === stored ? Number(stored) : undefined),
  (stored) => (typeof stored === 'string' && new Date(stored).toJSON() === stored ? new Date(stored) : undefined),
  (stored) => (Number.isInteger(stored) ? new Date(stored as number) : undefined),
  ...[100, 1_000, 0.01, 0.001].map(
    (factor): Inverse =>
      (stored) =>
        typeof stored === 'number' ? rounded(stored / factor) : undefined,
  ),
  ...['yes', 'on'].map(
    (word): Inverse =>
      (stored) =>
        stored === true ? word : undefined,
  ),
  (stored) => (Array.isArray(stored) && !stored.some(isContainer) ? stored.join() : undefined),
  (stored) => (isContainer(stored) && isJson(stored) ? JSON.stringify(stored) : undefined),
  (stored) => (isUint8Array(stored) ? Buffer.from(stored).toString('base64') : undefined),
];
