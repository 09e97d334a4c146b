// Reads one relation for many parents. The plan of one parent's query decides between two ways:
//   apart      An index leads to each parent's records. Each parent gets a walk of its own, which stops at the relation's limit.
//   together   One query has the values of all parents, and this process distributes its records. That suits look-ups of unique values, and a
//              relation without an index, for which each parent would read the same records again.
import type { Row } from '@synod/messages';
import { allEnded } from '../all-ended';
import { conditionText } from '../conditions/condition';
import { CONDITION_MAX } from '../conditions/operators';
import { naming, QueryError } from '../field-error';
import { recordOf } from '../layout';
import { type Choice, chosenPlan, fitsOneStep, type Plan, planOf } from '../plans/planner';
import { Execution, settlesCall, stepLimits } from '../queries/execution';
import { firstKeyOf, type QueryScope, WrongGuess } from '../queries/plan-steps';
import { encodeStep } from '../queries/step-text';
import { type Goal, type Match, sortMatches, type StepResult } from '../queries/step';
import type { Fields } from '../record-json';
import { decodeResults, encodeLinks, type LinkResult } from '../queries/link-steps';
import { type Link, linkCondition, LinkLookup, linkText, unionOf } from '../relations/links';
import { alsoSelecting, INCLUDE_MAX, type Relation } from '../relations/relation';

/** Receiver of the matches of one link. */
export interface LinkReader {
  readonly link: Link;
  /** Number of matches so far. */
  count: number;
  /**
   * Takes the next related record. It may throw, which ends the reading.
   * @param parsed the record, if it was parsed and no other reader has it
   */
  add(row: Row, parsed?: Fields): void;
}

/** Function that returns the plan for the link of a reader. */
type Planner = (reader: LinkReader) => Plan;

/** Largest share of the links that one request carries. */
const SHARE = { values: 1_000, bytes: 64 << 10 } as const;
/** Number of parents whose queries this process runs at once, if no node has begun them. */
const CONCURRENT_MAX = 32;

/** @param first plan for the link of the first reader */
export async function readLinks(
  scope: QueryScope,
  first: Plan,
  relation: Relation,
  readers: readonly LinkReader[],
): Promise<void> {
  for (const share of naming(scope.layout.name, () => sharesOf(relation, readers))) {
    const links = share.map(({ link }) => link);
    await (readsTogether(first, relation, links) ? readTogether : readApart)(scope, first, relation, share);
  }
}

function tooLong({ name }: Relation, amount: string): QueryError {
  return new QueryError(
    `a parent has over ${amount} joining values for the relation ${JSON.stringify(name)}: store the pairs in a collection of their own`,
  );
}

