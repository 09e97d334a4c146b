// Asks a schema for the shape of its output. Source: Standard JSON Schema, https://standardschema.dev/json-schema.
import { isPlain, type JsonSchema, RecordShape } from '@synod/records';
import type { RecordSchema } from '../api/declarations';
import { ARKTYPE } from './libraries/arktype';
import type { Library } from './libraries/library';
import { storableShapeOf } from './libraries/storable';
import { VALIBOT } from './libraries/valibot';
import { zod } from './libraries/zod';

interface Describing {
  readonly vendor?: string;
  readonly jsonSchema?: { output(options: { target: string; libraryOptions: object | undefined }): unknown };
}

const shapes = new WeakMap<RecordSchema, RecordShape | undefined>();

/** Returns undefined if the schema's library gives no shape. Each schema is asked once. */
export function shapeOf(schema: RecordSchema | undefined): RecordShape | undefined {
  return schema && shapes.getOrInsertComputed(schema, askedShape);
}

/** Returns the shape that a declaration stores. It is the same in every process, and has at most `SHAPE_BYTES_MAX` bytes. */
export function storedShapeOf(schema: RecordSchema): JsonSchema | 'unknown' {
  const answer = shapeOf(schema)?.schema;
  return (answer && storableShapeOf(answer, libraryOf(schema))) ?? 'unknown';
}

function askedShape(schema: RecordSchema): RecordShape | undefined {
  const { jsonSchema } = schema['~standard'] as Describing;
  try {
    const answer = jsonSchema?.output({ target: 'draft-2020-12', libraryOptions: libraryOf(schema).options });
    return isPlain(answer) ? new RecordShape(answer) : undefined;
  } catch {
    // By the standard, a library throws for a schema that it cannot describe.
    return undefined;
  }
}

function libraryOf(schema: RecordSchema): Library {
  switch ((schema['~standard'] as Describing).vendor) {
    case 'zod':
      return zod(schema);
    case 'valibot':
      return VALIBOT;
    case 'arktype':
      return ARKTYPE;
    default:
      return {};
  }
}
