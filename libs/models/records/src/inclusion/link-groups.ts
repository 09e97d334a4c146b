// There are two ways to read a relation, and the plan of one parent's query decides between them:
//   apart      An index leads to each parent's records. Each parent gets a walk of its own, which stops at the relation's limit.
//   together   One query has the values of all parents, and this process distributes its records. That suits look-ups of unique values, and a
//              relation without an index, for which each parent would read the same records again.
// Invariant `ways-never-change-results`: both give each parent the same records.
import { conditionText, testsOf } from '../conditions/condition';
import { CONDITION_MAX } from '../conditions/operators';
import { whereOf } from '../definition';
import { QueryError } from '../field-error';
import type { Layout } from '../layout';
import { chosenPlan, fitsOneStep, type Plan, planOf } from '../plans/planner';
import { dependsOnRelations, type Relation } from '../plans/query';
import { type Link, linkCondition, linkText, unionOf } from '../relations/links';

/** Parents that one request can serve. */
export interface LinkGroup<Parent> {
  readonly way: 'together' | 'apart';
  /** Plan of the first parent. Those that are read apart all have its choice. */
  readonly plan: Plan;
  readonly parents: Parent[];
}

/** Largest share of the links that one request carries. */
export const SHARE = { values: 1_000, bytes: 64 << 10 } as const;

/**
 * Groups the parents of a relation by their plans.
 * @param first plan for the link of the first parent
 * @throws {QueryError} if a link is too long for a query
 */
export function groupsOf<Parent extends { readonly link: Link }>(
  layout: Layout,
  first: Plan,
  relation: Relation,
  parents: readonly Parent[],
): LinkGroup<Parent>[] {
  // A partial index may hold the records of only some parents, and many values may need more runs than a step has.
  const servesSingleValues = fitsOneStep(first) && !dependsOnValues(first, relation);
  return sharesOf(relation, parents).flatMap((share): LinkGroup<Parent>[] => {
    const links = share.map(({ link }) => link);
    if (readsTogether(first, relation, links)) return [{ way: 'together', plan: first, parents: share }];
    const groups = new Map<string, LinkGroup<Parent>>();
    for (const parent of share) {
      const isLikeFirst = servesSingleValues && parent.link.every(({ length }) => length === 1);
      const plan = isLikeFirst ? first : planOfLink(layout, first, relation, parent.link);
      const name = isLikeFirst || fitsOneStep(plan) ? plan.choice.join() : 'wide';
      groups.getOrInsertComputed(name, () => ({ way: 'apart', plan, parents: [] })).parents.push(parent);
    }
    return [...groups.values()];
  });
}

/** Returns the plan for one link, with the choice of another if that fits. */
export function planOfLink(layout: Layout, { definition, choice }: Plan, relation: Relation, link: Link): Plan {
  const query = { ...relation.query, condition: linkCondition(relation, link) };
  const alike = dependsOnRelations(query) ? undefined : chosenPlan(definition, query, choice);
  return alike ?? planOf(layout, definition, query);
}

function dependsOnValues({ sources }: Plan, { fields }: Relation): boolean {
  return sources.some(({ index }) => testsOf(whereOf(index)).some(({ field }) => fields.includes(field)));
}

function sharesOf<Parent extends { readonly link: Link }>(relation: Relation, parents: readonly Parent[]): Parent[][] {
  const shares: Parent[][] = [];
  let values = Infinity;
  let bytes = Infinity;
  for (const parent of parents) {
    const { link } = parent;
    const ownValues = link.reduce((sum, { length }) => sum + length, 0);
    const ownBytes = linkText(link).length;
    if (ownValues > CONDITION_MAX.values) throw tooLong(relation, `${CONDITION_MAX.values}`);
    if (ownBytes > SHARE.bytes && Buffer.byteLength(conditionText(linkCondition(relation, link))) > CONDITION_MAX.bytes)
      throw tooLong(relation, `${CONDITION_MAX.bytes >> 10} KiB of`);
    values += ownValues;
    bytes += ownBytes;
    if (values > SHARE.values || bytes > SHARE.bytes) {
      shares.push([]);
      values = ownValues;
      bytes = ownBytes;
    }
    shares.at(-1)?.push(parent);
  }
  return shares;
}

function tooLong({ name }: Relation, amount: string): QueryError {
  return new QueryError(
    `a parent has over ${amount} joining values for the relation ${JSON.stringify(name)}: store the pairs in a collection of their own`,
  );
}

function readsTogether({ sources }: Plan, relation: Relation, links: readonly Link[]): boolean {
  const { fields, query } = relation;
  // An array sorts by its lowest element within the condition, so the values of other parents could move a record.
  if (query.sort.some(({ field }) => fields.includes(field))) return false;
  if (query.sort.length === 0 && sources.every(({ isUnique }) => isUnique))
    return unionOf(relation, links).filter(({ length }) => length > 1).length <= 1;
  const narrows = fields.map((name) =>
    sources.every(({ columns, depth }) => columns.some(({ field }, at) => at < depth && field === name)),
  );
  if (!narrows.includes(false)) return false;
  return new Set(links.map((link) => linkText(link.filter((_, at) => narrows[at])))).size < links.length;
}
