// Rewrites a shape for Ajv, with keywords of our own that validator.ts implements:
//   visit    replaces `type`, because Ajv knows only the types of JSON; also counts the work
//   tag      fails first in the members of a union that a record does not mean, so that the error comes from the right member
//   distinct replaces `uniqueItems`, for which Ajv compares all pairs
//   kept     passes for a field that a write leaves as it was
//   needs    replaces `required`, and passes for a field that was missing before the write too
import { isPlain } from '../record-json';
import { type JsonSchema, listedIn, referredBy, type Subschema, withSubschemas } from './keywords';

/** Scope of a check: the whole record, or only the fields that a write changes. It is also the id of the rewritten schema. */
export type Extent = 'whole' | 'changes';

export interface Visit {
  /** Undefined allows all types. */
  readonly types: readonly string[] | undefined;
  /** Number of names and values that the schema lists. */
  readonly listed: number;
}

/** Field that tells the members of a union apart, with its values in one member. */
export interface Tag {
  readonly name: string;
  readonly values: readonly unknown[];
}

const OF_OBJECTS = /^(required|needs|propertyNames|properties|.*Properties)$/;
const OF_FIELDS = /^(properties|patternProperties|additionalProperties)$/;
/** Keywords below which a change is followed. An array is set as a whole, and `not` would turn a pardon into a refusal. */
const FOLLOWED = /^(\$defs|anyOf|oneOf|allOf|properties|patternProperties|additionalProperties)$/;

/** @param root result of `checkedShape` */
export function ajvSchemaOf(root: JsonSchema, schema: Subschema, extent: Extent): Subschema {
  if (schema === true) return { visit: { types: undefined, listed: 0 } };
  if (schema === false) return false;
  const tags = { anyOf: tagsOf(root, schema['anyOf']), oneOf: tagsOf(root, schema['oneOf']) };
  const rewritten = withSubschemas(schema, (part, keyword, step) => {
    const inner = ajvSchemaOf(root, part, FOLLOWED.test(keyword) ? extent : 'whole');
    if (extent === 'changes' && OF_FIELDS.test(keyword)) return { if: { kept: true }, else: inner };
    const tag = keyword === 'anyOf' || keyword === 'oneOf' ? tags[keyword][step as number] : undefined;
    return tag === undefined ? inner : { tag, ...(inner as JsonSchema) };
  });
  const { type, $ref, uniqueItems, ...keywords } = rewritten;
  const types = type === undefined ? undefined : ([type].flat() as string[]);
  const lists = ['enum', 'required', 'properties', 'anyOf', 'oneOf', 'allOf', 'prefixItems'];
  const listed = lists.reduce((sum, keyword) => sum + Object.keys(schema[keyword] ?? []).length, 0);
  const result: JsonSchema = { visit: { types, listed } satisfies Visit, ...keywords };
  if ($ref !== undefined) result['$ref'] = `${extent}${$ref as string}`;
  if (uniqueItems === true) result['distinct'] = true;
  if (extent === 'changes') pardon(result);
  if (types === undefined || types.includes('date') || types.includes('bytes')) spareDatesAndBytes(result);
  return result;
}

function pardon(schema: JsonSchema): void {
  if (schema['required'] !== undefined) schema['needs'] = schema['required'];
  // Several members may now pass.
  if (schema['oneOf'] !== undefined) addPart(schema, { anyOf: schema['oneOf'] });
  delete schema['required'];
  delete schema['oneOf'];
}

/** Ajv takes a Date and bytes for objects. */
function spareDatesAndBytes(schema: JsonSchema): void {
  const entries = Object.entries(schema).filter(([keyword]) => OF_OBJECTS.test(keyword));
  if (entries.length === 0) return;
  for (const [keyword] of entries) Reflect.deleteProperty(schema, keyword);
  addPart(schema, { if: { visit: { types: ['date', 'bytes'], listed: 0 } }, else: Object.fromEntries(entries) });
}

function addPart(schema: JsonSchema, part: JsonSchema): void {
  schema['allOf'] = [...((schema['allOf'] ?? []) as unknown[]), part];
}

/** Returns the tag of each member of a union that has fields. Returns none unless one field has other values in each such member. */
function tagsOf(root: JsonSchema, members: unknown): (Tag | undefined)[] {
  if (!Array.isArray(members)) return [];
  const fields = (members as Subschema[]).map((member) => {
    const properties = isPlain(member) ? resolved(root, member)['properties'] : undefined;
    return properties as Record<string, Subschema> | undefined;
  });
  const objects = fields.filter((each) => each !== undefined);
  if (objects.length < 2) return [];
  const valuesIn = (object: Record<string, Subschema>, name: string): unknown[] | undefined =>
    Object.hasOwn(object, name) ? listedIn(resolved(root, object[name])) : undefined;
  const name = Object.keys(objects[0] ?? {}).find((candidate) => {
    if (objects.some((object) => valuesIn(object, candidate) === undefined)) return false;
    const values = objects.flatMap((object) => valuesIn(object, candidate));
    return new Set(values).size === values.length;
  });
  return name === undefined ? [] : fields.map((object) => object && { name, values: valuesIn(object, name) ?? [] });
}

function resolved(root: JsonSchema, schema: Subschema | undefined): JsonSchema {
  const target = isPlain(schema) ? (referredBy(root, schema['$ref']) ?? schema) : schema;
  return isPlain(target) ? target : {};
}
