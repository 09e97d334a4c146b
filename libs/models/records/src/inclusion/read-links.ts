// Reads one relation for many parents, in the groups and ways of `link-groups.ts`.
import { allEnded } from '../all-ended';
import { recordOf } from '../layout';
import { planOf } from '../plans/planner';
import { alsoSelecting, dependsOnRelations, type Relation } from '../plans/query';
import { Execution, settlesCall, stepLimits } from '../queries/execution';
import { decodeResults, encodeLinks, type LinkResult } from '../queries/link-steps';
import { firstKeyOf, nodesCanRun, type QueryScope, WrongGuess } from '../queries/plan-steps';
import { type Goal, sortMatches, type StepResult } from '../queries/step';
import { encodeStep } from '../queries/step-text';
import { linkCondition, LinkLookup, unionOf } from '../relations/links';
import { type LinkGroup, planOfLink, SHARE } from './link-groups';
import { goalOf, type LinkReader, wantedBy } from './link-reader';

type Group = LinkGroup<LinkReader>;

/** Number of parents whose queries this process runs at once, if their first steps have not ended them. */
const CONCURRENT_MAX = 32;

export async function readLinks(scope: QueryScope, relation: Relation, groups: readonly Group[]): Promise<void> {
  const goal = goalOf(relation);
  for (const group of groups) await (group.way === 'together' ? readTogether : readApart)(scope, relation, goal, group);
}

async function readTogether(scope: QueryScope, relation: Relation, { output }: Goal, group: Group): Promise<void> {
  const { fields, paths, limit } = relation;
  const { parents } = group;
  const links = parents.map(({ link }) => link);
  const query = { ...relation.query, condition: linkCondition(relation, unionOf(relation, links)) };
  const selecting = alsoSelecting(output === 'records' ? query : { ...query, select: [] }, [...fields, ...paths]);
  const plan = planOf(scope.layout, group.plan.definition, selecting);
  const isLookUp = plan.sources.every(({ isUnique }) => isUnique);
  // No index could spare a look-up the records that `where` rejects.
  const allowed = isLookUp ? { ...plan, query: { ...plan.query, scan: true } } : plan;
  const execution = new Execution(scope, allowed, { output: 'records', reverse: false });
  const lookup = new LinkLookup(fields, links);
  while (parents.some(({ count }) => count < limit) && execution.goesOn()) {
    for (const { row } of await execution.next(SHARE.values + 1)) {
      const record = recordOf(row);
      const takers = lookup
        .find(record)
        .map((at) => parents[at] as LinkReader)
        .filter(({ count }) => count < limit);
      if (takers.length === 0) execution.rejectMatch();
      for (const reader of takers) {
        reader.count++;
        if (output !== 'count') reader.add(row, reader === takers[0] || output !== 'records' ? record : undefined);
      }
    }
  }
}

/** Most parents end in their first step, which a node runs for many at once. Only the others get a plan and a query of their own. */
async function readApart(scope: QueryScope, relation: Relation, goal: Goal, group: Group): Promise<void> {
  const wanted = wantedBy(relation);
  for (let waiting = group.parents; waiting.length > 0;) {
    const results =
      (await firstSteps(scope, relation, goal, { ...group, parents: waiting })) ?? waiting.map(() => undefined);
    const unfinished: [LinkReader, LinkResult][] = [];
    for (const [at, result] of results.entries()) {
      const reader = waiting[at] as LinkReader;
      if (result === undefined || !settlesCall(result, wanted)) unfinished.push([reader, result]);
      else take(reader, inOrder(result, goal), goal, wanted);
    }
    while (unfinished.length > 0)
      await allEnded(
        unfinished
          .splice(0, CONCURRENT_MAX)
          .map(([reader, firstStep]) => finish({ ...scope, firstStep }, relation, goal, group, reader)),
      );
    waiting = waiting.slice(results.length);
  }
}

/** Has a node begin the queries of the first parents. Returns undefined if the view or the node cannot do that. */
async function firstSteps(
  { view, layout, guess }: QueryScope,
  relation: Relation,
  goal: Goal,
  { plan, parents }: Group,
): Promise<LinkResult[] | undefined> {
  const { query, fields } = relation;
  if (view.delegate === undefined || dependsOnRelations(query) || !nodesCanRun(view, plan, goal)) return undefined;
  // A node of release 0.5.0 adds up only for one parent at a time.
  if (typeof goal.output === 'object' && view.isUpgrading?.() === true) return undefined;
  const links = encodeLinks(
    fields,
    parents.map(({ link }) => link),
  );
  const limits = stepLimits(plan, wantedBy(relation));
  const step = encodeStep({ query, choice: plan.choice }, guess, { goal, limits, mark: undefined, links });
  const answer = await view.delegate(firstKeyOf(layout, plan, { reverse: false, after: undefined }), step);
  if (answer.length === 0 && guess !== undefined) throw new WrongGuess();
  return answer.length > 0 ? decodeResults(answer) : undefined;
}

/** Runs the query of one parent to its end. */
async function finish(
  scope: QueryScope,
  relation: Relation,
  goal: Goal,
  { plan }: Group,
  reader: LinkReader,
): Promise<void> {
  const execution = new Execution(scope, planOfLink(scope.layout, plan, relation, reader.link), goal);
  const wanted = wantedBy(relation);
  while (reader.count < wanted && execution.goesOn()) {
    const missing = wanted - reader.count;
    take(
      reader,
      goal.output === 'records' ? { matches: await execution.next(missing) } : await execution.step(missing),
      goal,
      missing,
    );
  }
}

function inOrder(result: StepResult, goal: Goal): StepResult {
  if (result.sorted > 0) sortMatches(result.matches, goal);
  return result;
}

function take(
  reader: LinkReader,
  { matches, count = matches.length, subtotals = [] }: Pick<StepResult, 'matches'> & Partial<StepResult>,
  { output }: Goal,
  missing: number,
): void {
  const taken = matches.slice(0, missing);
  reader.count += output === 'records' ? taken.length : Math.min(count, missing);
  for (const { row } of taken) reader.add(row);
  if (subtotals.length > 0) reader.merge(subtotals);
}
