// Conditions as a program writes them. An operator holds a function, so no parser of a request's body can make one.
import { describe, FieldError, QueryError } from '../field-error';
import { type Fields, isPlain, STORED_MARK } from '../record-json';
import {
  boundTest,
  type Condition,
  conditionText,
  conjunction,
  disjunction,
  elementTest,
  negation,
  testsOf,
  textTest,
  valuesTest,
  wordsTest,
} from './condition';
import type { ComparedField } from './field-values';

/** Largest condition. The depth counts `anyOf`, `allOf`, `not` and objects with several fields; the bytes are those of its JSON. */
export const CONDITION_MAX = { depth: 16, tests: 256, values: 10_000, bytes: 512 << 10 } as const;

/** Lowest and highest number of arguments of each operator. */
const ARGUMENTS = {
  equals: [1, 2],
  oneOf: [1, 2],
  gt: [1, 2],
  gte: [1, 2],
  lt: [1, 2],
  lte: [1, 2],
  between: [2, 3],
  startsWith: [1, 2],
  endsWith: [1, 2],
  contains: [1, 2],
  hasWords: [1, 2],
  some: [1, 1],
  has: [1, 2],
  not: [1, 1],
  anyOf: [0, Infinity],
  allOf: [0, Infinity],
} as const;

export type OperatorName = keyof typeof ARGUMENTS;
export const OPERATOR_NAMES = Object.keys(ARGUMENTS) as readonly OperatorName[];

/** Name of an operator's only property. A copy by `...` keeps it and is refused; an empty copy would match every record. */
const CALL = 'synod.operator';
/** Limits for a condition as it is written. Its normal form may be much smaller. */
export const WRITTEN_MAX = { depth: 2 * CONDITION_MAX.tests, parts: 64 * CONDITION_MAX.tests } as const;
const FIELD_LENGTH_MAX = 1_000;

/** Result of a call such as `gte(1)`. Its arguments are checked when a condition uses it, so that an error can name the field. */
export class Operator {
  readonly [CALL]: () => readonly [OperatorName, readonly unknown[]];

  constructor(name: OperatorName, operands: readonly unknown[]) {
    this[CALL] = () => [name, operands];
  }

  toJSON(): never {
    throw new QueryError(`JSON cannot express the operator ${operatorName(this)}`);
  }
}

/** Reports whether a value is an operator, also one of another copy of the package. */
export function isOperator(value: unknown): value is Operator {
  return typeof (value as Partial<Operator> | undefined)?.[CALL] === 'function' && !isPlain(value);
}

export function callOf(operator: Operator): readonly [OperatorName, readonly unknown[]] {
  return operator[CALL]();
}

export function operatorName(operator: Operator): OperatorName {
  return operator[CALL]()[0];
}

/**
 * Checks and encodes a condition of a program. The result shares nothing with the argument.
 * @param onEmptySearch called if a search in it has no word
 * @throws {QueryError}
 */
export function conditionOf(given: unknown, onEmptySearch?: () => void): Condition {
  const binder = new Binder();
  const condition = binder.bind(given, undefined, 0);
  if (binder.hasEmptySearch) onEmptySearch?.();
  checkLimit('tests', testsOf(condition).length);
  checkLimit('depth', depthOf(condition));
  checkLimit('bytes', Buffer.byteLength(conditionText(condition)));
  return condition;
}

export function checkLimit(limit: keyof typeof CONDITION_MAX, amount: number): void {
  if (amount <= CONDITION_MAX[limit]) return;
  const unit = {
    depth: 'levels',
    tests: 'comparisons; a list of values counts as one',
    values: 'values',
    bytes: 'bytes',
  }[limit];
  throw new QueryError(`the condition has over ${CONDITION_MAX[limit]} ${unit}`);
}

export function emptySearchUnderNot(): QueryError {
  return new QueryError('a search under not has no word, so every record would match: leave it out');
}

export function checkFieldName(field: unknown, where: string): asserts field is string {
  if (typeof field !== 'string' || field === '' || field.length > FIELD_LENGTH_MAX)
    throw new QueryError(`a field of ${where} needs a name of 1 to ${FIELD_LENGTH_MAX} characters`);
}

/** Gives each operator its field. It counts as it goes, so that a huge condition is refused before it is encoded. */
class Binder {
  private readonly used = { parts: 0, values: 0, bytes: 0, emptySearches: 0 };

  get hasEmptySearch(): boolean {
    return this.used.emptySearches > 0;
  }

