// Advice names indexes with which a query would filter less, or sort less. Invariant `advice-helps`: each proposal is tried on the rules of
// a declaration, on some records and on the planner. The text has no value of the query, which may be a secret.
import { SynodError } from '@synod/runtime';
import { type Condition, conditionText, conjunctsOf, testsOf } from '../conditions/condition';
import { valuesAt } from '../conditions/field-values';
import { restrictionOf } from '../conditions/implication';
import { RECORD_WORK_MAX, RecordWork } from '../conditions/record-work';
import { asDeclared, type Index, INDEX_FIELDS_MAX, INDEXES_MAX, namesDirection, orderIn } from '../definition';
import { WHERE_BYTES_MAX } from '../index-options';
import { checkIndexPaths } from '../index-paths';
import type { Layout, Place } from '../layout';
import { isComputed, nullsOf } from '../ordering';
import type { Fields } from '../record-json';
import { chosenPlan, hasFilter, leadsOf, type Plan, planOf, unnarrowedFields } from './planner';
import { sortsByRelation } from './query';
import { searchesIn } from './search';
import { type Column, firstLike, hasPoints, onlyValueOf, RANGES_MAX, rangesOf, type Source } from './source';

/** Work that an index can spare a query. */
export type Cost = 'filter' | 'sort';

/** Some records of a collection. */
export type Sample = readonly { readonly place: Place; readonly record: Fields }[];

/** Query that asks for advice. */
interface Request {
  readonly layout: Layout;
  readonly plan: Plan;
  readonly cost: Cost;
  readonly sample: Sample;
  /** Work that the search for advice may still do, in values of records. It runs at a node too, which cannot pause within it. */
  readonly left: { work: number };
  /** Results of `acceptsSample`, by the declaration of the index. Many branches want the same one. */
  readonly tried: Map<string, boolean>;
}

/** Length of a proposed name, which leaves room for a number within the 64 characters of a name. */
const STEM_LENGTH_MAX = 60;
/** Narrowness of a search. As in the planner, it counts for more than any values. */
const SEARCH_WEIGHT = 100;
/** Work of trying an index on one record, and of planning with one comparison, in values of records. */
const WORK = { record: 16, comparison: 16 } as const;
/** Factor by which the splitting of a field into words costs more than its reading. */
const SPLIT_FACTOR = 48;

/** Returns all ways out for the error or the warning about a query's cost. */
export function remedyFor(layout: Layout, plan: Plan, cost: Cost, sample: Sample): string {
  const read = plan.lead?.plan ?? plan;
  const plans = [...new Set([withSort(layout, read), read])];
  const advice =
    plans.map((each) => adviceFor(layout, each, cost, sample)).find((text) => text !== undefined) ??
    ['narrow the condition', ...generalAdvice(plan, cost)].join(', ');
  return [advice, ...otherLead(layout, plan, sample), 'or pass { scan: true } to find'].join(', ');
}

/** Returns the steps after which the other side of a `has` leads, unless that side has failed too. */
function otherLead(layout: Layout, plan: Plan, sample: Sample): string[] {
  if (plan.isSecondTry) return [];
  if (plan.lead !== undefined) return ["or pass { lead: 'parent' } to has"];
  const [lead] = leadsOf(layout, plan);
  if (lead === undefined) return [];
  const lacksIndex = unnarrowedFields(plan.query, lead.test, lead.plan).length > 0;
  const index = lacksIndex ? adviceFor(layout, lead.plan, 'filter', sample) : undefined;
  return [`or ${index === undefined ? '' : `${index} and `}pass { lead: 'related' } to has`];
}

/**
 * Returns the plan of the pages that belong to a count or a total. An index without their sort would help the count, but the planner would
 * then choose it for the pages too, and sort them in memory.
 */
function withSort(layout: Layout, plan: Plan): Plan {
  const { unusedSort: sort = [] } = plan.query;
  return sort.length === 0 ? plan : planOf(layout, plan.definition, { ...plan.query, sort });
}

