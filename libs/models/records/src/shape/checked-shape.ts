import { SynodError } from '@synod/runtime';
import { describe } from '../field-error';
import { isPlain } from '../record-json';
import {
  type JsonSchema,
  type KeywordKind,
  kindOf,
  referredBy,
  type Subschema,
  TYPE_NAMES,
  withSubschemas,
} from './keywords';
import { Pattern } from './patterns';

/** Size of a stored shape as JSON. Every transaction reads the definition that holds it. */
export const SHAPE_BYTES_MAX = 16 << 10;
/** Number of schemas that may lie within each other. */
export const SHAPE_DEPTH_MAX = 32;
/** Number of schemas in a shape. Ajv compiles each into code, and a node serves nobody meanwhile. */
export const SCHEMAS_MAX = 512;
/** Number of instructions of all patterns of a shape. */
const PATTERNS_SIZE_MAX = 20_000;

/** Keywords that refuse no value. By the standard, `format` is one of them. */
const ANNOTATION =
  /^(\$schema|\$id|\$comment|title|description|default|examples?|deprecated|readOnly|writeOnly|format|content(Encoding|MediaType|Schema)|discriminator|x-.*)$/;

const isValue = (value: unknown): boolean =>
  value === null || typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value);
const isListOf = (value: unknown, isElement: (element: unknown) => boolean): value is unknown[] =>
  Array.isArray(value) && Array.from(value).every(isElement);

/** Test of each kind of value, with the words for an error. */
const KINDS: Record<KeywordKind, readonly [fits: (value: unknown) => boolean, expected: string]> = {
  schema: [() => true, 'a schema'],
  schemas: [(value) => isListOf(value, () => true) && value.length > 0, 'an array of schemas'],
  'schemas by name': [
    (value) => isPlain(value) && !Object.hasOwn(value, '__proto__'),
    'an object of schemas, without the name __proto__',
  ],
  reference: [(value) => typeof value === 'string', 'a text'],
  types: [
    (value) => [value].flat().length > 0 && [value].flat().every((name) => TYPE_NAMES.includes(name)),
    `one or more of ${TYPE_NAMES.join(', ')}`,
  ],
  value: [isValue, 'a text, a number, a boolean or null'],
  values: [(value) => isListOf(value, isValue) && value.length > 0, 'an array of texts, numbers, booleans or null'],
  names: [(value) => isListOf(value, (name) => typeof name === 'string'), 'an array of field names'],
  number: [Number.isFinite, 'a number'],
  count: [(value) => Number.isSafeInteger(value) && (value as number) >= 0, 'a whole number from 0'],
  divisor: [(value) => Number.isSafeInteger(value) && (value as number) > 0, 'a whole number from 1'],
  flag: [(value) => typeof value === 'boolean', 'true or false'],
  pattern: [(value) => typeof value === 'string', 'a text'],
};

/** Reports whether a shape may have a keyword with this value. Does not look into subschemas, references and patterns. */
export function isShapeKeyword(keyword: string, value: unknown): boolean {
  const kind = kindOf(keyword);
  return kind !== undefined && KINDS[kind][0](value);
}

/**
 * Checks a JSON Schema of draft 2020-12, and returns the copy to store, which has no annotations.
 * @throws {SynodError} `invalid-argument`
 */
export function checkedShape(given: unknown): JsonSchema {
  if (!isPlain(given)) throw refusal('', `is ${describe(given)}: pass a JSON Schema as an object`);
  const shape = new ShapeReading(given).copyOf(given, '', 1) as JsonSchema;
  if (shape['type'] !== undefined && ![shape['type']].flat().includes('object'))
    throw refusal('/type', 'must be "object", because the shape describes one record');
  if (Buffer.byteLength(JSON.stringify(shape)) > SHAPE_BYTES_MAX)
    throw tooLarge(`${SHAPE_BYTES_MAX} bytes without its annotations`);
  const depths = new Map<Subschema, number>();
  for (const schema of [shape, ...Object.values((shape['$defs'] ?? {}) as Record<string, Subschema>)])
    depthAtOneValue(shape, schema, depths);
  return shape;
}

