// A person may search by the fields of an index: `synod collection find NAME INDEX`, and "Find by" in the console. Both give values for
// the leading fields and bounds for the next, and read the index as it is. This file turns such a search into the arguments of `find`.
import { parseExactOperators } from '../conditions/condition-json';
import { Operator } from '../conditions/operators';
import type { Declaration } from '../definition';
import { collectionError, FieldError, naming } from '../field-error';
import { type Fields, isPlain } from '../record-json';

/** Arguments of `find`. Without `sort`, the records come in the order of the index. */
export interface IndexSearch {
  readonly condition: unknown;
  readonly options: { readonly index: string; readonly scan: true };
}

/** Values of which a field may have any, because the typed text has several readings. */
export class Readings {
  constructor(readonly values: readonly unknown[]) {}
}

const BOUNDS = ['gt', 'gte', 'lt', 'lte', 'startsWith'] as const;

/**
 * Returns the query for a range of an index. It repeats the `where` of a partial index, and ignores letter case where the index does.
 * @param name name of the index, or `key`
 * @param values such as `{ project: 'web', number: { gte: 7 } }`
 * @throws {SynodError} `invalid-argument` if the values select no single range
 */
export function indexSearchOf(
  collection: Declaration & { readonly name: string },
  name: string,
  values: Fields = {},
): IndexSearch {
  const options = { index: name, scan: true } as const;
  const index = collection.indexes.find((each) => each.name === name);
  // The planner refuses the name, and lists the known ones.
  if (index === undefined && name !== 'key') return { condition: {}, options };
  const fields = index?.fields ?? collection.key;
  const used = leadingFields(fields, values);
  const unused = Object.keys(values).find((field) => !used.includes(field));
  if (unused !== undefined) {
    const rule = `it takes values for its leading fields (${fields.join(', ')}), and a range for the next`;
    const problem = `the index ${name} cannot select by ${JSON.stringify(unused)}: ${rule}`;
    throw collectionError(collection.name, 'invalid-argument', problem);
  }
  const parts: unknown[] = used.map((field) => {
    const ignoreCase = index?.ignoreCase?.includes(field) === true;
    return { [field]: naming(collection.name, () => testOf(field, values[field], { ignoreCase })) };
  });
  if (index?.where !== undefined) parts.push(parseExactOperators(index.where));
  return { condition: new Operator('allOf', parts), options };
}

/** Returns the first fields that have a value, and the next one if it has bounds. */
function leadingFields(fields: readonly string[], values: Fields): string[] {
  const leading: string[] = [];
  for (const field of fields) {
    if (!Object.hasOwn(values, field)) break;
    leading.push(field);
    if (isPlain(values[field])) break;
  }
  return leading;
}

function testOf(field: string, value: unknown, options: { readonly ignoreCase: boolean }): Operator {
  if (value instanceof Readings) return new Operator('oneOf', [value.values, options]);
  if (!isPlain(value)) return new Operator('equals', [value, options]);
  const unknown = Object.keys(value).find((name) => !BOUNDS.some((bound) => bound === name));
  if (unknown !== undefined)
    throw new FieldError(field, `has the bound ${JSON.stringify(unknown)}: use ${BOUNDS.join(', ')}`);
  const names = BOUNDS.filter((name) => Object.hasOwn(value, name));
  if (names.includes('startsWith') && (names.length > 1 || typeof value['startsWith'] !== 'string'))
    throw new FieldError(field, 'needs a text in startsWith, and no other bound');
  if (new Set(names.map((name) => name[0])).size < names.length)
    throw new FieldError(field, 'has two bounds on the same side');
  return new Operator(
    'allOf',
    names.map((name) => new Operator(name, [value[name], options])),
  );
}
