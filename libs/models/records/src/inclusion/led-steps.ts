// If the related records of a `has` lead, their values take its place in the condition of the parents:
//   1. read the joining values of all related records
//   2. divide them into shares, each of which is an ordinary query of the parents
//   3. merge the results of the shares, or take one share after the other if the call needs no order
// Source: the semi-join in Bernstein and Chiu, "Using Semi-Joins to Solve Relational Queries", JACM 1981.
import { naming } from '../field-error';
import { type Layout, recordOf } from '../layout';
import { chosenPlan, type Lead, type Plan, planOf } from '../plans/planner';
import { alsoSelecting, type Query, type Relation } from '../plans/query';
import { runCountOf, STEP_RUNS_MAX } from '../plans/source';
import { Execution, stepsOf } from '../queries/execution';
import { MergedSteps } from '../queries/merged-steps';
import type { QueryScope, Steps } from '../queries/plan-steps';
import { type Goal, type Match, NO_RESULT, type StepLimits, type StepResult } from '../queries/step';
import { type Link, linkOf, reachOf, valuesOf, withValues } from '../relations/links';
import { checkSingleMatch } from '../relations/single-match';
import { type Packed, packed, splitTuple } from '../tuple';
import type { Relations } from './inclusion';
import { SHARE } from './link-groups';

/** Limits for the joining values that lead, unless the query has `scan`. A share has the values of one field, such as the ids of one tenant. */
export const LEAD_MAX = { values: 100_000, bytes: 64 << 20, shares: 1_000 } as const;
const STEP_RECORDS = 10_000;

/** Returns the query that lists the joining values of the related records that some parent of a plan can have. */
export function leadingQueryOf({ query: parents, definition }: Plan, relation: Relation): Query {
  const condition = reachOf(relation, parents.condition, definition.key);
  return alsoSelecting({ ...relation.query, condition, select: [], uses: [] }, relation.fields);
}

/** Lists the parents that have a related record, each once. */
export class LedSteps implements Steps {
  private steps: Steps | undefined;

  /** @param query query of the parents without their relations. It selects the joining fields, and has a sort if the call needs an order. */
  constructor(
    private readonly relations: Relations<unknown>,
    private readonly scope: QueryScope,
    private readonly plan: Plan & { readonly lead: Lead },
    private readonly query: Query,
    private readonly goal: Goal,
  ) {}

  get heldBytes(): number {
    return this.steps?.heldBytes ?? 0;
  }

  get sample(): Steps['sample'] {
    return [];
  }

  async step(limits: StepLimits): Promise<StepResult> {
    this.steps ??= this.stepsFor(await this.readTuples());
    return this.steps.step(limits);
  }

  private stepsFor(tuples: ReadonlySet<Packed>): Steps {
    const { scope, query, goal } = this;
    const { definition, lead } = this.plan;
    const { relation } = lead.test;
    const runCount = lead.plan.sources.length * Math.max(...lead.plan.sources.map(runCountOf));
    const shares = sharesOf(tuples, Math.max(1, Math.floor(STEP_RUNS_MAX / runCount)));
    if (shares.length > LEAD_MAX.shares && !query.scan) throw this.tooMany(`${LEAD_MAX.shares} groups of`);
    const plans = shares.map((share) => {
      const condition = withValues(query.condition, relation.parentFields, valuesOf(share));
      const own = { ...query, condition };
      return chosenPlan(definition, own, lead.plan.choice) ?? planOf(scope.layout, definition, own);
    });
    return query.sort.length > 0 ? new MergedSteps(scope, plans, goal) : new ChainedSteps(scope, plans, goal, relation);
  }

  /** Returns each combination of joining values that a related record has. */
  private readTuples(): Promise<Set<Packed>> {
    const { relations, plan } = this;
    const { relation } = plan.lead.test;
    return relations.visit(relation.target, (reader, view) =>
      reader.run(view, leadingQueryOf(plan, relation), async (scope, related) => {
        if (relation.isSingle) checkSingleMatch(scope.layout, relation, related.definition);
        const execution = new Execution({ ...scope, relations }, related, { output: 'records', reverse: false });
        const tuples = new Set<Packed>();
        const used = { bytes: 0 };
        while (execution.goesOn()) {
          for (const match of await execution.next(STEP_RECORDS)) {
            this.addTuples(tuples, used, scope.layout, match);
            reader.admitLead?.(tuples.size, used.bytes);
          }
        }
        return tuples;
      }),
    );
  }

