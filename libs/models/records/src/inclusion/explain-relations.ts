import { allEnded } from '../all-ended';
import { hasTestsOf } from '../conditions/related-condition';
import type { Layout } from '../layout';
import type { Explanation } from '../plans/explain';
import { type Plan, planOf } from '../plans/planner';
import type { Query, Relation, Selection } from '../plans/query';
import { explainQuery } from '../queries/execution';
import { withValues } from '../relations/links';
import type { RowView } from '../row-view';
import type { Visit } from './inclusion';
import { leadingQueryOf } from './led-steps';

export interface SelectionExplanation extends Explanation {
  readonly include?: Readonly<Record<string, RelationExplanation & { readonly kind: Relation['kind'] }>>;
  readonly has?: readonly (RelationExplanation & { readonly lead: 'parent' | 'related' })[];
}

interface RelationExplanation extends SelectionExplanation {
  readonly collection: string;
}

/** Describes a plan, and the query that each relation runs for one parent. A text such as `<posts.id>` stands for the parent's value. */
export async function explainSelection<Target>(
  { view, layout }: { readonly view: RowView; readonly layout: Layout },
  plan: Plan,
  { include }: Pick<Selection<Target>, 'include'>,
  visit: Visit<Target>,
): Promise<SelectionExplanation> {
  const explained = (relation: Relation, query: Query): Promise<RelationExplanation> =>
    visit(relation.target as Target, async (reader, rows) => {
      const own = planOf(reader.layout, await reader.definition(rows), query);
      const scope = { view: rows, layout: reader.layout };
      return {
        collection: reader.layout.name,
        ...(await explainSelection(scope, own, relation as Relation<Target>, visit)),
      };
    });
  const forOneParent = ({ query, fields, parentFields }: Relation): Query => {
    const values = parentFields.map((field) => [`<${layout.name}.${field}>`]);
    return { ...query, condition: withValues(query.condition, fields, values) };
  };
  const own = await explainQuery(view, layout, plan);
  const included = await allEnded(
    include.map(
      async (each) => [each.name, { kind: each.kind, ...(await explained(each, forOneParent(each))) }] as const,
    ),
  );
  const has = await allEnded(
    hasTestsOf(plan.query.related ?? []).map(async (test) => {
      const { relation } = test;
      if (test !== plan.lead?.test)
        return { lead: 'parent' as const, ...(await explained(relation, forOneParent(relation))) };
      return { lead: 'related' as const, ...(await explained(relation, leadingQueryOf(plan, relation))) };
    }),
  );
  return {
    ...own,
    ...(included.length > 0 && { include: Object.fromEntries(included) }),
    ...(has.length > 0 && { has }),
  };
}
