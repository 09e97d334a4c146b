// Makes the JSON Schema of a library fit to be stored. Invariant `shape-is-never-wrong`: the result accepts each record that a handle with
// the schema can insert. So every step here only allows more, and a keyword in doubt is left out.
import {
  checkedShape,
  type Fields,
  isPlain,
  isShapeKeyword,
  type JsonSchema,
  Pattern,
  referredBy,
  SHAPE_DEPTH_MAX,
  type Subschema,
  withSubschemas,
} from '@synod/records';
import { SynodError } from '@synod/runtime';
import { type Library, MAY_BE_UNDEFINED } from './library';

/** Amount of a schema that a shape keeps. */
interface Detail {
  readonly hasPatterns: boolean;
  /** Number of schemas within each other. Those below allow any value. */
  readonly depthMax: number;
}

/** Steps by which a large shape becomes weaker, until it keeps the limits of `checkedShape`. */
const DETAILS: readonly Detail[] = [
  // A length or a pattern may add a level.
  { hasPatterns: true, depthMax: SHAPE_DEPTH_MAX - 1 },
  ...[SHAPE_DEPTH_MAX - 1, 8, 6, 4, 3, 2].map((depthMax) => ({ hasPatterns: false, depthMax })),
];

/** Keywords whose meaning differs between libraries, or that would refuse more if a part of them allowed more. */
const LEFT_OUT = /^(\$defs|minProperties|multipleOf|not|patternProperties|uniqueItems)$/;
/** Matches a text in which code points and UTF-16 units differ. */
const ASTRAL = '[\\u{10000}-\\u{10ffff}]';
/** Parts of a pattern that mean something else without the flag `u`, or with another version of Unicode. */
const DEPENDS_ON_UNICODE = /\\[pP]|\\u[{dD]|[\ud800-\udfff]/;
/** Parts of a pattern that can match half of a code point, if it lacks the flag `u`. */
const MATCHES_HALVES = /(?<!\\)(\\\\)*(\.|\[\^|\\[SWDBu])|[^\0-\x7f]/;
const OTHER_OBJECTS = [[], new Date(0), Buffer.of(0)];

/** Returns undefined if nothing is left of the schema. */
export function storableShapeOf(answer: JsonSchema, library: Library): JsonSchema | undefined {
  for (const detail of DETAILS) {
    const shape = new Weakening(answer, library, detail).shape();
    if (Object.keys(shape).length === 0) return undefined;
    try {
      return checkedShape(shape);
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
    }
  }
  return undefined;
}

/** Position of a schema. */
interface Position {
  readonly depth: number;
  /** Whether it is a part of an intersection. The output then also has the fields of the other parts. */
  readonly isPart: boolean;
}

class Weakening {
  /** Referenced schemas. Their names are their numbers, because a library may count its own through the whole process. */
  private readonly referenced: Subschema[] = [];
  private readonly patterns = new Map<string, boolean>();

  constructor(
    private readonly root: JsonSchema,
    private readonly library: Library,
    private readonly detail: Detail,
  ) {}

  shape(): JsonSchema {
    const top = { depth: 1, isPart: false };
    const shape = this.weakened(this.root, top);
    const definitions: Subschema[] = [];
    // The list grows during the loop.
    for (const schema of this.referenced) definitions.push(this.weakened(schema, { ...top, depth: 2 }));
    if (!isPlain(shape)) return {};
    return definitions.length === 0 ? shape : { ...shape, $defs: Object.fromEntries(definitions.entries()) };
  }

  private weakened(given: unknown, { depth, isPart }: Position): Subschema {
    if (given === false) return isPart;
    if (!isPlain(given) || depth > this.detail.depthMax) return true;
    const kept = Object.entries(given).filter(([name, value]) => !LEFT_OUT.test(name) && isShapeKeyword(name, value));
    const schema = withSubschemas(Object.fromEntries(kept), (part, keyword) =>
      this.weakened(part, { depth: depth + 1, isPart: isPart || keyword === 'allOf' }),
    );
    // Alone, these keywords would also judge the fields and elements that the missing one describes.
    const lacks = (keyword: string): boolean => given[keyword] !== undefined && schema[keyword] === undefined;
    if (depth === this.detail.depthMax) delete schema['properties'];
    if (isPart || lacks('properties') || lacks('patternProperties')) delete schema['additionalProperties'];
    if (isPart || lacks('prefixItems')) delete schema['items'];
    if (isPart)
      for (const keyword of ['$ref', 'propertyNames', 'maxProperties']) Reflect.deleteProperty(schema, keyword);
    this.mendReference(schema);
    this.mendObject(schema, given);
    mendUnion(schema);
    this.mendText(schema);
    for (const keyword of ['items', 'additionalProperties', 'propertyNames'])
      if (schema[keyword] === true) Reflect.deleteProperty(schema, keyword);
    return Object.keys(schema).length === 0 ? true : schema;
  }

  private mendReference(schema: JsonSchema): void {
    const target = referredBy(this.root, schema['$ref']);
    if (target === undefined) delete schema['$ref'];
    else if (target !== this.root) {
      if (!this.referenced.includes(target)) this.referenced.push(target);
      schema['$ref'] = `#/$defs/${this.referenced.indexOf(target)}`;
    }
  }

  private mendObject(schema: JsonSchema, given: JsonSchema): void {
    const properties = (given['properties'] ?? {}) as Fields;
    const required = ((schema['required'] ?? []) as string[]).filter(
      (name) => Object.hasOwn(properties, name) && !this.mayBeUndefined(properties[name], new Set()),
    );
    if (required.length > 0) schema['required'] = required;
    else delete schema['required'];
    const isWide = this.library.hasWideObjects === true && schema['type'] === 'object' && given !== this.root;
    if (isWide && OTHER_OBJECTS.some((other) => required.every((name) => name in other)))
      schema['type'] = ['object', 'array', 'date', 'bytes'];
  }

  /** A library describes undefined, and a value that it does not know, by a schema without a type. */
  private mayBeUndefined(schema: unknown, seen: Set<unknown>): boolean {
    if (!isPlain(schema) || schema[MAY_BE_UNDEFINED] === true) return true;
    if (seen.has(schema) || ['type', 'const', 'enum'].some((keyword) => schema[keyword] !== undefined)) return false;
    const parts = schema['anyOf'] ?? schema['oneOf'] ?? schema['allOf'] ?? [referredBy(this.root, schema['$ref'])];
    return !Array.isArray(parts) || parts.some((part) => this.mayBeUndefined(part, seen.add(schema)));
  }

  private mendText(schema: JsonSchema): void {
    const { pattern, minLength } = schema as { pattern?: string; minLength?: number };
    if (pattern !== undefined) {
      const wider = MATCHES_HALVES.test(pattern) ? `${pattern}|${ASTRAL}` : pattern;
      if (this.detail.hasPatterns && !DEPENDS_ON_UNICODE.test(pattern) && this.admits(wider)) schema['pattern'] = wider;
      else delete schema['pattern'];
    }
    if (minLength === undefined || minLength < 2 || this.library.countsCodePoints === true) return;
    // A code point is at most two units.
    schema['minLength'] = Math.ceil(minLength / 2);
    if (this.detail.hasPatterns) schema['anyOf'] ??= [{ minLength }, { pattern: ASTRAL }];
  }

  private admits(source: string): boolean {
    return this.patterns.getOrInsertComputed(source, () => Pattern.of(source) !== undefined);
  }
}

/** Members that have become weaker may overlap, so "exactly one" becomes "at least one". */
function mendUnion(schema: JsonSchema): void {
  const members = (schema['anyOf'] ?? schema['oneOf']) as Subschema[] | undefined;
  const parts = (schema['allOf'] as Subschema[] | undefined)?.filter((part) => part !== true);
  for (const keyword of ['anyOf', 'oneOf', 'allOf']) Reflect.deleteProperty(schema, keyword);
  if (members?.includes(true) === false) schema['anyOf'] = members;
  if (parts !== undefined && parts.length > 0) schema['allOf'] = parts;
}
