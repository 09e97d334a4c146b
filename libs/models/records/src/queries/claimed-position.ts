// Old data: a cursor of release 0.5.0 has no signature, so its position is only a claim. A page that begins at a made-up position tells
// which records lie above it, and a few dozen such pages find a value. So a claim about a field that the caller does not receive counts
// only if a record of the query stands exactly there.
// The page cannot simply begin where the named record stands now: if that record has moved, the reader would miss or repeat others.
import { KEY_BYTES_MAX, type Row } from '@synod/messages';
import { undirected } from '../direction';
import { ENTRIES, linkedKey, recordOf, RECORDS } from '../layout';
import { sortedPathsOf } from '../ordering';
import type { Plan } from '../plans/planner';
import { type Position, positionIn } from '../plans/positions';
import { sortsByRelation } from '../plans/query';
import { splitTuple } from '../tuple';
import type { QueryScope } from './plan-steps';

/**
 * Refuses a position by which a caller could search for the value of a field that the query does not select.
 * @param option name of the argument in the error message
 * @throws {SynodError} `invalid-argument`
 */
export async function checkClaimedPosition(
  scope: QueryScope,
  plan: Plan,
  position: Position,
  option: string,
): Promise<void> {
  const { layout, view } = scope;
  const { select, shown = select } = plan.query;
  const isShown = (field: string): boolean => shown?.includes(field.split('.')[0]!) !== false;
  // A record does not show the position that its relations give it.
  const isCheckable = !sortsByRelation(plan.query);
  if (isCheckable && fieldsInPositions(plan).every(isShown)) return;
  const row = isCheckable ? await namedRecord(scope, plan, position) : undefined;
  const isVisible = row !== undefined && view.hides?.(row) !== true;
  if (isVisible && positionIn(plan, layout.placeOf(row.key), recordOf(row)) === position) return;
  throw layout.error(
    'invalid-argument',
    `${option} is an unencrypted cursor of release 0.5.0, and no record stands at its position; begin again, or select the key and the sorted or indexed fields`,
    { reason: 'invalid-cursor' },
  );
}

function fieldsInPositions({ order, sources, definition }: Plan): string[] {
  if (order.length > 0) return sortedPathsOf(order);
  return [...definition.key, ...sources.flatMap(({ index }) => [...(index?.fields ?? []), ...(index?.words ?? [])])];
}

/** Returns the record whose key or index entry a position holds. Accepts any bytes. */
async function namedRecord({ layout, view }: QueryScope, plan: Plan, position: Position): Promise<Row | undefined> {
  const read = async (key: Buffer | undefined): Promise<Row | undefined> =>
    key === undefined || key.length > KEY_BYTES_MAX ? undefined : (await view.read([key]))[0];
  const { order, sources, definition } = plan;
  if (order.length > 0) {
    const elements = splitTuple(position, 0, order.length);
    const key = definition.key.map((name) => order.findIndex(({ field, ignoreCase }) => field === name && !ignoreCase));
    return read(layout.keyAt(RECORDS + key.map((at) => undirected(elements[at] ?? '')).join('')));
  }
  const place = sources.length === 1 ? position : position.slice(1);
  if (place.startsWith(RECORDS)) return read(layout.keyAt(place));
  const entry = place.startsWith(ENTRIES) ? await read(layout.keyAt(place)) : undefined;
  const key = entry && linkedKey(layout.prefix, entry);
  return key !== undefined && layout.placeOf(key).startsWith(RECORDS) ? read(key) : undefined;
}
