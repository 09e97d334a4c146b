// Invariant `unknown-fields-are-kept`: a write keeps the stored fields that its schema does not know, or is refused. Such a field goes only
//   - with its object, if the write removes that and adds no other. An added object could be the removed one, built anew.
//   - if the function of an update takes it out of its argument (marks.ts).
import { isPlain } from '@synod/records';
import { alterationsOf } from './alterations';
import { mark, markedPathOf } from './marks';
import { originsOf, type Stored } from './origins';
import {
  type Assignment,
  childOf,
  groupsOf,
  idOf,
  isSame,
  namesOf,
  objectsOf,
  type Path,
  valueAt,
  withValues,
} from './paths';
import { shapeOf } from './shape';
import { type Schemas, unknownFieldsIn, unnamedFieldsIn } from './unknown-fields';
import { trial } from './validation';

/** Unknown fields that a new record lacks. */
export interface CarryOver {
  /** Values to put into the new record. */
  readonly restored: readonly Assignment[];
  /** Stored field whose place in the new record is unclear. The write must then fail. */
  readonly unplaced?: Path | undefined;
}

const NOTHING: CarryOver = { restored: [] };

/** Prepares the argument of an update's function. A record that fits its schema gets no marks. */
export async function markIfUnfit(schemas: Schemas, { record, row }: Stored): Promise<void> {
  const { value, issues } = await trial(schemas.schema, record);
  if (issues !== undefined) return mark(record, row, () => true);
  const fields = [...alterationsOf(record, value).map(({ path }) => path), ...unnamedFieldsIn(schemas, record)];
  if (fields.length === 0) return;
  const owners = new Set(fields.map((path) => idOf(path.slice(0, -1))));
  mark(record, row, (path) => owners.has(idOf(path)) || typeof path.at(-1) === 'number');
}

/** Reports whether a record has a value for each stored field, and the same objects in its arrays. Most writes need no further look. */
export function covers(given: unknown, stored: unknown): boolean {
  if (Array.isArray(stored))
    return !stored.some((element) => isPlain(element) || Array.isArray(element)) || isSame(given, stored);
  if (!isPlain(stored)) return true;
  for (const name in stored) {
    const value = childOf(given, name);
    if (value === undefined || !covers(value, stored[name])) return false;
  }
  return true;
}

export async function carryOverOf(schemas: Schemas, stored: Stored, given: unknown): Promise<CarryOver> {
  if (!isPlain(given) || covers(given, stored.record)) return NOTHING;
  const unknown = await unknownFieldsIn(schemas, stored.record, given);
  if (unknown.length === 0) return NOTHING;

  const removals = unknown.map((path): Assignment => [path, undefined]);
  const origins = originsOf(given, stored, withValues(stored.record, removals));
  const objects = objectsOf(given);
  const continued = objects
    .flatMap((path) => origins.get(idOf(path)) ?? [])
    .filter(({ storedPath }) => isPlain(valueAt(stored.record, storedPath)));
  const successors = groupsOf(continued, ({ storedPath }) => idOf(storedPath));
  const addsObject = successors.size < objects.length;

  const restored: Assignment[] = [];
  for (const field of unknown) {
    const [owner, name] = [field.slice(0, -1), field.at(-1) as string];
    const heirs = successors.get(idOf(owner)) ?? [];
    if (heirs.length === 0 && addsObject) return { restored: [], unplaced: field };
    for (const { path } of heirs) {
      const object = valueAt(given, path);
      const isCopy = isSame(markedPathOf(object, stored.row), owner);
      if (isCopy || childOf(object, name) !== undefined) continue;
      // The field may belong to the former variant, or to all of them.
      if (changesVariant(schemas, path, valueAt(stored.record, owner), object))
        return { restored: [], unplaced: field };
      restored.push([[...path, name], valueAt(stored.record, field)]);
    }
  }
  return { restored };
}

/** Reports whether two objects are different variants of a union at a path. */
function changesVariant({ schema }: Schemas, path: Path, before: unknown, after: unknown): boolean {
  const tags = shapeOf(schema)?.objectAt(namesOf(path)).tags ?? [];
  return [...tags].some(([name, lists]) => {
    const [was, is] = [childOf(before, name), childOf(after, name)];
    return was !== is && !lists.some((list) => list.includes(was) && list.includes(is));
  });
}
