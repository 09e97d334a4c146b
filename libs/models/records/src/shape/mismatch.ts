// Turns the errors of Ajv into one sentence. It quotes no value of the record, which may be a secret.
import type { ErrorObject } from 'ajv';
import type { Tag, Visit } from './ajv-schema';
import { typeNameOf } from './keywords';
import { TYPE_TEXTS } from './shape-check';

export interface Mismatch {
  /** Empty for the record itself. */
  readonly path: readonly string[];
  /** Rest of a sentence that begins with the field. */
  readonly problem: string;
}

const TEXTS: Readonly<Record<string, string>> = {
  ...TYPE_TEXTS,
  null: 'null',
  integer: 'a whole number',
  array: 'an array',
};
const VALUES_NAMED = 10;
/** Number of errors among which the best is chosen. */
const ERRORS_READ = 1_000;
/** Keywords that also fail in the members of a union that the writer does not mean. The first says the least. */
const VAGUE = ['if', 'anyOf', 'oneOf', 'visit', 'tag'];

/** Describes the error that lies deepest in the record. In a union, that is the error of the member that fits best. */
export function mismatchOf(all: readonly ErrorObject[]): Mismatch {
  const errors = all.slice(0, ERRORS_READ);
  const rankOf = ({ instancePath, keyword }: ErrorObject): number =>
    instancePath.split('/').length * (VAGUE.length + 1) +
    (VAGUE.includes(keyword) ? VAGUE.indexOf(keyword) : VAGUE.length);
  const error = errors.reduce((best, each) => (rankOf(each) > rankOf(best) ? each : best));
  const alike = errors.filter((each) => each.instancePath === error.instancePath && each.keyword === error.keyword);
  const steps = error.instancePath.split('/').slice(1);
  const path = steps.map((step) => step.replaceAll('~1', '/').replaceAll('~0', '~'));
  const { name, problem } = problemOf(error, alike);
  return { path: name === undefined ? path : [...path, name], problem };
}

/** @param alike the same error in all members of a union */
function problemOf(error: ErrorObject, alike: readonly ErrorObject[]): { name?: string; problem: string } {
  const { keyword, params, data, schema, propertyName, message } = error;
  if (propertyName !== undefined || keyword === 'propertyNames')
    return { name: propertyName ?? (params['propertyName'] as string), problem: 'has a name that the shape refuses' };
  switch (keyword) {
    case 'required':
      return { name: params['missingProperty'] as string, problem: 'is missing, and only a schema fills in defaults' };
    case 'additionalProperties':
      return { name: params['additionalProperty'] as string, problem: 'is not in the shape' };
    case 'false schema':
      return { problem: 'is not in the shape' };
    case 'visit': {
      const types = new Set(alike.flatMap((each) => (each.schema as Visit).types ?? []));
      return {
        problem: `is ${TEXTS[typeNameOf(data)]}, but must be ${[...types].map((type) => TEXTS[type]).join(' or ')}`,
      };
    }
    case 'tag':
      return { name: (schema as Tag).name, problem: oneOf(alike.flatMap((each) => (each.schema as Tag).values)) };
    case 'const':
    case 'enum':
      return { problem: oneOf(alike.flatMap((each) => each.schema)) };
    case 'distinct':
      return { problem: 'has the same element twice' };
    case 'not':
      return { problem: 'has a value that the shape excludes' };
    default:
      return { problem: (message ?? 'does not fit').replace('NOT', 'not') };
  }
}

function oneOf(values: readonly unknown[]): string {
  const texts = values.slice(0, VALUES_NAMED).map((value) => JSON.stringify(value));
  return `must be ${texts.join(' or ')}${values.length > VALUES_NAMED ? ' or another listed value' : ''}`;
}
