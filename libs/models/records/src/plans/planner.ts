// The planner is a pure function of a query and the indexes. It keeps no statistics, so a test with ten records gets the plan of
// production. Invariant `indexes-never-change-results`: every plan of a query has the same records, and with `sort` the same order.
// Source: the rule-based planner in Chrysafis et al., "FoundationDB Record Layer", SIGMOD 2019.
import {
  type Condition,
  conjunction,
  conjunctsOf,
  EVERYTHING,
  NOTHING,
  valuesTest,
  wordsTestsOf,
} from '../conditions/condition';
import { restrictionOf } from '../conditions/implication';
import type { HasTest } from '../conditions/related-condition';
import { type Definition, type Index, KEY_INDEX, whereOf } from '../definition';
import { flatMapped } from '../flat-mapped';
import type { Layout } from '../layout';
import { isComputed, type SortField } from '../ordering';
import { NULL } from '../tuple';
import { type Query, type Relation, sortsByRelation } from './query';
import {
  hasPoints,
  onlyValueOf,
  type OrderColumn,
  ownColumnsOf,
  runCountOf,
  type Source,
  type SourceNeeds,
  sourceOf,
  STEP_RUNS_MAX,
} from './source';

export interface Plan {
  readonly definition: Definition;
  readonly query: Query;
  readonly choice: Choice;
  /** One source, or one for each branch of an `anyOf`. A record counts for the first source whose condition it matches. */
  readonly sources: readonly Source[];
  /** Fields of `sort`, and then the other fields of the key. If it is empty, the records come as the sources list them. */
  readonly order: readonly OrderColumn[];
  /** Number of leading fields of `order` that all sources follow. Records that are equal in these form a group, which is sorted in memory. */
  readonly presortedCount: number;
  /** Present if the related records of a `has` are read first. `sources` then only tell which records can match. */
  readonly lead?: Lead | undefined;
  /** Present if the other side of the `has` has met a limit already. */
  readonly isSecondTry?: true;
}

export interface Lead {
  readonly test: HasTest<Relation>;
  /** Plan for the parents of one related record. A text such as `<customers.id>` stands for its value. */
  readonly plan: Plan;
}

/**
 * Decisions of the planner, from which the rest of a plan follows. The first number counts from 1 to the `anyOf` that is split, or is 0.
 * The others are the ids of the sources' indexes, with 0 for the key. It is empty if related records lead.
 */
export type Choice = readonly number[];

/** Number of leading merits in `rankOf` that say how few records a source lists. */
const NARROWING_MERITS = 3;
/** Number of ranges up to which another index helps a search. Each range is a read of its own. */
const NARROWER_RANGES_MAX = 16;

/**
 * Returns the best plan of a query.
 * @throws {SynodError} if the query names an index: `not-found` without it; `failed-precondition` while it is built; `invalid-argument` if
 * it cannot answer
 */
export function planOf(layout: Layout, definition: Definition, query: Query): Plan {
  query.checkBy?.(definition);
  const own = ownPlanOf(layout, definition, query);
  if (query.related === undefined) return own;
  const leads = leadsOf(layout, own);
  const wanted = query.related.find((part) => part.kind === 'has' && part.lead === 'related');
  const lead = leads.find((each) => (wanted === undefined ? leadsByRule(own, each) : each.test === wanted));
  return lead === undefined ? own : ledPlan(own, lead);
}

/** Returns the `has` whose related records could lead a plan. */
export function leadsOf(layout: Layout, { definition, query }: Plan): Lead[] {
  return (query.related ?? []).flatMap((test) => {
    if (test.kind !== 'has' || !canLead(test)) return [];
    const { name, fields, parentFields } = test.relation;
    const values = parentFields.map((field, at) =>
      valuesTest({ field, ignoreCase: false }, [`<${name}.${fields[at]}>`]),
    );
    const sort = sortsByRelation(query) ? [] : query.sort;
    const condition = conjunction([query.condition, ...values]);
    const parents = { ...query, condition, sort, related: undefined };
    const ids = query.index === undefined ? [0, ...definition.indexes.map(({ id }) => id)] : [];
    const plans = [
      ownPlanOf(layout, definition, parents),
      ...ids.flatMap((id) => chosenPlan(definition, parents, [0, id]) ?? []),
    ];
    // Each share of the values is a query of its own, so an index that ignores them would be read again and again.
    return { test, plan: bestOf(plans, (plan) => [-unnarrowedFields(query, test, plan).length, ...worstRankOf(plan)]) };
  });
}

