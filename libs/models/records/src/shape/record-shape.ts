// The fields and types that a JSON Schema allows. Invariant `shape-is-never-narrower`: a keyword that is not understood allows everything,
// so no record that fits the schema is excluded. A shape is no promise about stored records, which may be older than the schema.
import { type Fields, isPlain } from '../record-json';
import type { ValueType } from '../tuple';
import { type JsonSchema, listedIn, referredBy } from './keywords';

/** Values that a path can have, apart from null. An array counts as its elements. */
export interface FieldShape {
  /** Undefined if any type is allowed. */
  readonly types: ReadonlySet<ValueType | 'object'> | undefined;
  /** Allowed texts; undefined if the schema does not list them. */
  readonly texts: readonly string[] | undefined;
}

/** Fields of the objects that a path can have. */
export interface ObjectShape {
  /** Names that the schema lists. */
  readonly names: ReadonlySet<string>;
  /** Whether the schema provides for other names too, as a map does. */
  readonly isOpen: boolean;
  /** Fields that tell the variants of a union apart, with the values that each variant lists. */
  readonly tags: ReadonlyMap<string, readonly (readonly unknown[])[]>;
}

export type ShapeType = ValueType | 'object' | 'array' | 'null';

const TYPES = new Map<unknown, ShapeType>([
  ['integer', 'number'],
  ...(['boolean', 'number', 'bigint', 'date', 'string', 'bytes', 'object', 'array', 'null'] as const).map(
    (type) => [type, type] as const,
  ),
]);
/** Number of paths whose answer is kept. A path may come from a request. */
const KNOWN_PATHS_MAX = 1_000;

/** Alternative of a schema that has one type. Without a type, it allows everything. */
export interface Alternative {
  readonly type?: ShapeType;
  readonly schema: JsonSchema;
}

interface Member extends Alternative {
  readonly type?: ValueType | 'object';
}

const ANY: Member = { schema: {} };

export class RecordShape {
  private readonly known = new Map<string, FieldShape>();
  private readonly knownObjects = new Map<string, ObjectShape>();

  constructor(readonly schema: JsonSchema) {}

  /** Returns undefined if no record that fits the schema has the path. */
  fieldAt(path: string): FieldShape | undefined {
    const known = this.known.get(path);
    if (known !== undefined) return known;
    const schemas = this.schemasAt(path.split('.'));
    if (schemas.length === 0) return undefined;
    const field = fieldShapeOf(this.membersOf(schemas));
    if (this.known.size < KNOWN_PATHS_MAX) this.known.set(path, field);
    return field;
  }

  /** @param steps names that lead to the objects, without the positions in arrays */
  objectAt(steps: readonly string[]): ObjectShape {
    const id = JSON.stringify(steps);
    const object = this.knownObjects.get(id) ?? objectShapeOf(this.membersOf(this.schemasAt(steps)));
    if (this.knownObjects.size < KNOWN_PATHS_MAX) this.knownObjects.set(id, object);
    return object;
  }

  /** Returns the schemas of a path under all its readings, because the name of a field may have dots. */
  private schemasAt(steps: readonly string[]): unknown[] {
    const reached: unknown[][] = [[this.schema], ...steps.map(() => [])];
    for (let start = 0; start < steps.length; start++) {
      for (const { type, schema } of this.membersOf(reached[start] ?? [])) {
        if (type === undefined) return [true];
        if (type !== 'object') continue;
        let name = '';
        for (let end = start; end < steps.length; end++) {
          name += `${end > start ? '.' : ''}${steps[end]}`;
          const child = childOf(schema, name);
          // An undeclared name with dots counts only at the top, as in `valuesAt`.
          const isRead = end === start || declares(schema, name) || (start === 0 && !declares(schema, steps[0] ?? ''));
          if (child !== false && isRead) reached[end + 1]?.push(child);
        }
      }
    }
    return reached[steps.length] ?? [];
  }

