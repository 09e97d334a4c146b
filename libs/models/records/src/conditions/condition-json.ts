// Conditions as JSON, for people and between processes: {"status":{"$oneOf":["new","open"]},"$anyOf":[{"n":{"$gt":1}},{"owner":null}]}.
// A query of the SDK never reads this form, because a request's body could then widen it.
import { describe, FieldError, QueryError } from '../field-error';
import { isPlain, parseRecord } from '../record-json';
import type { Condition } from './condition';
import { checkLimit, conditionOf, Operator, OPERATOR_NAMES, type OperatorName } from './operators';

/** Meaning of the parts that depend on who has written the JSON. */
interface Reading {
  /** Default of `$gaps`. `conditionText` writes that option wherever it matters, and release 0.5.0 has stored conditions without gaps. */
  readonly gaps: boolean;
  /** Converts the operand of `$has` into the arguments of `has`. Absent where a condition takes no relations. */
  readonly has?: ((operand: unknown) => readonly unknown[]) | undefined;
}

/**
 * Reads the text of `conditionText`.
 * @throws {SynodError} `invalid-argument`
 */
export function parseCondition(text: string): Condition {
  return conditionOf(parseExactOperators(text));
}

/** Converts a condition that a person has written into the argument that `find` takes. */
export function parseOperators(text: string, name = 'the condition', has?: Reading['has']): unknown {
  return parseAs({ gaps: true, has }, text, name);
}

/** Does the same for a condition that is parsed already. */
export function operatorsIn(json: unknown, has: Reading['has']): unknown {
  return operatorsOf({ gaps: true, has }, json, undefined);
}

/** Converts the text of `conditionText` into the argument that `find` takes. */
export function parseExactOperators(text: string): unknown {
  return parseAs({ gaps: false }, text, 'the condition');
}

function parseAs(reading: Reading, text: string, name: string): unknown {
  checkLimit('bytes', Buffer.byteLength(text));
  return operatorsOf(reading, parseRecord(text, name), undefined);
}

function operatorsOf(reading: Reading, json: unknown, field: string | undefined): unknown {
  if (!isPlain(json)) {
    if (field === undefined) throw new QueryError(`a condition is ${describe(json)}: write a JSON object`);
    if (typeof json === 'object') checkValue(json, field);
    return json;
  }
  const ignoreCase = json['$ignoreCase'];
  const isOption = (name: string): boolean =>
    name === '$ignoreCase'
      ? field !== undefined
      : ['$prefix', '$fields', '$gaps'].includes(name) && '$hasWords' in json;
  const names = Object.keys(json).filter((name) => !isOption(name));
  if (field !== undefined && names.length === 0) throw new FieldError(field, 'has neither a value nor an operator');
  const parts = names.map((name) => {
    const operand = json[name];
    if (name === '$hasWords')
      return new Operator('hasWords', [
        operand,
        {
          prefix: json['$prefix'],
          fields: json['$fields'],
          gaps: json['$gaps'] ?? reading.gaps,
          ...(ignoreCase === false && { ignoreCase }),
        },
      ]);
    if (name === '$has') return new Operator('has', reading.has?.(operand) ?? []);
    if (field !== undefined || /^\$(?!\$)/.test(name)) return operatorOf(reading, name, operand, field, ignoreCase);
    const unescaped = name.replace(/^\$/, '');
    return { [unescaped]: operatorsOf(reading, operand, unescaped) };
  });
  return parts.length === 1 ? parts[0] : new Operator('allOf', parts);
}

function operatorOf(
  reading: Reading,
  written: string,
  operand: unknown,
  field: string | undefined,
  ignoreCase: unknown,
): Operator {
  const name = OPERATOR_NAMES.find((each) => `$${each}` === written);
  if (name === undefined) {
    const known = OPERATOR_NAMES.map((each) => `$${each}`).join(', ');
    throw new QueryError(`${JSON.stringify(written)} is no operator: use ${known}, and name a nested field as "a.b"`);
  }
  if (name === 'not' || (name === 'some' && field !== undefined) || name === 'anyOf' || name === 'allOf') {
    const parts = name === 'not' || name === 'some' ? [operand] : operand;
    if (ignoreCase !== undefined)
      throw new QueryError(`$ignoreCase belongs beside a comparison, not beside ${written}`);
    if (!Array.isArray(parts)) throw new QueryError(`${written} takes an array`);
    return new Operator(
      name,
      parts.map((part) => operatorsOf(reading, part, name === 'some' ? undefined : field)),
    );
  }
  checkComparison(name, operand, field, ignoreCase);
  if (name !== 'between') return new Operator(name, [operand, { ignoreCase }]);
  if (!Array.isArray(operand) || operand.length !== 2) throw new QueryError('$between takes an array of two values');
  return new Operator(name, [...(operand as unknown[]), { ignoreCase }]);
}

/** Finds the mistakes that `conditionOf` would explain in the notation of the SDK. */
function checkComparison(name: OperatorName, operand: unknown, field: string | undefined, ignoreCase: unknown): void {
  if (field === undefined) throw new QueryError(`$${name} needs a field, as in {"name":{"$${name}":…}}`);
  if (ignoreCase !== undefined && typeof ignoreCase !== 'boolean')
    throw new FieldError(field, `needs true or false in $ignoreCase, and got ${describe(ignoreCase)}`);
  if (name === 'oneOf' && !Array.isArray(operand))
    throw new FieldError(field, `needs an array in $oneOf, and got ${describe(operand)}`);
  if ((name === 'startsWith' || name === 'endsWith' || name === 'contains') && typeof operand !== 'string')
    throw new FieldError(field, `needs a text in $${name}, and got ${describe(operand)}`);
  const isList = (name === 'oneOf' || name === 'between') && Array.isArray(operand);
  for (const value of isList ? operand : [operand]) if (typeof value === 'object') checkValue(value, field);
}

function checkValue(value: unknown, field: string): void {
  if (Array.isArray(value)) throw new FieldError(field, 'is an array: write one element, or {"$oneOf":[…]}');
  if (isPlain(value)) throw new FieldError(field, 'is a plain object: write a value, and name a nested field as "a.b"');
}