/** Returns the joining fields whose values neither narrow a plan, nor are fixed by the condition of the parents. */
export function unnarrowedFields({ condition }: Query, { relation }: HasTest<Relation>, { sources }: Plan): string[] {
  return relation.parentFields.filter((field) => {
    const column = { field, ignoreCase: false, restriction: restrictionOf(condition, { field, ignoreCase: false }) };
    const narrows = ({ columns, depth }: Source): boolean =>
      columns.slice(0, depth).some((each) => each.field === field);
    return onlyValueOf(column) === undefined && !sources.every(narrows);
  });
}

/** Two paths into one array must find their values in one element, which a list of values for each path cannot say. */
export function canLead({ isNegated, relation }: HasTest<Relation>): boolean {
  const sharesNoStep = (paths: readonly string[]): boolean =>
    new Set(paths.map((path) => path.split('.')[0])).size === paths.length;
  return !isNegated && sharesNoStep(relation.fields) && sharesNoStep(relation.parentFields);
}

/**
 * The related records lead if they have a condition, and their values narrow an index of the parents further than the parents' own
 * condition narrows any. But if an index gives the parents their order, a page can stop early, and the parents lead.
 */
function leadsByRule(own: Plan, { test, plan }: Lead): boolean {
  const { condition, related } = test.relation.query;
  if (test.lead === 'parent' || (condition === EVERYTHING && related === undefined)) return false;
  const isOrdered = own.order.slice(0, own.presortedCount).some((column) => onlyValueOf(column) === undefined);
  const narrowness = (each: Plan): number[] => worstRankOf(each).slice(0, NARROWING_MERITS);
  return (
    !isOrdered && unnarrowedFields(own.query, test, plan).length === 0 && isBetter(narrowness(plan), narrowness(own))
  );
}

/** Returns the plan in which the other side of a `has` leads; undefined if the caller has chosen the side, or no index serves the other. */
export function otherSidePlan(layout: Layout, { definition, query, lead }: Plan): Plan | undefined {
  if (query.related === undefined || lead?.test.lead !== undefined) return undefined;
  const own = ownPlanOf(layout, definition, query);
  if (lead !== undefined) return own;
  const other = leadsOf(layout, own).find(
    ({ test, plan }) => test.lead === undefined && unnarrowedFields(query, test, plan).length === 0,
  );
  return other && ledPlan(own, other);
}

/** The parents come from many queries, which only an order can merge. Without `sort`, it is that of the key. */
function ledPlan(own: Plan, lead: Lead): Plan {
  const { definition, query } = own;
  const byKey = definition.key.map((field) => ({ field, isDescending: false }));
  const order = own.order.length > 0 ? own.order : orderOf(definition, { ...query, sort: byKey });
  return { ...own, choice: [], order, presortedCount: 0, lead };
}

/** Returns the plan with the choice of an earlier call; undefined if that does not fit the query or the indexes. */
export function continuedPlan(layout: Layout, { definition, query }: Plan, choice: Choice): Plan | undefined {
  if (choice.length > 0) return chosenPlan(definition, query, choice);
  const own = ownPlanOf(layout, definition, query);
  const leads = leadsOf(layout, own);
  const lead = planOf(layout, definition, query).lead ?? leads[0];
  return lead && ledPlan(own, lead);
}

/** Returns the best source besides a word index that answers some of its filter; undefined if there is none with few ranges. */
export function narrowerSource({ definition, query }: Plan, { condition, filter }: Source): Source | undefined {
  const needs = needsOf(definition, query, 1);
  const tests = conjunctsOf(filter).filter(({ kind }) => kind !== 'words');
  const sources = definition.indexes.flatMap((index) => {
    const isUsable = index.state === 'ready' && index.words === undefined && index.name !== KEY_INDEX;
    const source = isUsable && tests.length > 0 ? sourceOf(index, condition, needs) : undefined;
    const narrows = source !== undefined && tests.some((test) => !conjunctsOf(source.filter).includes(test));
    return narrows && source.rangeCount <= NARROWER_RANGES_MAX ? source : [];
  });
  return sources.length === 0 ? undefined : bestOf(sources, (source) => rankOf(source, query));
}