  /** Returns the alternatives of schemas without null, and with the elements of an array in its place. */
  private membersOf(schemas: readonly unknown[]): Member[] {
    const members: Member[] = [];
    const pending = new Set(schemas);
    for (const { type, schema } of this.alternativesOf(pending)) {
      if (type === undefined) return [ANY];
      if (type === 'array') for (const element of elementsOf(schema)) pending.add(element);
      else if (type !== 'null') members.push({ type, schema });
    }
    return members;
  }

  /**
   * Resolves references and unions in parts of the schema. An intersection counts as the union of its parts, which allows more.
   * @param pending parts to visit. A set visits each once, also those that are added during the loop.
   */
  *alternativesOf(pending: Set<unknown>): Generator<Alternative, void, void> {
    for (const schema of pending) {
      if (schema === false) continue;
      if (!isPlain(schema)) return yield ANY;
      const { type, $ref, anyOf, oneOf, allOf } = schema;
      if (type === undefined) {
        const parts = typeof $ref === 'string' ? [referredBy(this.schema, $ref) ?? true] : (anyOf ?? oneOf ?? allOf);
        if (Array.isArray(parts)) for (const part of parts) pending.add(part);
        else yield* listedAlternatives(schema);
        continue;
      }
      for (const known of [type].flat().map((name) => TYPES.get(name))) yield known ? { type: known, schema } : ANY;
    }
  }
}

const stored = new WeakMap<JsonSchema, RecordShape>();

/** Returns the shape of a definition; undefined if it has none. */
export function recordShapeOf({
  shape,
}: {
  readonly shape?: JsonSchema | 'unknown' | undefined;
}): RecordShape | undefined {
  return isPlain(shape) ? stored.getOrInsertComputed(shape, () => new RecordShape(shape)) : undefined;
}

/** Returns the alternatives of a schema that has no type, but may list its values. */
function listedAlternatives(schema: JsonSchema): Alternative[] {
  const names = listedIn(schema)?.map((value) => (value === null ? 'null' : typeof value));
  if (names === undefined || names.includes('object')) return [ANY];
  return [...new Set(names)].map((name) => ({ type: TYPES.get(name) as ShapeType, schema }));
}

export function declares({ properties }: JsonSchema, name: string): boolean {
  return isPlain(properties) && Object.hasOwn(properties, name);
}

export function childOf(object: JsonSchema, name: string): unknown {
  if (declares(object, name)) return (object['properties'] as Fields)[name];
  return object['patternProperties'] === undefined ? (object['additionalProperties'] ?? true) : true;
}

export function elementsOf({ items = true, prefixItems = [] }: JsonSchema): unknown[] {
  return [items, prefixItems].flat();
}

function fieldShapeOf(members: readonly Member[]): FieldShape {
  if (members.includes(ANY)) return { types: undefined, texts: undefined };
  const lists = members.filter(({ type }) => type === 'string').map(({ schema }) => listedIn(schema));
  return {
    types: new Set(members.flatMap(({ type }) => type ?? [])),
    texts: lists.includes(undefined) ? undefined : lists.flat().filter((value) => typeof value === 'string'),
  };
}

function objectShapeOf(members: readonly Member[]): ObjectShape {
  const objects = members.filter(({ type }) => type === 'object').map(({ schema }) => schema);
  const isOpen = ({ properties, patternProperties, additionalProperties }: JsonSchema): boolean =>
    patternProperties !== undefined || (additionalProperties ?? properties === undefined) !== false;
  const names = new Set(objects.flatMap(({ properties }) => (isPlain(properties) ? Object.keys(properties) : [])));
  const tags = new Map<string, unknown[][]>();
  for (const name of objects.length > 1 ? names : []) {
    const lists = objects.map((object) => childOf(object, name)).map((field) => isPlain(field) && listedIn(field));
    if (lists.every((list) => Array.isArray(list))) tags.set(name, lists);
  }
  return { names, isOpen: objects.length === 0 || objects.some(isOpen), tags };
}
