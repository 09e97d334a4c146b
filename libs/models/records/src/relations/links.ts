import { type Condition, conjunction, valuesTest } from '../conditions/condition';
import { elementsAt } from '../conditions/field-values';
import { restrictionOf } from '../conditions/implication';
import { doubtAbout } from '../conditions/unclear-paths';
import { FieldError } from '../field-error';
import { flatMapped } from '../flat-mapped';
import type { Fields } from '../record-json';
import { decodeTuple, NULL, type Packed, UNSORTABLE } from '../tuple';
import type { Relation } from './relation';

/** Values by which a parent names its related records: for each field of the relation one value, or the elements of an array. */
export type Link = readonly (readonly Packed[])[];

/**
 * Returns the link of a parent; undefined if a field has no value. As in SQL, null equals nothing. Otherwise a post without an author would
 * include whoever lacks the field too.
 * @throws {FieldError} if a path can be read in two ways
 */
export function linkOf({ parentFields }: Relation, parent: Fields): Link | undefined {
  const link = parentFields.map((field) => {
    const doubt = doubtAbout(parent, field);
    if (doubt !== undefined) throw new FieldError(field, doubt);
    const elements = elementsAt(parent, { field, ignoreCase: false });
    const distinct = elements.length === 1 ? elements : [...new Set(elements)];
    return distinct.filter((element) => element !== NULL && element !== UNSORTABLE);
  });
  return link.some(({ length }) => length === 0) ? undefined : link;
}

/** Returns a text that only equal links share. */
export function linkText(link: Link): string {
  return link.map((elements) => elements.join('')).join(NULL);
}

export function valuesOf(link: Link): unknown[][] {
  return link.map((elements) => elements.map((element) => decodeTuple(element)[0]));
}

/** Returns a link with all values of some links. With several fields, it may name more records than they do. */
export function unionOf({ fields }: Relation, links: readonly Link[]): Link {
  return fields.map((_, at) => [...new Set(flatMapped(links, (link) => link[at] ?? []))]);
}

/** Adds to a condition that each field has one of its values. */
export function withValues(where: Condition, fields: readonly string[], values: readonly unknown[][]): Condition {
  return conjunction([where, ...fields.map((field, at) => valuesTest({ field, ignoreCase: false }, values[at] ?? []))]);
}

/** Returns the condition for the related records of a link. */
export function linkCondition({ query, fields }: Relation, link: Link): Condition {
  return withValues(query.condition, fields, valuesOf(link));
}

/**
 * Returns a condition that the related records of all possible parents match, such as their tenant.
 * @param key fields of the parents' key. Any other field may be an array, with elements beyond the parents' condition.
 */
export function reachOf(relation: Relation, parents: Condition, key: readonly string[]): Condition {
  return relation.parentFields.reduce((reach, field, at) => {
    const restriction = key.includes(field) ? restrictionOf(parents, { field, ignoreCase: false }) : undefined;
    if (restriction?.kind !== 'points') return reach;
    const values = valuesOf([restriction.ranges.map(({ start }) => start)]);
    return withValues(reach, relation.fields.slice(at, at + 1), values);
  }, relation.query.condition);
}

/** Finds the links that name a related record. */
export class LinkLookup {
  /** For each field: the numbers of the links that have a value. */
  private readonly tables: readonly Map<Packed, Set<number>>[];

  constructor(
    private readonly fields: readonly string[],
    links: readonly Link[],
  ) {
    this.tables = fields.map((_, at) => {
      const table = new Map<Packed, Set<number>>();
      for (const [number, link] of links.entries())
        for (const element of link[at] ?? []) table.set(element, (table.get(element) ?? new Set<number>()).add(number));
      return table;
    });
  }

  /** Returns the numbers of the links. */
  find(record: Fields): number[] {
    const found = this.fields.map((field, at) => {
      const sets = elementsAt(record, { field, ignoreCase: false }).map((element) => this.tables[at]?.get(element));
      return sets.length === 1 && sets[0] ? sets[0] : new Set(sets.flatMap((set) => [...(set ?? [])]));
    });
    const smallest = found.reduce((a, b) => (b.size < a.size ? b : a));
    return [...smallest].filter((number) => found.every((set) => set.has(number)));
  }
}
