import { type Fields, recordShapeOf, relevanceOperandsIn } from '@synod/records';
import { SynodError } from '@synod/runtime';
import { type Client, not, type RecordCondition, some } from '@synod/sdk';
import type { RecordQuery } from '../api';
import { QUERY_MS, relationsOf, sortOf } from './record-query';

/** JSON of a relation, as far as a sort can lead into it. */
interface WrittenRelation {
  readonly $one?: string;
  readonly include?: Fields;
}

/** Refuses a sort by an unknown field, also of a related collection. The query must have run, so that its relations are well-formed. */
export async function requireSortedFields(synod: Client, request: RecordQuery): Promise<void> {
  const requireField = async (collection: string, path: string, relations: Fields): Promise<void> => {
    const name = Object.keys(relations).find((each) => path === each || path.startsWith(`${each}.`));
    if (name === undefined) return requireFields(synod, collection, [path]);
    const { $one, include = {} } = relations[name] as WrittenRelation;
    if ($one !== undefined && path !== name) await requireField($one, path.slice(name.length + 1), include);
  };
  const paths = Object.entries(sortOf(request) ?? {}).flatMap(([path, direction]) => {
    const operands = relevanceOperandsIn(direction);
    return operands === undefined ? [path] : Object.keys(operands[0] ?? {});
  });
  for (const path of paths) await requireField(request.collection, path, relationsOf(request));
}

/**
 * Refuses a field that neither the shape nor any record has. A misspelt name would add up to 0, form one group, or leave the order as it is.
 * The search for a record ends at the first one that has the field.
 * @param each array whose elements the paths may lead into
 * @throws {SynodError} `invalid-argument`
 */
export async function requireFields(
  synod: Client,
  name: string,
  paths: readonly string[],
  each?: string,
): Promise<void> {
  if (paths.length === 0) return;
  const collection = await synod.collection(name, undefined, { raw: true });
  const shape = recordShapeOf(await collection.describe());
  const isMet = async (condition: Fields): Promise<boolean> => {
    const query = collection.find(condition as RecordCondition<Fields>, { scan: true });
    return (await query.count({ limit: 1, timeoutMs: QUERY_MS })) > 0;
  };
  for (const path of paths) {
    if (shape?.fieldAt(path)?.types !== undefined || (await isMet(hasValue(path, each)))) continue;
    // In an empty collection, no name can give a wrong result.
    if (!(await isMet({}))) return;
    throw unknownField(name, path);
  }
}

export function unknownField(collection: string, path: string): SynodError {
  const problem = `no record of ${collection} has a value in the field ${JSON.stringify(path)}`;
  return new SynodError('invalid-argument', problem);
}

function hasValue(path: string, each: string | undefined): Fields {
  if (each === undefined || !path.startsWith(`${each}.`)) return { [path]: not(null) };
  return { [each]: some({ [path.slice(each.length + 1)]: not(null) }) };
}
