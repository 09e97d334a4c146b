// The part of JSON Schema that a shape may use.
import { isDate } from 'node:util/types';
import { type Fields, isPlain } from '../record-json';

/** JSON Schema of draft 2020-12, whose `type` may also be `date`, `bigint` or `bytes`. */
export type JsonSchema = Fields;

/** Schema within a shape. `true` allows every value, and `false` none. */
export type Subschema = JsonSchema | boolean;

export const TYPE_NAMES = [
  ...['null', 'boolean', 'integer', 'number', 'string', 'array', 'object'],
  ...['date', 'bigint', 'bytes'],
] as readonly unknown[];

/** Kind of value that each keyword takes. */
export const KEYWORDS = {
  $defs: 'schemas by name',
  $ref: 'reference',
  type: 'types',
  const: 'value',
  enum: 'values',
  anyOf: 'schemas',
  oneOf: 'schemas',
  allOf: 'schemas',
  not: 'schema',
  minimum: 'number',
  maximum: 'number',
  exclusiveMinimum: 'number',
  exclusiveMaximum: 'number',
  multipleOf: 'divisor',
  minLength: 'count',
  maxLength: 'count',
  pattern: 'pattern',
  prefixItems: 'schemas',
  items: 'schema',
  minItems: 'count',
  maxItems: 'count',
  uniqueItems: 'flag',
  properties: 'schemas by name',
  patternProperties: 'schemas by name',
  additionalProperties: 'schema',
  propertyNames: 'schema',
  required: 'names',
  minProperties: 'count',
  maxProperties: 'count',
} as const;

export type KeywordKind = (typeof KEYWORDS)[keyof typeof KEYWORDS];

export function kindOf(keyword: string): KeywordKind | undefined {
  return Object.hasOwn(KEYWORDS, keyword) ? KEYWORDS[keyword as keyof typeof KEYWORDS] : undefined;
}

/**
 * Returns a copy of a schema in which each direct subschema is replaced.
 * @param replace also gets the keyword that holds the subschema, and its name or index there
 */
export function withSubschemas(
  schema: JsonSchema,
  replace: (subschema: Subschema, keyword: string, step?: string | number) => unknown,
): JsonSchema {
  const replaced = (keyword: string, value: unknown): unknown => {
    const kind = kindOf(keyword);
    if (kind === 'schema') return replace(value as Subschema, keyword);
    if (kind === 'schemas') return (value as Subschema[]).map((part, at) => replace(part, keyword, at));
    if (kind !== 'schemas by name') return value;
    const parts = Object.entries(value as Record<string, Subschema>);
    return Object.fromEntries(parts.map(([name, part]) => [name, replace(part, keyword, name)]));
  };
  return Object.fromEntries(Object.entries(schema).map(([keyword, value]) => [keyword, replaced(keyword, value)]));
}

/** Returns the schema that a reference names; undefined unless it is `#` or an entry of `$defs`. */
export function referredBy(root: JsonSchema, reference: unknown): Subschema | undefined {
  if (reference === '#') return root;
  const name = typeof reference === 'string' ? /^#\/\$defs\/([\w$.-]+)$/.exec(reference)?.[1] : undefined;
  const definitions = root['$defs'];
  const isDefined = name !== undefined && isPlain(definitions) && Object.hasOwn(definitions, name);
  return isDefined ? (definitions[name] as Subschema) : undefined;
}

/** Returns the values of `const` or `enum`. */
export function listedIn(schema: Fields): unknown[] | undefined {
  if ('const' in schema) return [schema['const']];
  return Array.isArray(schema['enum']) ? schema['enum'] : undefined;
}

/** Returns the name that `type` has for a value of a record. */
export function typeNameOf(value: unknown): string {
  if (typeof value !== 'object') return typeof value;
  if (value === null) return 'null';
  if (Array.isArray(value)) return 'array';
  if (ArrayBuffer.isView(value)) return 'bytes';
  return isDate(value) ? 'date' : 'object';
}
