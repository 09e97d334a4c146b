// Asks a schema for the shape of its output. Source: Standard JSON Schema, https://standardschema.dev/json-schema.
import { type Fields, isPlain, type JsonSchema, RecordShape } from '@synod/records';
import type { RecordSchema } from '../api/collections';

interface Describing {
  readonly vendor?: string;
  readonly jsonSchema?: { output(options: { target: string; libraryOptions: object | undefined }): unknown };
}

/** Argument of zod's option `override`. */
interface ZodNode {
  readonly zodSchema: { readonly _zod: { readonly def: { readonly type: string; readonly values?: unknown[] } } };
  readonly jsonSchema: Fields;
}

/** Options by which a library marks the types that JSON lacks, and allows any value where it cannot tell. */
const LIBRARY_OPTIONS = new Map<string | undefined, object>([
  ['zod', { unrepresentable: 'any', override: markZodType }],
  ['arktype', { fallback: { date: () => ({ type: 'date' }) } }],
]);

const shapes = new WeakMap<RecordSchema, RecordShape | undefined>();

/** Returns undefined if the schema's library gives no shape. Each schema is asked once. */
export function shapeOf(schema: RecordSchema | undefined): RecordShape | undefined {
  if (schema === undefined) return undefined;
  if (!shapes.has(schema)) shapes.set(schema, askedShape(schema));
  return shapes.get(schema);
}

/** Returns the shape that a declaration stores. */
export function storedShapeOf(schema: RecordSchema): JsonSchema | 'unknown' {
  return shapeOf(schema)?.schema ?? 'unknown';
}

function askedShape(schema: RecordSchema): RecordShape | undefined {
  const { vendor, jsonSchema } = schema['~standard'] as Describing;
  try {
    const answer = jsonSchema?.output({ target: 'draft-2020-12', libraryOptions: LIBRARY_OPTIONS.get(vendor) });
    return isPlain(answer) ? new RecordShape(answer) : undefined;
  } catch {
    // By the standard, a library throws for a schema that it cannot describe.
    return undefined;
  }
}

function markZodType({ zodSchema, jsonSchema }: ZodNode): void {
  const { type, values } = zodSchema._zod.def;
  if (type === 'date' || type === 'bigint') jsonSchema['type'] = type;
  // zod describes the literal `1n` as the number 1.
  if (type === 'literal' && values?.some((value) => typeof value === 'bigint'))
    for (const keyword of ['type', 'const', 'enum']) Reflect.deleteProperty(jsonSchema, keyword);
}