/** Names the indexes that would lower a cost; undefined if none would. */
export function adviceFor(layout: Layout, plan: Plan, cost: Cost, sample: Sample): string | undefined {
  const request = { layout, plan, cost, sample, left: { work: RECORD_WORK_MAX }, tried: new Map<string, boolean>() };
  const parts = conjunctsOf(plan.query.condition);
  const unions = parts.flatMap((split) =>
    split.kind === 'any' ? [split.parts.map((branch) => [...parts, ...conjunctsOf(branch)])] : [],
  );
  for (const branches of [[parts], ...unions]) {
    const wanted: Column[][] = [];
    for (const each of branches) {
      wanted.push(idealColumns(request, { kind: 'all', parts: each }));
      if (request.left.work < 0) return undefined;
    }
    const advice = adviceWith(request, wanted);
    if (advice !== undefined) return advice;
  }
  const existing = plan.definition.indexes.find((index) => helpsByName(request, plan.definition.indexes, index));
  if (existing !== undefined) return passText(existing);
  // The index for a filter and an order may be impossible, as with two arrays. One for the order alone still spares the sort.
  return cost === 'sort' ? adviceWith(request, [fitting(request, sortedColumns(plan))]) : undefined;
}

function generalAdvice({ query, definition, sources }: Plan, cost: Cost): string[] {
  if (cost === 'sort' && sortsByRelation(query)) return ['store the sorted value in the record and index it'];
  if (cost === 'sort' && query.sort.some(isComputed)) return ['declare a word index'];
  if (query.index !== undefined) return [`try another index than ${query.index}`];
  if (cost === 'sort') return ['sort by fields of one index, in its directions'];
  if (definition.indexes.length >= INDEXES_MAX) return ['drop an index to make room for a better one'];
  const fits = sources.every(({ filter }) => Buffer.byteLength(conditionText(filter)) <= WHERE_BYTES_MAX);
  return fits && sources.some(hasFilter) ? ['declare a partial index with the filter as its where'] : [];
}

/** Returns the steps after which a query reads indexes with these columns; undefined if they are impossible, or gain nothing. */
function adviceWith(request: Request, columns: readonly (readonly Column[])[]): string | undefined {
  const { layout, plan } = request;
  const { definition, query } = plan;
  const indexes = [...definition.indexes];
  const wanted = [...new Set(columns.map((each) => indexFor(each, plan, indexes)))];
  if (indexes.length > INDEXES_MAX) return undefined;
  const steps = wanted.flatMap((index) => {
    if (index === undefined) return [];
    if (!definition.indexes.includes(index)) return `declare the index ${declarationText(index)}`;
    return index.state === 'ready' ? [] : `await ready() for the index ${index.name}`;
  });
  const trial = indexes.map((index): Index => (wanted.includes(index) ? { ...index, state: 'ready' } : index));
  if (steps.length > 0 && isBetter(request, planOf(layout, { ...definition, indexes: trial }, query)))
    return steps.join(' and ');
  const [only] = wanted;
  return columns.length === 1 && helpsByName(request, trial, only)
    ? [...steps, passText(only)].join(' and ')
    : undefined;
}

/** Reports whether a query gains by naming an index, or the key. A query that has overruled the planner is not sent back to its choice. */
function helpsByName(request: Request, indexes: readonly Index[], index: Index | undefined): boolean {
  const { definition, query } = request.plan;
  const named = chosenPlan({ ...definition, indexes }, query, [0, index?.id ?? 0]);
  if (named === undefined || !isBetter(request, named)) return false;
  return planOf(request.layout, definition, { ...query, index: undefined }).sources[0]?.index !== index;
}

function isBetter({ plan, cost }: Request, other: Plan): boolean {
  const merit = (each: Plan): number =>
    cost === 'sort' ? each.presortedCount : Math.min(...each.sources.map(narrowness));
  return merit(other) > merit(plan);
}

/** Counts the fields that narrow a source. Values count for more than a range, and a range for more than an exclusion. */
function narrowness({ columns, depth, isUnique, search }: Source): number {
  const weights = { points: 3, ranges: 2, exclusion: 1 };
  const used = columns.slice(0, depth).filter((column, at) => firstLike(columns, column) === at);
  return isUnique
    ? Infinity
    : used.reduce(
        (sum, { restriction }) => sum + weights[restriction?.kind ?? 'exclusion'],
        search ? SEARCH_WEIGHT : 0,
      );
}

