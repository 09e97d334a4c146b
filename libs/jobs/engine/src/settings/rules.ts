import { inspect } from 'node:util';
import { SynodError } from '@synod/runtime';

/**
 * Checks one value of a job definition. Uses no schema library, because every executor would have to load the library.
 * @param path name of the value in error messages, such as `limits.heapMb`
 * @throws {SynodError} `invalid-argument`
 */
export type Rule = (value: unknown, path: string) => void;

export function rule(expected: string, accepts: (value: unknown) => boolean): Rule {
  return (value, path) => {
    if (accepts(value)) return;
    const found = inspect(value, { depth: 0, maxStringLength: 40, maxArrayLength: 3, breakLength: Infinity });
    throw new SynodError('invalid-argument', `${path} must be ${expected}, not ${found}`);
  };
}

export const aString = rule('a string', (value) => typeof value === 'string');
export const aBoolean = rule('true or false', (value) => typeof value === 'boolean');
export const aFunction = rule('a function', (value) => typeof value === 'function');
export const positive = rule('a number above 0', (value) => Number.isFinite(value) && (value as number) > 0);
export const anObject = rule(
  'an object',
  (value) => typeof value === 'object' && value !== null && !Array.isArray(value),
);

export const aPattern = rule('a JavaScript regular expression that is valid with the flag u', (value) => {
  try {
    return typeof value === 'string' && new RegExp(value, 'u').unicode;
  } catch {
    return false;
  }
});

export function oneOf(...choices: readonly string[]): Rule {
  return rule(choices.map((choice) => `'${choice}'`).join(' or '), (value) => choices.includes(value as string));
}

export function wholeNumber(min: number, max: number): Rule {
  return rule(
    `a whole number from ${min} to ${max}`,
    (value) => Number.isInteger(value) && (value as number) >= min && (value as number) <= max,
  );
}

/** Returns the rule for an object with optional fields. An unknown field is refused, because it is usually a typing error. */
export function fields(rules: Readonly<Record<string, Rule>>): Rule {
  return (object, path) => {
    anObject(object, path);
    for (const [name, value] of Object.entries(object as object)) {
      if (!Object.hasOwn(rules, name)) {
        const known = Object.keys(rules).join(', ');
        throw new SynodError('invalid-argument', `${path} has no field '${name}'; the fields are ${known}`);
      }
      if (value !== undefined) rules[name]?.(value, `${path}.${name}`);
    }
  };
}

/** Returns the rule for an object whose fields the user names, such as the parameters of a job. */
export function byName(each: Rule): Rule {
  return (object, path) => {
    anObject(object, path);
    for (const [name, value] of Object.entries(object as object)) {
      aFieldName(name, `each name in ${path}`);
      each(value, `${path}.${name}`);
    }
  };
}

const aFieldName = rule('a letter, followed by up to 63 letters, digits, dots, dashes or underscores', (name) =>
  /^\p{L}[\p{L}\p{N}._-]{0,63}$/u.test(name as string),
);