function sharesOf(relation: Relation, readers: readonly LinkReader[]): LinkReader[][] {
  const shares: LinkReader[][] = [];
  let [values, bytes] = [Infinity, Infinity];
  for (const reader of readers) {
    const { link } = reader;
    const [ownValues, ownBytes] = [link.reduce((sum, { length }) => sum + length, 0), linkText(link).length];
    if (ownValues > CONDITION_MAX.values) throw tooLong(relation, `${CONDITION_MAX.values}`);
    if (ownBytes > SHARE.bytes && Buffer.byteLength(conditionText(linkCondition(relation, link))) > CONDITION_MAX.bytes)
      throw tooLong(relation, `${CONDITION_MAX.bytes >> 10} KiB of`);
    [values, bytes] = [values + ownValues, bytes + ownBytes];
    if (values > SHARE.values || bytes > SHARE.bytes) {
      shares.push([]);
      [values, bytes] = [ownValues, ownBytes];
    }
    shares.at(-1)?.push(reader);
  }
  return shares;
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

async function readTogether(
  scope: QueryScope,
  { definition }: Plan,
  relation: Relation,
  readers: readonly LinkReader[],
): Promise<void> {
  const { kind, fields, limit } = relation;
  const links = readers.map(({ link }) => link);
  const query = { ...relation.query, condition: linkCondition(relation, unionOf(relation, links)) };
  const selecting = alsoSelecting(kind === 'countOf' ? { ...query, select: [] } : query, fields);
  const plan = planOf(scope.layout, definition, selecting);
  const isLookUp = plan.sources.every(({ isUnique }) => isUnique);
  // No index could spare a look-up the records that `where` rejects.
  const allowed = isLookUp ? { ...plan, query: { ...plan.query, scan: true } } : plan;
  const execution = new Execution(scope, allowed, { output: 'records', reverse: false });
  const lookup = new LinkLookup(fields, links);
  while (readers.some(({ count }) => count < limit) && execution.goesOn()) {
    for (const { row } of await execution.next(SHARE.values + 1)) {
      const record = recordOf(row);
      const takers = lookup
        .find(record)
        .map((at) => readers[at] as LinkReader)
        .filter(({ count }) => count < limit);
      if (takers.length === 0) execution.rejectMatch();
      for (const reader of takers) {
        reader.count++;
        if (kind !== 'countOf') reader.add(row, reader === takers[0] ? record : undefined);
      }
    }
  }
}

/** Most parents share the choice of the first and end in their first step. So this process plans only for the others. */
async function readApart(
  scope: QueryScope,
  first: Plan,
  relation: Relation,
  readers: readonly LinkReader[],
): Promise<void> {
  const { definition } = first;
  const plans = new Map<LinkReader, Plan>();
  const planFor: Planner = (reader) => {
    const known = plans.get(reader);
    if (known !== undefined) return known;
    const query = { ...relation.query, condition: linkCondition(relation, reader.link) };
    // A partial index may hold the records of only some parents.
    const plan = chosenPlan(definition, query, first.choice) ?? planOf(scope.layout, definition, query);
    plans.set(reader, plan);
    return plan;
  };
  const tried = fitsOneStep(first) ? first.choice : undefined;
  const others = tried === undefined ? readers : await readAtNodes(scope, relation, tried, readers, planFor);
  const alone: LinkReader[] = [];
  const byChoice = new Map<string, LinkReader[]>();
  for (const reader of others) {
    const plan = planFor(reader);
    const choice = plan.choice.join();
    if (!fitsOneStep(plan) || choice === tried?.join()) alone.push(reader);
    else if (byChoice.has(choice)) byChoice.get(choice)?.push(reader);
    else byChoice.set(choice, [reader]);
  }
  for (const group of byChoice.values())
    alone.push(...(await readAtNodes(scope, relation, planFor(group[0] as LinkReader).choice, group, planFor)));
  while (alone.length > 0)
    await allEnded(alone.splice(0, CONCURRENT_MAX).map((reader) => finish(scope, relation, reader, planFor(reader))));
}

/** Has nodes begin the queries of some readers by one choice, and finishes these queries. Returns the readers that no node has served. */
async function readAtNodes(
  scope: QueryScope,
  relation: Relation,
  choice: Choice,
  readers: readonly LinkReader[],
  planFor: Planner,
): Promise<LinkReader[]> {
  const waiting = [...readers];
  const unfit: LinkReader[] = [];
  while (waiting.length > 0) {
    const results = await firstSteps(scope, relation, choice, waiting, planFor);
    if (results === undefined) break;
    let at = 0;
    for (const reader of waiting.splice(0, results.length)) {
      const firstStep = results[at++];
      if (firstStep === undefined) unfit.push(reader);
      else if (settlesCall(firstStep, wantedBy(relation))) takeResult(relation, reader, firstStep);
      else await finish({ ...scope, firstStep }, relation, reader, planFor(reader));
    }
  }
  return unfit.concat(waiting);
}

/** Has a node begin the queries of the first readers. Returns undefined if the view or the node cannot do that. */
async function firstSteps(
  { view, layout, guess }: QueryScope,
  relation: Relation,
  choice: Choice,
  readers: readonly LinkReader[],
  planFor: Planner,
): Promise<LinkResult[] | undefined> {
  if (view.delegate === undefined) return undefined;
  const { query, fields } = relation;
  const step = encodeStep({ query, choice }, guess, {
    goal: goalOf(relation),
    limits: stepLimits(query, wantedBy(relation)),
    mark: undefined,
    links: encodeLinks(
      fields,
      readers.map(({ link }) => link),
    ),
  });
  const key = firstKeyOf(layout, planFor(readers[0] as LinkReader), { reverse: false, after: undefined });
  const answer = await view.delegate(key, step);
  if (answer.length === 0 && guess !== undefined) throw new WrongGuess();
  return answer.length > 0 ? decodeResults(answer) : undefined;
}

/** Runs the query of one parent to its end. */
async function finish(scope: QueryScope, relation: Relation, reader: LinkReader, plan: Plan): Promise<void> {
  const execution = new Execution(scope, plan, goalOf(relation));
  const wanted = wantedBy(relation);
  while (reader.count < wanted && execution.goesOn()) {
    const missing = wanted - reader.count;
    if (relation.kind === 'countOf') reader.count += (await execution.step(missing)).count;
    else takeMatches(reader, await execution.next(missing), missing);
  }
}

/** Gives a reader the result of its only step. */
function takeResult(relation: Relation, reader: LinkReader, { matches, count, sorted }: StepResult): void {
  if (sorted > 0) sortMatches(matches, goalOf(relation));
  if (relation.kind === 'countOf') reader.count += count;
  else takeMatches(reader, matches, wantedBy(relation));
}

function takeMatches(reader: LinkReader, matches: readonly Match[], missing: number): void {
  for (const { row } of matches.slice(0, missing)) {
    reader.count++;
    reader.add(row);
  }
}

function goalOf(relation: Relation): Goal {
  if (relation.kind === 'countOf') return { output: 'count', reverse: false };
  return { output: 'records', reverse: false, keep: wantedBy(relation) };
}

/** One record beyond the limit of a result is enough to refuse it. */
function wantedBy({ kind, limit }: Relation): number {
  return Math.min(limit, kind === 'countOf' ? Number.MAX_SAFE_INTEGER : INCLUDE_MAX.records + 1);
}
