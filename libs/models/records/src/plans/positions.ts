// A position is a text by which the results of a plan sort.
//   with sort      the elements of the order's fields; inverted for a descending field. It depends on no index.
//   without sort   the place of the row that lists the record; in a union, after the number of its source
import { KEY_BYTES_MAX } from '@synod/messages';
import { matchesAsIndexed } from '../conditions/condition';
import { elementsAt } from '../conditions/field-values';
import { rangeWith } from '../conditions/ranges';
import { indexPlace, type Place, RECORDS } from '../layout';
import type { Fields } from '../record-json';
import { elementEnd, inverted, NULL, type Packed, splitTuple } from '../tuple';
import type { Plan } from './planner';
import type { Column, Source } from './source';

export type Position = Packed;

/** Returns the position at which a plan lists the record at `place`; undefined if the record does not match. */
export function positionIn(plan: Plan, place: Place, record: Fields): Position | undefined {
  const number = plan.sources.findIndex(({ condition }) => matchesAsIndexed(condition, record));
  const source = plan.sources[number];
  if (source === undefined) return undefined;
  return plan.order.length > 0
    ? sortedPosition(plan, record)
    : unsortedPosition(plan, number, listingPlace(source, place, record));
}

export function sortedPosition({ order }: Plan, record: Fields): Position {
  let position = '';
  for (const column of order) {
    const whole = standingElement(column, record);
    // A cursor holds the position. No index holds a longer value, so all plans still agree.
    const element = whole.length > KEY_BYTES_MAX ? `${whole.slice(0, KEY_BYTES_MAX - 1)}\0` : whole;
    position += column.isDescending ? inverted(element) : element;
  }
  return position;
}

export function unsortedPosition({ sources }: Plan, source: number, place: Place): Position {
  return sources.length === 1 ? place : String.fromCharCode(source) + place;
}

/** Returns the place of the one row at which a source lists a matching record, however many entries the record has. */
export function listingPlace({ index, columns }: Source, place: Place, record: Fields): Place {
  if (index === undefined) return place;
  const tuple = columns.slice(0, index.fields.length).map((column) => standingElement(column, record));
  return (
    indexPlace(index.id) + tuple.join('') + (index.unique && !tuple.includes(NULL) ? '' : place.slice(RECORDS.length))
  );
}

/** Returns the beginning of a position that an entry shows without its record. */
export function groupOf({ order, presortedCount }: Plan, source: Source, place: Place, record: () => Place): Position {
  const elements = splitTuple(place, headOf(source).length);
  if (elements.length < source.columns.length) elements.push(...splitTuple(record(), RECORDS.length));
  let group = '';
  for (let at = 0; at < presortedCount; at++) {
    const origin = source.presorted[at] as number | Packed;
    const element = typeof origin === 'number' ? (elements[origin] as Packed) : origin;
    group += order[at]?.isDescending === true ? inverted(element) : element;
  }
  return group;
}

/** Returns the elements of a position's group, as an index holds them. */
export function groupElements({ order, presortedCount }: Plan, position: Position): Packed[] {
  const opposite = inverted(position);
  let at = 0;
  return order.slice(0, presortedCount).map(({ isDescending }) => {
    const tuple = isDescending ? opposite : position;
    return tuple.slice(at, (at = elementEnd(tuple, at)));
  });
}

/** Returns the place with which all rows of a source begin. */
export function headOf({ index }: Source): Place {
  return index === undefined ? RECORDS : indexPlace(index.id);
}

function standingElement(column: Column, record: Fields): Packed {
  const elements = elementsAt(record, column);
  const { restriction } = column;
  if (elements.length === 1) return elements[0] as Packed;
  return elements.sort().find((element) => restriction === undefined || rangeWith(restriction.ranges, element)) ?? NULL;
}