class ShapeReading {
  private readonly patterns = new Set<string>();
  private patternsSize = 0;
  private schemaCount = 0;

  constructor(private readonly root: JsonSchema) {}

  /** @param at JSON pointer of the schema */
  copyOf(given: unknown, at: string, depth: number): Subschema {
    if (++this.schemaCount > SCHEMAS_MAX) throw tooLarge(`${SCHEMAS_MAX} schemas`);
    if (typeof given === 'boolean') return given;
    if (!isPlain(given)) throw refusal(at, `is ${describe(given)}: write a schema of draft 2020-12`);
    if (depth > SHAPE_DEPTH_MAX) throw refusal(at, `has over ${SHAPE_DEPTH_MAX} levels: move a part into $defs`);
    const entries = Object.entries(given).filter(([name, value]) => value !== undefined && !ANNOTATION.test(name));
    for (const [keyword, value] of entries) this.checkKeyword(keyword, value, `${at}/${keyword}`);
    const copies = entries.map(([keyword, value]) => [keyword, Array.isArray(value) ? Array.from(value) : value]);
    return withSubschemas(Object.fromEntries(copies) as JsonSchema, (part, keyword, step) =>
      this.copyOf(part, `${at}/${keyword}${step === undefined ? '' : `/${step}`}`, depth + 1),
    );
  }

  private checkKeyword(keyword: string, value: unknown, at: string): void {
    const kind = kindOf(keyword);
    if (kind === undefined)
      throw refusal(at, 'is no keyword of a shape: correct it, or state the rule in the checks of the collection');
    if (!isShapeKeyword(keyword, value)) throw refusal(at, `must be ${KINDS[kind][1]}`);
    if (keyword === '$defs' && at !== '/$defs') throw refusal(at, 'may stand only at the top');
    if (keyword === '$ref' && referredBy(this.root, value) === undefined)
      throw refusal(at, 'must be "#", or "#/$defs/NAME" with a plain name that $defs has; nothing is fetched');
    if (keyword === 'pattern') this.checkPattern(value as string, at);
    if (keyword === 'patternProperties') for (const key of Object.keys(value as object)) this.checkPattern(key, at);
  }

  private checkPattern(source: string, at: string): void {
    if (this.patterns.has(source)) return;
    this.patterns.add(source);
    const pattern = Pattern.of(source);
    if (pattern === undefined)
      throw refusal(at, 'must be a short, valid regular expression without lookarounds and backreferences');
    this.patternsSize += pattern.size;
    if (this.patternsSize > PATTERNS_SIZE_MAX) throw refusal(at, 'makes the patterns too large together: use fewer');
  }
}

/** Returns the length of the longest chain of schemas that apply to one value. Refuses a chain that is too long, or has no end. */
function depthAtOneValue(root: JsonSchema, schema: Subschema, depths: Map<Subschema, number>): number {
  if (typeof schema === 'boolean') return 0;
  let depth = depths.get(schema);
  if (depth === undefined) {
    depths.set(schema, Infinity);
    const { $ref, anyOf, oneOf, allOf, not } = schema;
    const parts = [referredBy(root, $ref), anyOf, oneOf, allOf, not].flat().filter((part) => part !== undefined);
    depth = 1 + Math.max(0, ...parts.map((part) => depthAtOneValue(root, part as Subschema, depths)));
    depths.set(schema, depth);
  }
  if (depth <= SHAPE_DEPTH_MAX) return depth;
  throw refusal('', `has a $ref that leads to itself, or through over ${SHAPE_DEPTH_MAX} schemas, within one value`);
}

function tooLarge(limit: string): SynodError {
  return refusal('', `has over ${limit}: move repeated parts into $defs`);
}

function refusal(at: string, problem: string): SynodError {
  return new SynodError('invalid-argument', `${at === '' ? 'the shape' : `${at} of the shape`} ${problem}`);
}
