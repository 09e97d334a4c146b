// An update replaces whole fields. A caller who writes another database's operator would replace a number with that object.
import { collectionError } from './field-error';
import { DEPTH_MAX, type Fields, isPlain } from './record-json';

const ARITHMETIC: readonly string[] = ['increment', 'decrement', 'multiply', 'divide'];
const PRISMA_OPERATORS: ReadonlySet<string> = new Set(['set', 'push', ...ARITHMETIC]);
/** MongoDB's operators, and Prisma's as a caller would guess them from our conditions. */
const DOLLAR_OPERATORS: ReadonlySet<string> = new Set(
  [
    'inc',
    'dec',
    'mul',
    'min',
    'max',
    'bit',
    'unset',
    'rename',
    'setOnInsert',
    'currentDate',
    'addToSet',
    'pop',
    'pull',
    'pullAll',
    'each',
    'add',
    'subtract',
    ...PRISMA_OPERATORS,
  ].map((name) => `$${name}`),
);

/**
 * Refuses new values such as `{ $inc: 1 }` and `{ increment: 1 }`. A name that the stored value has at the same place is data, and passes.
 * @param advice end of the message
 * @throws {SynodError} `invalid-argument`
 */
export function refuseOperators(collection: string, stored: Fields | undefined, fields: Fields, advice: string): void {
  for (const field in fields) {
    const value = fields[field];
    if (!isPlain(value)) continue;
    const name = prismaOperatorIn(value, stored?.[field]) ?? dollarOperatorIn(value, stored?.[field], new Set());
    if (name === undefined) continue;
    const problem = `an update has no operators such as "${name}" in the field ${JSON.stringify(field)}; ${advice}`;
    throw collectionError(collection, 'invalid-argument', problem, { reason: 'update-operator', field });
  }
}

/** Prisma's names are ordinary words. So they never count in place of an object, and in an empty field only as arithmetic. */
function prismaOperatorIn(value: Fields, stored: unknown): string | undefined {
  const [name = '', ...others] = Object.keys(value);
  if (others.length > 0 || !PRISMA_OPERATORS.has(name) || isPlain(stored)) return undefined;
  const isArithmetic = ARITHMETIC.includes(name) && ['number', 'bigint'].includes(typeof value[name]);
  return isArithmetic || (stored !== undefined && stored !== null) ? name : undefined;
}

/** @param seen objects that were searched. An object that contains itself, or is too deep, is refused later. */
function dollarOperatorIn(value: Fields, stored: unknown, seen: Set<Fields>, depth = 0): string | undefined {
  if (seen.has(value) || depth > DEPTH_MAX) return undefined;
  seen.add(value);
  const before = isPlain(stored) ? stored : {};
  for (const [name, inner] of Object.entries(value)) {
    if (DOLLAR_OPERATORS.has(name) && !Object.hasOwn(before, name)) return name;
    const nested = isPlain(inner) ? dollarOperatorIn(inner, before[name], seen, depth + 1) : undefined;
    if (nested !== undefined) return nested;
  }
  return undefined;
}
