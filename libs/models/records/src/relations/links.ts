import {
  type Condition,
  conjunction,
  disjunction,
  elementTest,
  EVERYTHING,
  matchesAsIndexed,
  negation,
  valuesTest,
} from '../conditions/condition';
import { elementsAt, valuesAt } from '../conditions/field-values';
import { restrictionOf } from '../conditions/implication';
import { doubtAbout } from '../conditions/unclear-paths';
import { FieldError } from '../field-error';
import { flatMapped } from '../flat-mapped';
import type { Relation } from '../plans/query';
import { type Fields, isPlain } from '../record-json';
import { decodeTuple, NULL, type Packed, UNSORTABLE } from '../tuple';

/** Values by which a parent names its related records: for each field of the relation one value, or the elements of an array. */
export type Link = readonly (readonly Packed[])[];

/**
 * Returns the link of a parent; undefined if a field has no value. As in SQL, null equals nothing. Otherwise a post without an author would
 * include whoever lacks the field too.
 * @throws {FieldError} if a path can be read in two ways, or if two paths lead through one array
 */
export function linkOf({ parentFields }: Pick<Relation, 'parentFields'>, parent: Fields): Link | undefined {
  if (parentFields.length > 1) checkNoSharedArray(parentFields, parent);
  const link = parentFields.map((field) => {
    const doubt = doubtAbout(parent, field);
    if (doubt !== undefined) throw new FieldError(field, doubt);
    const elements = elementsAt(parent, { field, ignoreCase: false });
    return elements.length === 1 && joins(elements[0] as Packed) ? elements : [...new Set(elements)].filter(joins);
  });
  return link.some(({ length }) => length === 0) ? undefined : link;
}

function joins(element: Packed): boolean {
  return element !== NULL && element !== UNSORTABLE;
}

/** A link combines each value of one field with each value of another. Across the elements of an array, that would name strangers. */
function checkNoSharedArray(fields: readonly string[], parent: Fields): void {
  for (const { step, rests } of sharedSteps(fields)) {
    if (Array.isArray(parent[step]))
      throw new FieldError(
        step,
        'is an array, of which a relation can join only one field: store the joining values of each element in one field',
      );
    for (const inner of valuesAt(parent, step).filter(isPlain)) checkNoSharedArray([...rests.values()], inner);
  }
}

/** Returns the names with which several paths begin. `rests` has what follows in each of these paths, by its number. */
function sharedSteps(paths: readonly string[]): { readonly step: string; readonly rests: Map<number, string> }[] {
  const steps = new Map<string, Map<number, string>>();
  for (const [at, path] of paths.entries()) {
    const dot = path.indexOf('.');
    const step = path.slice(0, dot);
    if (dot > 0) steps.set(step, (steps.get(step) ?? new Map<number, string>()).set(at, path.slice(dot + 1)));
  }
  return [...steps].filter(([, rests]) => rests.size > 1).map(([step, rests]) => ({ step, rests }));
}

/** Returns a text that only equal links share. */
export function linkText(link: Link): string {
  const [first, second] = link;
  if (first?.length === 1 && second === undefined) return first[0] as Packed;
  return link.map((elements) => elements.join('')).join(NULL);
}

export function valuesOf(link: Link): unknown[][] {
  return link.map((elements) => elements.map((element) => decodeTuple(element)[0]));
}

/** Returns a link with all values of some links. With several fields, it may name more records than they do. */
export function unionOf({ fields }: Relation, links: readonly Link[]): Link {
  return fields.map((_, at) => [...new Set(flatMapped(links, (link) => link[at] ?? []))]);
}

/** Adds to a condition that each field has one of its values. Paths through one array must find them in the same element. */
export function withValues(where: Condition, fields: readonly string[], values: readonly unknown[][]): Condition {
  const tests = fields.map((field, at) => valuesTest({ field, ignoreCase: false }, values[at] ?? []));
  for (const { step, rests } of fields.length > 1 ? sharedSteps(fields) : []) {
    const inElement = withValues(
      EVERYTHING,
      [...rests.values()],
      [...rests.keys()].map((at) => values[at] ?? []),
    );
    // A record without objects there has fields with a dot in their names.
    tests.push(disjunction([elementTest(step, inElement), negation(elementTest(step, EVERYTHING))]));
  }
  return conjunction([where, ...tests]);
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
  /** Condition of each link, if its values must lie in one element. */
  private readonly conditions: readonly Condition[] | undefined;

  constructor(
    private readonly fields: readonly string[],
    links: readonly Link[],
  ) {
    if (sharedSteps(fields).length > 0)
      this.conditions = links.map((link) => withValues(EVERYTHING, fields, valuesOf(link)));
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
    return [...smallest].filter(
      (number) =>
        found.every((set) => set.has(number)) && matchesAsIndexed(this.conditions?.[number] ?? EVERYTHING, record),
    );
  }
}
