// A position is a text by which the results of a plan sort.
//   with sort      the elements of the order's fields, each in its direction. It depends on no index.
//   without sort   the place of the row that lists the record; in a union, after the number of its source
import { KEY_BYTES_MAX } from '@synod/messages';
import { firstMatch } from '../conditions/condition';
import { elementsAt } from '../conditions/field-values';
import { rangeWith } from '../conditions/ranges';
import { directed, undirected } from '../direction';
import { entryPlace, indexPlace, type Place, RECORDS } from '../layout';
import type { Fields } from '../record-json';
import { encodeElement, NULL, type Packed, splitTuple } from '../tuple';
import type { Plan } from './planner';
import { scoreOf } from './scores';
import { type Column, ownColumnsOf, type Source } from './source';

export type Position = Packed;

/** Returns the position at which a plan lists the record at `place`; undefined if the record does not match. */
export function positionIn(plan: Plan, place: Place, record: Fields): Position | undefined {
  const number = firstMatch(plan.sources, record);
  const source = plan.sources[number];
  if (source === undefined) return undefined;
  return plan.order.length > 0
    ? sortedPosition(plan, record)
    : unsortedPosition(plan, number, listingPlace(source, place, record));
}

export function sortedPosition({ order }: Pick<Plan, 'order'>, record: Fields): Position {
  let position = '';
  for (const column of order) {
    const { relevance } = column;
    const whole = relevance ? encodeElement(scoreOf(relevance, record), '') : standingElement(column, record);
    // A cursor holds the position. No index holds a longer value, so all plans still agree.
    const element = whole.length > KEY_BYTES_MAX ? `${whole.slice(0, KEY_BYTES_MAX - 1)}\0` : whole;
    position += directed(element, column);
  }
  return position;
}

export function unsortedPosition({ sources }: Plan, source: number, place: Place): Position {
  return sources.length === 1 ? place : String.fromCharCode(source) + place;
}

/** Returns the place of the one row at which a source lists a matching record, however many entries the record has. */
export function listingPlace(source: Source, place: Place, record: Fields): Place {
  if (source.index === undefined) return place;
  const tuple = ownColumnsOf(source).map((column) => standingElement(column, record));
  return entryPlace(source.index, tuple, place);
}

/** Returns the beginning of a position that an entry shows without its record. */
export function groupOf({ order, presortedCount }: Plan, source: Source, place: Place, record: () => Place): Position {
  const elements = splitTuple(place, headOf(source).length);
  if (elements.length < source.columns.length) elements.push(...splitTuple(record(), RECORDS.length));
  let group = '';
  for (let at = 0; at < presortedCount; at++) {
    const origin = source.presorted[at] as number | Packed;
    const element = typeof origin === 'number' ? undirected(elements[origin] as Packed) : origin;
    group += directed(element, order[at] as Column);
  }
  return group;
}

/** Returns the elements of a position's group, without their directions. */
export function groupElements({ order, presortedCount }: Plan, position: Position): Packed[] {
  const elements = splitTuple(position, 0, presortedCount);
  return order.slice(0, presortedCount).map((_, at) => undirected(elements[at] ?? ''));
}

/** Returns the place with which all rows of a source begin. */
export function headOf({ index }: Source): Place {
  return index === undefined ? RECORDS : indexPlace(index.id);
}

function standingElement(column: Column, record: Fields): Packed {
  const elements = elementsAt(record, column);
  const { restriction } = column;
  if (elements.length === 1) return elements[0] as Packed;
  let lowest: Packed | undefined;
  for (const element of elements) {
    if (lowest !== undefined && element >= lowest) continue;
    if (restriction === undefined || rangeWith(restriction.ranges, element)) lowest = element;
  }
  return lowest ?? NULL;
}