/** Returns the fields with values, and then the searched words, the fields of the order, or one with a range. */
function idealColumns(request: Request, condition: Condition): Column[] {
  const tested = testsOf(condition).map(({ field, ignoreCase }) => ({
    field,
    ignoreCase,
    restriction: restrictionOf(condition, { field, ignoreCase }),
  }));
  request.left.work -= tested.length * (tested.length + WORK.comparison);
  const withKind = (kind: string): Column[] => tested.filter(({ restriction }) => restriction?.kind === kind);
  const sorted = sortedColumns(request.plan);
  const points = withinRangesMax([
    ...tested.filter((column) => onlyValueOf(column) !== undefined),
    ...withKind('points'),
  ]);
  // A sort needs all its fields, so a field with values gives way to them.
  if (request.cost === 'sort') return fitting(request, points, fitting(request, sorted));
  const words = [...new Set(searchesIn(condition).flatMap(({ fields }) => fields))].sort();
  const searched =
    words.length === 0 ? [] : fitting(request, [{ field: '', ignoreCase: false, words, restriction: undefined }]);
  if (searched.length > 0) return fitting(request, points, searched);
  const leading = fitting(request, points);
  // An array with an excluded element mostly has other elements too, at which an index would list its record.
  const exclusions = withKind('exclusion').filter(({ field }) =>
    request.sample.every(
      ({ record }) => canAfford(request, record, { fields: [field] }) && valuesAt(record, field).length === 1,
    ),
  );
  const ranges = [...withKind('ranges'), ...(sorted.length > 0 && tested.some(hasPoints) ? [] : exclusions)];
  const range = ranges.find((column) => canDeclare(request, distinct([...leading, column])));
  const last = range === undefined || range.field === sorted[0]?.field ? sorted : [range];
  const unfit = last.findIndex((_, at) => !canDeclare(request, distinct([...leading, ...last.slice(0, at + 1)])));
  return distinct([...leading, ...(unfit < 0 ? last : last.slice(0, unfit))]);
}

/** Returns the fields of the sort. An index can be read from its end, so the first one that varies ascends. */
function sortedColumns({ order, query }: Plan): Column[] {
  const first = order.find((column) => !hasPoints(column));
  const computed = order.findIndex(isComputed);
  return order
    .slice(0, computed < 0 ? query.sort.length : computed)
    .map((column) => ({ ...column, isDescending: !hasPoints(column) && column.isDescending !== first?.isDescending }));
}

/** Leaves out the fields whose values would give too many combinations. A source is not read in order beyond such a field. */
function withinRangesMax(points: readonly Column[]): Column[] {
  const kept: Column[] = [];
  let count = 1;
  for (const column of distinct(points)) {
    if (count * rangesOf(column).length > RANGES_MAX) continue;
    count *= rangesOf(column).length;
    kept.push(column);
  }
  return kept;
}

/** Returns those of `columns` that an index can hold together with `last`, and then `last`. */
function fitting(request: Request, columns: readonly Column[], last: readonly Column[] = []): Column[] {
  const kept: Column[] = [];
  for (const column of columns) if (canDeclare(request, distinct([...kept, column, ...last]))) kept.push(column);
  return distinct([...kept, ...last]);
}

function distinct(columns: readonly Column[]): Column[] {
  return columns.filter(({ field }, at) => columns.findIndex((other) => other.field === field) === at);
}

/** Counts the work of reading some fields of an index in a record, and reports whether the search for advice may do it. */
function canAfford(
  { left }: Request,
  record: Fields,
  { fields, words = [] }: Pick<Index, 'fields' | 'words'>,
): boolean {
  if (left.work < 0) return false;
  const work = new RecordWork(record);
  for (const field of fields) left.work -= WORK.record + work.of(field);
  for (const field of words) left.work -= WORK.record + SPLIT_FACTOR * work.of(field);
  return left.work >= 0;
}

