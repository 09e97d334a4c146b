// `one` without a `sort` must have at most one match. Otherwise the order of an index would choose, perhaps another tenant's record.
import { NOTHING } from '../conditions/condition';
import { implies, restrictionOf } from '../conditions/implication';
import { type Definition, type Index, whereOf } from '../definition';
import { QueryError } from '../field-error';
import type { Layout } from '../layout';
import type { Relation } from '../plans/query';
import { NULL } from '../tuple';
import type { Link } from './links';

const REMEDY = 'to take the first of several matches, pass sort';

/** Reports whether the joining fields and the values in `where` cover the key, or a unique index that is ready. */
export function hasSingleMatch(relation: Relation, { key, indexes }: Definition): boolean {
  return (
    relation.query.condition === NOTHING ||
    key.every((field) => hasOneValue(relation, field, false)) ||
    indexes.some((index) => index.state === 'ready' && covers(relation, index))
  );
}

/** @throws {SynodError} `failed-precondition` unless `hasSingleMatch` */
export function checkSingleMatch(layout: Layout, relation: Relation, definition: Definition): void {
  if (hasSingleMatch(relation, definition)) return;
  const { key, indexes } = definition;
  const unready = indexes.find((index) => index.state === 'building' && covers(relation, index));
  if (unready !== undefined)
    throw layout.error('failed-precondition', `the index ${unready.name} is being built; await ready() first`, {
      reason: 'index-not-ready',
      index: unready.name,
    });
  const known = [{ fields: key, where: undefined }, ...indexes.filter(({ unique }) => unique)].map(
    ({ fields, where }) => `{ ${fields.join(', ')} }${where === undefined ? '' : ` with ${where}`}`,
  );
  throw layout.error(
    'failed-precondition',
    `the relation ${JSON.stringify(relation.name)} joins on { ${relation.fields.join(', ')} }, which several records may share; ` +
      `one joins on a whole key or a unique index: ${known.join(' or ')}; ${REMEDY}`,
  );
}

/** @throws {QueryError} if a parent names several records */
export function checkSingleLink({ name, parentFields }: Relation, link: Link): void {
  const field = parentFields.find((_, at) => (link[at]?.length ?? 0) > 1);
  if (field === undefined) return;
  throw new QueryError(
    `the relation ${JSON.stringify(name)} joins on ${JSON.stringify(field)}, in which a record has several values: use many; ${REMEDY}`,
  );
}

function covers(relation: Relation, index: Index): boolean {
  return (
    index.unique &&
    index.fields.every((field) => hasOneValue(relation, field, index.ignoreCase?.includes(field) === true)) &&
    implies(relation.query.condition, whereOf(index))
  );
}

/** A unique index accepts many records with null. */
function hasOneValue({ fields, query }: Relation, field: string, ignoreCase: boolean): boolean {
  if (fields.includes(field)) return true;
  const restriction = restrictionOf(query.condition, { field, ignoreCase });
  return restriction?.kind === 'points' && restriction.ranges.length === 1 && restriction.ranges[0]?.start !== NULL;
}
