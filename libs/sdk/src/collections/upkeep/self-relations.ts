// A bulk change tests `has` again at each record's turn, and then sees its own earlier batches. If these can change the answer, the result
// would depend on where a batch ends.
import { hasTestsOf, isPlain, type Query, type Relation, testsOf, topNamesOf, wholeConditionOf } from '@synod/records';
import type { Context } from '../context';
import type { Target } from '../relations/target';

/** Relation of a `has` that reads the changed collection. */
interface SelfRelation {
  readonly relation: Relation;
  /** Whether a related record speaks for a match, and not against it. */
  readonly isWanted: boolean;
}

export function selfRelationsOf(context: Context, query: Query, isWanted = true): SelfRelation[] {
  return hasTestsOf(query.related ?? []).flatMap(({ relation, isNegated }) => {
    const own = { relation, isWanted: isWanted !== isNegated };
    const inner = selfRelationsOf(context, relation.query, own.isWanted);
    return (relation.target as Target).name === context.layout.name ? [own, ...inner] : inner;
  });
}

/** A deletion only removes related records, so a record that has matched for lack of them goes on matching. */
export function checkStableDeletion(context: Context, query: Query): void {
  if (selfRelationsOf(context, query).some(({ isWanted }) => isWanted)) throw refusal(context, '');
}

/** @param change fields to set, or a function */
export function checkStableUpdate(context: Context, query: Query, change: unknown): void {
  const read = selfRelationsOf(context, query).flatMap(({ relation }) => pathsReadBy(relation).flatMap(topNamesOf));
  const isKnown = isPlain(change) && context.derive === undefined;
  if (read.some((name) => !isKnown || Object.hasOwn(change, name)))
    throw refusal(context, ', or set only fields that the relation does not read');
}

function pathsReadBy({ fields, query }: Relation): string[] {
  const joining = hasTestsOf(query.related ?? []).flatMap(({ relation }) => relation.parentFields);
  return [...fields, ...joining, ...testsOf(wholeConditionOf(query)).map(({ field }) => field)];
}

function refusal({ layout }: Context, alternative: string): Error {
  return layout.error(
    'invalid-argument',
    `has reads the records that this change writes, so its first batches would decide what the later ones match: run it in a transaction${alternative}`,
  );
}