/** Reports whether a declaration accepts an index with these columns, and the index accepts the records of the sample. */
function canDeclare(request: Request, columns: readonly Column[]): boolean {
  if (columns.length > INDEX_FIELDS_MAX || columns.some(({ field }) => namesDirection(field))) return false;
  const index = indexOver(columns, '', 0);
  if ((index.words?.length ?? 0) > INDEX_FIELDS_MAX) return false;
  return request.tried.getOrInsertComputed(JSON.stringify(index), () => acceptsSample(request, index));
}

function acceptsSample(request: Request, index: Index): boolean {
  const { layout, sample } = request;
  return sample.every((sampled) => canAfford(request, sampled.record, index) && acceptsRecord(layout, index, sampled));
}

/** @param key see `Layout.entriesOf` */
export function acceptsRecord(
  layout: Layout,
  index: Index,
  { place, record }: Sample[number],
  key?: readonly string[],
): boolean {
  try {
    layout.entriesOf(index, place, record, key);
    checkIndexPaths(layout, index, record);
    return true;
  } catch (error) {
    if (error instanceof SynodError && error.kind === 'invalid-argument') return false;
    throw error;
  }
}

/** Returns the index with these columns, and adds it to `indexes` if it is missing. Undefined stands for the key. */
function indexFor(columns: readonly Column[], { definition }: Plan, indexes: Index[]): Index | undefined {
  if (
    columns.every(
      ({ field, ignoreCase, isDescending }, at) => field === definition.key[at] && !ignoreCase && !isDescending,
    )
  )
    return undefined;
  const name = freeName(
    columns.map(({ field }) => field || 'words'),
    indexes,
  );
  const proposed = indexOver(columns, name, definition.nextId + indexes.length);
  const shapeOf = (index: Index): string =>
    JSON.stringify(asDeclared({ ...index, name: '', unique: false, stores: [] }));
  const existing = indexes.find((index) => shapeOf(index) === shapeOf(proposed));
  if (existing === undefined) indexes.push(proposed);
  return existing ?? proposed;
}

function indexOver(columns: readonly Column[], name: string, id: number): Index {
  const those = (holds: (column: Column) => unknown): string[] => columns.filter(holds).map(({ field }) => field);
  const declared = asDeclared({
    name,
    fields: those(({ words }) => words === undefined),
    unique: false,
    ignoreCase: those(({ ignoreCase }) => ignoreCase),
    descending: those(({ isDescending }) => isDescending),
    nullsHigh: those(({ nullsHigh }) => nullsHigh),
    words: columns.at(-1)?.words ?? [],
  });
  return { ...declared, id, state: 'ready' };
}

/** Returns a name that no index has, and that a program can write without quotes. */
export function freeName(fields: readonly string[], indexes: readonly Index[]): string {
  const words = fields.flatMap((field) => field.match(/[\p{L}\p{Nd}]+/gu) ?? []);
  const joined = `by${words.map((word) => word.charAt(0).toUpperCase() + word.slice(1)).join('')}`;
  // The upper case of a letter may have a combining mark.
  const stem = (joined.match(/[\p{L}\p{Nd}]/gu) ?? []).slice(0, STEM_LENGTH_MAX).join('');
  let name = stem;
  for (let number = 2; indexes.some((index) => index.name === name); number++) name = `${stem}${number}`;
  return name;
}

function passText(index: Index | undefined): string {
  return `pass { index: '${index?.name ?? 'key'}' } to find`;
}

export function declarationText(index: Index): string {
  const quoted = (field: string): string => JSON.stringify(field);
  const fields = index.fields.map((field) => {
    const order = orderIn(index, field);
    const options = order.nullsHigh ? `, { nulls: '${nullsOf(order)}' }` : '';
    return order.isDescending || order.nullsHigh
      ? `${order.isDescending ? 'desc' : 'asc'}(${quoted(field)}${options})`
      : quoted(field);
  });
  const [ignoreCase, words, stores] = [index.ignoreCase, index.words, index.stores].map((list) => list?.map(quoted));
  if (!ignoreCase && !words && !stores) return `${index.name}: [${fields.join(', ')}]`;
  const lists = Object.entries({ fields, ignoreCase, words, stores });
  return `${index.name}: { ${lists.flatMap(([option, list]) => (list?.length ? `${option}: [${list.join(', ')}]` : [])).join(', ')} }`;
}