  private addTuples(tuples: Set<Packed>, used: { bytes: number }, layout: Layout, { row }: Match): void {
    const { fields } = this.plan.lead.test.relation;
    const link = naming(layout.name, () => linkOf({ parentFields: fields }, recordOf(row)));
    if (link === undefined) return;
    if (link.reduce((count, { length }) => count * length, 1) > LEAD_MAX.values)
      throw this.tooMany(`${LEAD_MAX.values}`);
    for (const tuple of link.reduce((heads, elements) =>
      heads.flatMap((head) => elements.map((each) => head + each)),
    )) {
      if (!tuples.has(tuple)) used.bytes += tuple.length;
      tuples.add(tuple);
    }
    if (this.query.scan) return;
    if (tuples.size > LEAD_MAX.values) throw this.tooMany(`${LEAD_MAX.values}`);
    if (used.bytes > LEAD_MAX.bytes) throw this.tooMany(`${LEAD_MAX.bytes >> 20} MiB of`);
  }

  private tooMany(amount: string): Error {
    const { name } = this.plan.lead.test.relation;
    return this.scope.layout.error(
      'failed-precondition',
      `the relation ${JSON.stringify(name)} leads with over ${amount} joining values; ` +
        'narrow its where, or pass { scan: true } to find',
      { reason: 'scan-needed' },
    );
  }
}

/** Divides tuples into links that name just these tuples. In each link, only one field has several values. */
function sharesOf(tuples: ReadonlySet<Packed>, valuesMax: number): Link[] {
  const rows = [...tuples].sort().map((tuple) => splitTuple(tuple));
  const counts = (rows[0] ?? []).map((_, at) => new Set(rows.map((row) => row[at])).size);
  const varying = counts.indexOf(Math.max(...counts));
  const shares: Link[] = [];
  for (const group of Map.groupBy(rows, (row) => row.toSpliced(varying, 1).join('')).values()) {
    let values: Packed[] = [];
    let bytes = Infinity;
    for (const row of group) {
      const value = row[varying] as Packed;
      if (values.length === valuesMax || bytes + value.length > SHARE.bytes) {
        const next: Packed[] = [];
        shares.push(row.map((element, at) => (at === varying ? next : [element])));
        values = next;
        bytes = 0;
      }
      values.push(value);
      bytes += value.length;
    }
  }
  return shares;
}

/** Runs unsorted plans one after the other. */
class ChainedSteps implements Steps {
  readonly heldBytes = 0;
  readonly sample = [];
  private current: Steps | undefined;
  private begunCount = 0;
  /** Keys of the parents with several joining values, which several shares may list. */
  private readonly repeatable = new Set<string>();

  constructor(
    private readonly scope: QueryScope,
    private readonly plans: readonly Plan[],
    private readonly goal: Goal,
    private readonly relation: Relation,
  ) {}

  async step(limits: StepLimits): Promise<StepResult> {
    const { scope, plans } = this;
    const plan = plans[this.begunCount];
    if (this.current === undefined && plan !== undefined) {
      this.current = stepsOf(scope, plan, this.goal);
      this.begunCount++;
    }
    const result = (await this.current?.step(limits)) ?? { ...NO_RESULT, matches: [] };
    if (result.resume === undefined) this.current = undefined;
    const matches = plans.length > 1 ? result.matches.filter((match) => this.isNew(match)) : result.matches;
    const resume = result.resume ?? (this.begunCount < plans.length ? { group: '', run: 0, place: '' } : undefined);
    return { ...result, matches, count: matches.length, resume };
  }

  private isNew({ row }: Match): boolean {
    const link = naming(this.scope.layout.name, () => linkOf(this.relation, recordOf(row)));
    if (link?.every(({ length }) => length === 1) === true) return true;
    const key = packed(row.key);
    const isNew = !this.repeatable.has(key);
    this.repeatable.add(key);
    return isNew;
  }
}