  /** @param field undefined if `given` concerns the whole record */
  bind(given: unknown, field: string | undefined, depth: number): Condition {
    if (depth > WRITTEN_MAX.depth) checkLimit('depth', depth);
    if (++this.used.parts > WRITTEN_MAX.parts) checkLimit('tests', this.used.parts);
    if (isOperator(given)) return this.call(...given[CALL](), field, depth + 1);
    if (field !== undefined) return valuesTest({ field, ignoreCase: false }, this.values(field, [given]));
    if (!isPlain(given))
      throw new QueryError(
        `a condition is ${describe(given)}: pass an object with fields, or anyOf(a, b), allOf(a, b) or not(a)`,
      );
    if (CALL in given || Object.getOwnPropertySymbols(given).some((symbol) => symbol !== STORED_MARK))
      throw new QueryError(
        'a condition has a symbol or a spread operator among its fields: combine conditions with allOf',
      );
    return conjunction(
      Object.keys(given).map((name) => {
        checkFieldName(name, 'the condition');
        return this.bind(given[name], name, depth + 1);
      }),
    );
  }

  private call(name: OperatorName, operands: readonly unknown[], field: string | undefined, depth: number): Condition {
    if (name === 'has')
      throw new QueryError(
        field === undefined
          ? 'has belongs in the condition of find or in the where of a relation, and not under some'
          : `has stands at the field ${JSON.stringify(field)}: make it a condition of its own, as in allOf({ … }, has(…))`,
      );
    const [least, most] = ARGUMENTS[name];
    if (operands.length < least || operands.length > most)
      throw new QueryError(
        `${name} got ${operands.length} arguments, and takes ${name === 'oneOf' ? 'one array' : least}`,
      );
    if (name === 'not') return this.negated(operands[0], field, depth);
    if (name === 'hasWords') return this.search(field, operands[0], operands[1]);
    if (name === 'anyOf') return disjunction(operands.map((part) => this.bind(part, field, depth)));
    if (name === 'allOf') return conjunction(operands.map((part) => this.bind(part, field, depth)));
    if (field === undefined) throw new QueryError(`${name} needs a field, as in { name: ${name}(…) }`);
    if (name === 'some') return elementTest(field, this.bind(operands[0], undefined, depth));
    const list = name === 'oneOf' ? operands[0] : operands.slice(0, least);
    if (!Array.isArray(list)) throw new FieldError(field, `needs an array in oneOf, and got ${describe(list)}`);
    const [compared, values] = [comparedAs(field, name, operands[least]), this.values(field, list)];
    if (name === 'equals' || name === 'oneOf') return valuesTest(compared, values);
    if (name === 'startsWith' || name === 'endsWith' || name === 'contains') return textTest(compared, name, values[0]);
    if (name !== 'between') return boundTest(compared, name, values[0]);
    return conjunction([boundTest(compared, 'gte', values[0]), boundTest(compared, 'lte', values[1])]);
  }

  private negated(given: unknown, field: string | undefined, depth: number): Condition {
    const { emptySearches } = this.used;
    const part = this.bind(given, field, depth);
    if (this.used.emptySearches === emptySearches) return negation(part);
    throw emptySearchUnderNot();
  }

  private search(field: string | undefined, text: unknown, options: unknown = {}): Condition {
    if (typeof text !== 'string') throw new QueryError(`hasWords needs a text, and got ${describe(text)}`);
    const {
      prefix = false,
      fields,
      gaps = true,
      ...others
    } = isPlain(options) ? options : ({ prefix: null } as Fields);
    if (typeof prefix !== 'boolean' || typeof gaps !== 'boolean' || Object.keys(others).length > 0)
      throw new QueryError('hasWords has a wrong option: it takes fields, and true or false in prefix and gaps');
    const names = field === undefined ? fields : fields === undefined && [field];
    if (!Array.isArray(names) || names.length === 0)
      throw new QueryError('hasWords stands either at one field, or by itself with an array of names in fields');
    checkLimit('tests', names.length);
    for (const name of names) checkFieldName(name, 'hasWords');
    checkLimit('bytes', (this.used.bytes += text.length));
    const test = wordsTest(names as string[], text, { prefix, gaps });
    if (test.kind !== 'words') this.used.emptySearches++;
    return test;
  }

  private values(field: string, values: readonly unknown[]): unknown[] {
    checkLimit('values', (this.used.values += values.length));
    return [...values].map((value) => {
      if (isPlain(value))
        throw new FieldError(
          field,
          'is a plain object: pass a value or an operator such as gte(1), and name a nested field as "a.b"',
        );
      if (Array.isArray(value)) throw new FieldError(field, 'is an array: pass one element, or oneOf(array)');
      if (typeof value === 'string' || ArrayBuffer.isView(value))
        checkLimit('bytes', (this.used.bytes += typeof value === 'string' ? value.length : value.byteLength));
      return value;
    });
  }
}

function comparedAs(field: string, name: OperatorName, options: unknown = {}): ComparedField {
  const { ignoreCase = false, ...others } = isPlain(options) ? options : { ignoreCase: null };
  if (typeof ignoreCase === 'boolean' && Object.keys(others).length === 0) return { field, ignoreCase };
  throw new FieldError(field, `has a wrong option in ${name}: the only one is { ignoreCase: true }`);
}

function depthOf(condition: Condition): number {
  if ('part' in condition) return 1 + depthOf(condition.part);
  return 'parts' in condition ? 1 + Math.max(0, ...condition.parts.map(depthOf)) : 0;
}