/** Returns the best plan in which the parents lead. */
function ownPlanOf(layout: Layout, definition: Definition, query: Query): Plan {
  if (query.index !== undefined) return planWithIndex(layout, definition, query, query.index);
  const indexes = [
    undefined,
    ...definition.indexes.filter(({ name, state }) => state === 'ready' && name !== KEY_INDEX),
  ];
  const order = orderOf(definition, query);
  const plans = splitsOf(query.condition).map((branches, split) => {
    const needs = needsOf(definition, query, branches.length, order);
    return assemble(
      definition,
      query,
      order,
      split,
      branches.map((branch) => bestSource(indexes, branch, needs)),
    );
  });
  return bestOf(plans, worstRankOf);
}

/** A union is as good as its worst branch. */
function worstRankOf({ sources, query }: Plan): number[] {
  return sources.map((source) => rankOf(source, query)).reduce((a, b) => (isBetter(a, b) ? b : a));
}

/** The client sorts by a relation, and then needs no order from an index. */
function needsOf(
  { key }: Definition,
  query: Query,
  sourceCount: number,
  order: readonly OrderColumn[] = [],
): SourceNeeds {
  const { condition: whole, uses } = query;
  return { key, order: sortsByRelation(query) ? [] : order, sourceCount, whole, uses, runsMax: Infinity };
}

/**
 * Returns the plan for a choice that another process or an earlier call has made; undefined if it does not fit the query or the indexes.
 * @param runsMax number of runs above which the plan sorts in memory instead
 */
export function chosenPlan(
  definition: Definition,
  query: Query,
  [split = 0, ...ids]: Choice,
  runsMax = Infinity,
): Plan | undefined {
  const branches = splitsOf(query.condition)[split];
  if (branches?.length !== ids.length) return undefined;
  const order = orderOf(definition, query);
  const needs = { ...needsOf(definition, query, ids.length, order), runsMax };
  const sources = flatMapped(branches, (branch, at) => {
    const index = definition.indexes.find(({ id, state }) => id === ids[at] && state === 'ready');
    const source = (index?.id ?? 0) === ids[at] ? sourceOf(index, branch, needs) : undefined;
    return source === undefined ? [] : [source];
  });
  return sources.length < ids.length ? undefined : assemble(definition, query, order, split, sources);
}

/** Reports whether a node derives the same plan from its choice, and so can run its steps. */
export function fitsOneStep({ sources }: Plan): boolean {
  return sources.every((source) => sources.length * runCountOf(source) <= STEP_RUNS_MAX);
}

export function hasFilter({ filter }: Source): boolean {
  return conjunctsOf(filter).length > 0;
}

export function sortsInMemory({ order, presortedCount }: Plan): boolean {
  return presortedCount < order.length;
}

/** Reports whether a plan without `sort` lists its records by their keys, so that no update can move one. */
export function keepsPositions({ sources, lead }: Plan): boolean {
  if (lead !== undefined) return true;
  const isFixed = (source: Source): boolean =>
    ownColumnsOf(source).every((column) => onlyValueOf(column) !== undefined);
  return sources.length === 1 && sources.every(isFixed);
}

/** Returns the merits of a source, the most important first. The comment of the SDK's `QueryPlan` lists them for users. */
function rankOf(source: Source, { uses }: Pick<Query, 'uses'>): number[] {
  const used = source.columns.slice(0, source.depth);
  const last = used.at(-1)?.restriction?.kind;
  const where = conjunctsOf(whereOf(source.index));
  // A null in `where`, as for "not deleted", mostly leaves nearly all records.
  const pinned = where.flatMap((part) => (part.kind === 'values' && part.ranges[0]?.start !== NULL ? part : []));
  return [
    Number(source.isUnique),
    Number(source.search !== undefined),
    new Set([...used.filter(hasPoints), ...pinned].map(({ field }) => field)).size,
    Number(last === 'ranges'),
    source.presorted.length,
    where.length + Number(last === 'exclusion'),
    Number(!hasFilter(source)),
    sparedReads(source, uses),
    -source.rangeCount,
    -(source.index?.words?.length ?? 0),
  ];
}

/** Returns 2 if the copies in an index spare the reading of all records, and 1 if they spare that of the rejected ones. */
function sparedReads(source: Source, uses: Query['uses']): number {
  if (source.covers === 'nothing') return 0;
  // A count without a filter reads no record in any index.
  if (source.covers === 'call') return hasFilter(source) || uses?.length !== 0 ? 2 : 0;
  // A pass over all records is faster by their key, if it must read the matches anyway.
  return Number(hasFilter(source) && source.depth > 0);
}

