// The stored shape stands in for the application's schema, for every writer that lacks it.
import { SynodError } from '@synod/runtime';
import type { OpenCollection } from '../collection-reader';
import type { Definition } from '../definition';
import type { Draft } from '../draft';
import type { Fields } from '../record-json';
import type { JsonSchema } from '../shape/keywords';
import { ShapeValidator } from '../shape/validator';

/** Total length of the shapes whose validators a process keeps. */
const CACHED_LENGTH_MAX = 1 << 20;
const WAYS_ON = "write through the application's handle, or say raw (the option raw: true, or --raw)";

/** Validator of a shape, or the error of a shape that has none. Any writer may have stored the definition. */
type Compiled = ShapeValidator | SynodError;

const byShape = new WeakMap<JsonSchema, Compiled>();
/** A leader decodes a definition anew whenever it turns to another collection. The entry that was used last is the last. */
const byText = new Map<string, Compiled>();
let cachedLength = 0;

/**
 * Refuses a writer that lacks code of the application for which no shape can stand in.
 * @throws {SynodError} `failed-precondition` with the reason `needs-raw`
 */
export function checkWriter(
  { layout, writer }: Pick<OpenCollection, 'layout' | 'writer'>,
  { shape, derives }: Definition,
): void {
  if (writer?.isRaw === true || writer?.hasSchema === true) return;
  if (shape !== 'unknown' && (derives !== true || writer?.hasDerive === true)) return;
  const problem =
    shape === 'unknown'
      ? 'its schema gives no shape, and this writer lacks the schema'
      : 'it has derived fields, and this writer cannot compute them';
  throw layout.error('failed-precondition', `${problem}; ${WAYS_ON}`, { reason: 'needs-raw' });
}

/**
 * Refuses a record from a writer that lacks the application's schema or `derive`.
 * @param before stored state of the record. If it does not fit the shape, only the fields that the write changes are judged.
 * @throws {SynodError} with the reason `needs-raw` or `shape-mismatch`
 */
export function checkShape(
  collection: Pick<OpenCollection, 'layout' | 'writer'>,
  definition: Definition,
  { place, record }: Draft,
  before: Fields | undefined,
): void {
  const { layout, writer } = collection;
  const { shape, key } = definition;
  checkWriter(collection, definition);
  if (shape === undefined || shape === 'unknown' || writer?.isRaw === true || writer?.hasSchema === true) return;
  const validator = validatorOf(shape);
  if (validator instanceof SynodError) {
    const problem = `its stored shape is invalid (${validator.message}); declare it again, ${WAYS_ON}`;
    throw layout.error('failed-precondition', problem, { reason: 'needs-raw' });
  }
  const mismatch = validator.mismatchIn(record, before);
  if (mismatch === undefined) return;
  const field = mismatch.path.join('.');
  const subject = field === '' ? 'it' : `the field ${JSON.stringify(field)}`;
  throw layout.error(
    'invalid-argument',
    `the record ${layout.keyText(key, place)} does not fit the shape: ${subject} ${mismatch.problem}; correct the record, ${WAYS_ON}`,
    { reason: 'shape-mismatch', ...(field !== '' && { field }) },
  );
}

/** Reports whether the shape refuses every update that sets a field to null. */
export function refusesNull({ shape }: Definition, field: string): boolean {
  const validator = shape === undefined || shape === 'unknown' ? undefined : validatorOf(shape);
  return validator instanceof ShapeValidator && validator.mismatchIn({ [field]: null }, {})?.path[0] === field;
}

function validatorOf(shape: JsonSchema): Compiled {
  if (typeof shape !== 'object' || shape === null) return compile(shape);
  return byShape.getOrInsertComputed(shape, () => {
    const text = JSON.stringify(shape);
    const compiled = byText.get(text) ?? compile(shape);
    if (!byText.delete(text)) cachedLength += text.length;
    byText.set(text, compiled);
    for (const oldest of byText.keys()) {
      if (cachedLength <= CACHED_LENGTH_MAX) break;
      byText.delete(oldest);
      cachedLength -= oldest.length;
    }
    return compiled;
  });
}

function compile(shape: unknown): Compiled {
  try {
    return new ShapeValidator(shape);
  } catch (error) {
    if (error instanceof SynodError) return error;
    throw error;
  }
}
