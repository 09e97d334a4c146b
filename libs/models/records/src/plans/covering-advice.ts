// A query that uses a few fields of large records gains from an index that carries these fields. As all advice, the proposal is tried on
// the planner and on some records (invariant `advice-helps`).
import { type Condition, testsOf } from '../conditions/condition';
import { asDeclared, type Index, INDEX_FIELDS_MAX, INDEXES_MAX } from '../definition';
import type { Layout } from '../layout';
import { sortedPathsOf } from '../ordering';
import { stringifyRecord } from '../record-json';
import { copiesHave, copyText } from '../stored-fields';
import { acceptsRecord, declarationText, freeName, type Sample } from './advice';
import { hasFilter, type Plan, planOf } from './planner';
import type { Source } from './source';

/** Size from which a record counts as large. */
export const LARGE_RECORD_BYTES = 1 << 10;
/** Factor by which the records must exceed their copies. */
const SAVING_MIN = 4;

/** Reports whether a plan reads records of which its call uses only some fields. Only a sample can tell whether that matters. */
export function readsUnusedFields({ query: { uses, index }, sources: [source, other] }: Plan): boolean {
  if (uses === undefined || index !== undefined || source === undefined || other !== undefined) return false;
  if (source.covers === 'call' || source.isUnique || source.search !== undefined) return false;
  return uses.length > 0 || hasFilter(source);
}

/** Names an index with which a query would read no record; undefined if there is none, or if the records are small. */
export function coveringAdvice(layout: Layout, plan: Plan, sample: Sample): string | undefined {
  const { definition, query } = plan;
  if (!readsUnusedFields(plan)) return undefined;
  const source = plan.sources[0] as Source;
  for (const tested of [source.filter, query.condition]) {
    const proposed = coveringIndex(plan, source, tested);
    const shapeOf = (index: Index): string => JSON.stringify(asDeclared({ ...index, name: '' }));
    const building = definition.indexes.find((index) => shapeOf(index) === shapeOf(proposed));
    const [read] = planOf(layout, { ...definition, indexes: [...definition.indexes, proposed] }, query).sources;
    if (read?.index !== proposed || read.covers !== 'call') continue;
    if (building !== undefined) return `await ready() for the index ${building.name}`;
    if (definition.indexes.length >= INDEXES_MAX || !pays(layout, plan, proposed, sample)) return undefined;
    const where = proposed.where === undefined ? '' : ` with the where of ${source.index?.name}`;
    return `declare the index ${declarationText(proposed)}${where}`;
  }
  return undefined;
}

/** Returns the index of a source, with all further fields that the query uses. */
function coveringIndex({ definition, query, order }: Plan, { index }: Source, tested: Condition): Index {
  const { key, indexes, nextId } = definition;
  const base = { ...asDeclared(index ?? { name: '', fields: key, unique: false }), unique: false, stores: [] };
  const used = [...(query.uses ?? []), ...testsOf(tested).map(({ field }) => field), ...sortedPathsOf(order)];
  const further = [...(index?.stores ?? []), ...used].filter((path) => !copiesHave(base, key, [path]));
  const outermost = [...new Set(further)].filter((path) => !further.some((other) => path.startsWith(`${other}.`)));
  // A list cannot be empty, although the key and the indexed fields may be all that the query uses.
  const stores = outermost.length === 0 ? base.fields.slice(0, 1) : outermost.sort();
  const name = freeName([...base.fields, 'with', ...stores], indexes);
  return { ...base, name, stores, id: nextId, state: 'ready' };
}

function pays(layout: Layout, { definition: { key } }: Plan, index: Index, sample: Sample): boolean {
  if ((index.stores?.length ?? 0) > INDEX_FIELDS_MAX) return false;
  const sizes = sample.map(({ record }) => stringifyRecord(record).length);
  if (!sizes.some((size) => size >= LARGE_RECORD_BYTES)) return false;
  if (!sample.every((sampled) => acceptsRecord(layout, index, sampled, key))) return false;
  const copied = sample.reduce((sum, { record }) => sum + copyText(index, key, record).length, 0);
  return SAVING_MIN * copied <= sizes.reduce((sum, size) => sum + size);
}