function bestSource(indexes: readonly (Index | undefined)[], condition: Condition, needs: SourceNeeds): Source {
  const sources = indexes.map((index) => sourceOf(index, condition, needs));
  return bestOf(
    sources.filter((source) => source !== undefined),
    (source) => rankOf(source, needs),
  );
}

/** Returns the first of the candidates with the highest rank. */
function bestOf<T>(candidates: readonly T[], rank: (candidate: T) => number[]): T {
  if (candidates.length === 1) return candidates[0] as T;
  const ranked = candidates.map((candidate) => ({ candidate, merits: rank(candidate) }));
  return ranked.reduce((best, next) => (isBetter(next.merits, best.merits) ? next : best)).candidate;
}

function isBetter(a: readonly number[], b: readonly number[]): boolean {
  const at = a.findIndex((merit, index) => merit !== b[index]);
  return at >= 0 && (a[at] as number) > (b[at] as number);
}

/** Returns the ways to divide a condition among sources: as a whole, and by the branches of each `anyOf` at its top. */
function splitsOf(condition: Condition): (readonly Condition[])[] {
  const parts = conjunctsOf(condition);
  const splits = [[condition]];
  for (const split of parts) {
    if (split.kind !== 'any' || split.parts.length === 0) continue;
    const others = parts.filter((part) => part !== split);
    splits.push(split.parts.map((branch) => ({ kind: 'all', parts: [...others, ...conjunctsOf(branch)] })));
  }
  return splits;
}

function orderOf({ key }: Definition, { condition, sort }: Query): OrderColumn[] {
  const isDescending = sort.at(-1)?.isDescending;
  if (isDescending === undefined) return [];
  // Two keys may differ only in letter case.
  const isOfKey = (order: SortField): boolean =>
    order.ignoreCase !== true && !isComputed(order) && key.includes(order.field);
  const missing = key.filter((name) => !sort.some((order) => order.field === name && isOfKey(order)));
  const fields: SortField[] = [...sort, ...missing.map((field) => ({ field, isDescending }))];
  // No two records are equal in all fields of the key, so later fields never count.
  return fields.slice(0, fields.findLastIndex(isOfKey) + 1).map((order) => {
    const { field, isDescending, ignoreCase = false, nullsHigh = false, relevance, isRelated } = order;
    const restriction = isComputed(order) ? undefined : restrictionOf(condition, { field, ignoreCase });
    return { field, isDescending, ignoreCase, nullsHigh, relevance, isRelated, restriction };
  });
}

function assemble(
  definition: Definition,
  query: Query,
  order: readonly OrderColumn[],
  split: number,
  sources: readonly Source[],
): Plan {
  const choice = [split, ...sources.map(({ index }) => index?.id ?? 0)];
  const presortedCount = Math.min(...sources.map(({ presorted }) => presorted.length));
  return { definition, query, choice, sources, order, presortedCount };
}

function planWithIndex(layout: Layout, definition: Definition, query: Query, name: string): Plan {
  const index = name === 'key' ? undefined : readyIndex(layout, definition, name);
  // A search without words reads nothing.
  if (index?.words !== undefined && query.condition === NOTHING) return planWithIndex(layout, definition, query, 'key');
  const plan = chosenPlan(definition, query, [0, index?.id ?? 0]);
  if (plan !== undefined) return plan;
  if (index?.words !== undefined) {
    const needs = [
      `hasWords in ${index.words.join(' or ')}`,
      ...index.fields.map((field) => `a value for ${field}`),
      index.where ?? [],
    ];
    throw layout.error('invalid-argument', `the index ${name} needs a condition with ${needs.flat().join(', and ')}`, {
      index: name,
    });
  }
  const gaps = wordsTestsOf(query.condition).some(({ hasGaps }) => hasGaps) ? ', with gaps: false in hasWords' : '';
  throw layout.error(
    'invalid-argument',
    `the index ${name} has only the records that match ${index?.where}: add that to the condition${gaps}`,
    { index: name },
  );
}

function readyIndex(layout: Layout, { indexes }: Definition, name: string): Index {
  const index = indexes.find((each) => each.name === name);
  if (index?.state === 'ready') return index;
  if (index !== undefined)
    throw layout.error('failed-precondition', `the index ${name} is being built; await ready() first`, {
      reason: 'index-not-ready',
      index: name,
    });
  const names = ['key', ...indexes.map((each) => each.name)].join(', ');
  throw layout.error('not-found', `there is no index ${JSON.stringify(name)}; its indexes are ${names}`, {
    reason: 'index-not-found',
    index: name,
  });
}
