import type { Row } from '@synod/messages';
import {
  type Condition,
  EVERYTHING,
  type Fields,
  type Index,
  isOperator,
  type Layout,
  NULL,
  operatorName,
  type Plan,
  type QueryScope,
  readFirst,
  selectionOf,
  whereOf,
  wholeConditionOf,
} from '@synod/records';
import type { Context } from './context';
import { begin, type Options } from './options';
import { Joiner } from './relations/joiner';
import type { Target } from './relations/target';
import { fitCondition, fittedQuery, fitting } from './schema-fit';
import type { Scope } from './scope';

/** Implements `findOne`. Its values may come straight from a request, so none of them can turn a look-up into a search. */
export function findOne(context: Context, scope: Scope, given: unknown, options?: object): Promise<Fields | undefined> {
  const { layout } = context;
  return scope.run(async () => {
    const call = begin(context, options, ['include']);
    const include = (options as Options | undefined)?.['include'];
    const selection = selectionOf<Target>(layout, given, include === undefined ? undefined : { include });
    // The first check has the advice for a call without the option `unchecked`.
    const confirming = fitting([context], call, () => fitCondition(context, wholeConditionOf(selection.query)));
    if (confirming !== undefined) await confirming;
    const query = selection.include.length > 0 ? fittedQuery(context, selection) : selection.query;
    // Mere values need a unique index, because the whole object may be a request's body.
    const isSearch =
      (query.condition !== EVERYTHING || query.related !== undefined) &&
      [given, ...Object.values(given as Fields)].some(searches);
    const read = (queryScope: QueryScope, plan: Plan): Promise<Row | undefined> => {
      for (const { isUnique, condition, index } of plan.sources) {
        refuseNull(layout, condition, index);
        if (!isUnique && !isSearch) throw notUnique(layout, plan, Object.keys(given as Fields));
      }
      return readFirst(queryScope, plan, { reverse: false });
    };
    const joiner = new Joiner(context, scope, selection);
    return joiner.query(
      () => call,
      async (view, join) => {
        const row = await joiner.run(view, query, read);
        return row && (await join([row]))[0];
      },
    );
  });
}

function searches(value: unknown): boolean {
  return isOperator(value) && operatorName(value) !== 'equals';
}

/** A null in place of a token would match whoever has none. Only the `where` of the index shows that the program means it. */
function refuseNull(layout: Layout, condition: Condition, index: Index | undefined): void {
  const field = nullFields(condition).find((each) => !nullFields(whereOf(index)).includes(each));
  if (field === undefined) return;
  const rule =
    'findOne takes null only for the where of the partial index that it reads; otherwise use find(…).first()';
  throw layout.error('invalid-argument', `the field ${JSON.stringify(field)} is null: ${rule}`);
}

function nullFields(condition: Condition): string[] {
  if (condition.kind === 'some') return nullFields(condition.part).map((field) => `${condition.path}.${field}`);
  if ('parts' in condition) return condition.parts.flatMap(nullFields);
  return condition.kind === 'values' && condition.ranges[0]?.start === NULL ? [condition.field] : [];
}

function notUnique(layout: Layout, { definition: { key, indexes } }: Plan, given: readonly string[]): Error {
  const unique = indexes.filter((index) => index.unique);
  const unready = unique.find(
    ({ state, fields }) => state === 'building' && fields.every((field) => given.includes(field)),
  );
  if (unready !== undefined)
    return layout.error('failed-precondition', `the index ${unready.name} is being built; await ready() first`, {
      reason: 'index-not-ready',
      index: unready.name,
    });
  const known = [{ fields: key, where: undefined }, ...unique].map(
    ({ fields, where }) =>
      `{ ${fields.join(', ')} }${where === undefined ? '' : ` together with the condition ${where}`}`,
  );
  const problem = `no unique index has the fields ${JSON.stringify(given)}`;
  return layout.error(
    'failed-precondition',
    `${problem}; findOne takes ${known.join(' or ')}; for any other condition, use find(…).first()`,
  );
}
