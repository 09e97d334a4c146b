// Finds the stored fields that a schema does not know. They belong to a newer release, or are obsolete.
import { type Fields, isPlain, type JsonSchema, RecordShape } from '@synod/records';
import type { RecordSchema } from '../api/declarations';
import { omissionsOf } from './omissions';
import { childOf, groupsOf, idOf, namesOf, objectsOf, type Path, stepsOf, valueAt, withValues } from './paths';
import { shapeOf } from './shape';
import { lenientTrial } from './validation';

/** Schema of a handle, beside the one that the cluster has. */
export interface Schemas {
  readonly schema: RecordSchema;
  /** Shape of the collection's newest declaration. */
  readonly storedShape: JsonSchema | undefined;
}

/**
 * Returns the paths of the stored fields that a schema does not know.
 * @param given record that is to replace the stored one
 */
export async function unknownFieldsIn(schemas: Schemas, stored: Fields, given: unknown): Promise<Path[]> {
  const { value, issues } = await lenientTrial(schemas.schema, stored);
  const stripped = issues === undefined ? omissionsOf(stored, value) : await probed(schemas.schema, stored, given);
  const fields = [...stripped.filter((path) => typeof path.at(-1) === 'string'), ...unnamedFieldsIn(schemas, stored)];
  return [...new Map(fields.map((path) => [idOf(path), path])).values()];
}

/**
 * Returns the stored fields that a schema may let pass, but does not know: it has no name for them, as in a plain object of ArkType. In an
 * object that provides for any name, these are only the fields that the newest declaration names.
 */
export function unnamedFieldsIn({ schema, storedShape }: Schemas, stored: Fields): Path[] {
  const own = shapeOf(schema);
  if (own === undefined) return [];
  const newest = storedShape && new RecordShape(storedShape);
  const visit = (value: unknown, path: Path): Path[] => {
    if (Array.isArray(value)) return value.flatMap((element, at) => visit(element, [...path, at]));
    if (!isPlain(value)) return [];
    const { names, isOpen } = own.objectAt(namesOf(path));
    const newer = isOpen ? newest?.objectAt(namesOf(path)).names : undefined;
    return Object.keys(value).flatMap((name) => {
      if (!names.has(name) && (!isOpen || newer?.has(name) === true)) return [[...path, name]];
      return typeof value[name] === 'object' ? visit(value[name], [...path, name]) : [];
    });
  };
  return visit(stored, []);
}

/**
 * Finds the unknown fields of a record that the schema refuses, as it does if a newer release has added a status. The schema then has no
 * output to compare. So each stored field is put into the new record, to see whether the schema strips it there.
 */
async function probed(schema: RecordSchema, stored: Fields, given: unknown): Promise<Path[]> {
  const output = (await lenientTrial(schema, given)).value;
  const hosts = groupsOf(objectsOf(given), (path) => idOf(namesOf(path)));
  const answers = new Map<string, boolean>();
  for (const path of objectsOf(output))
    for (const name of stepsOf(valueAt(output, path))) answers.set(idOf([...namesOf(path), name]), true);

  const isKnown = async (parent: Path, name: string | number, value: unknown): Promise<boolean> => {
    const host = isPlain(valueAt(given, parent)) ? parent : hosts.get(idOf(namesOf(parent)))?.[0];
    if (host === undefined) return false;
    const probe = withValues(given, [[[...host, name], value]]);
    const result = await lenientTrial(schema, probe);
    const names = idOf([...namesOf(parent), name]);
    return result.issues !== undefined || !omissionsOf(probe, result.value).some((it) => idOf(namesOf(it)) === names);
  };

  const unknown: Path[] = [];
  const visit = async (value: unknown, path: Path): Promise<void> => {
    for (const step of stepsOf(value)) {
      const child = childOf(value, step);
      const id = idOf([...namesOf(path), step]);
      const known = typeof step === 'number' || (answers.get(id) ?? (await isKnown(path, step, child)));
      answers.set(id, known);
      if (known) await visit(child, [...path, step]);
      else unknown.push([...path, step]);
    }
  };
  await visit(stored, []);
  return unknown;
}
