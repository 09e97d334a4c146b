// The shape of a query has its fields, operators and indexes. Invariant `shapes-have-no-values`: it reaches logs and operators, so neither a
// value nor the number of values may show in it.
import type { Condition, Test } from '../conditions/condition';
import { orderText } from '../ordering';
import { hasFilter, type Plan, sortsInMemory } from './planner';
import type { Column, Source } from './source';

const PLAIN_NAME = /^[\p{L}\p{N}_.$-]+$/u;

/** Returns a text such as `find where status = ? sort at desc using byStatus`. */
export function shapeOf(verb: string, { query, sources }: Plan): string {
  const where = conditionShape(query.condition);
  const sort = query.sort.map((order) => nameText(order.field) + orderText(order)).join(', ');
  return `${verb}${where && ` where ${where}`}${sort && ` sort ${sort}`} using ${distinct(sources.map(indexText), ', ')}`;
}

/** Returns a text such as `read byStatus by status, filter total > ?; sort in memory by at, id`. */
export function planText(plan: Plan): string {
  const reads = plan.sources.map((source) => {
    const fields = fieldsText(source.columns.slice(0, source.depth));
    const whole = source.index === undefined ? 'all records' : `all of ${indexText(source)}`;
    const filter = hasFilter(source) ? `, filter ${conditionShape(source.filter)}` : '';
    const covered = source.covers === 'call' ? ', no records' : '';
    return `read ${fields === '' ? whole : `${indexText(source)} by ${fields}`}${filter}${covered}`;
  });
  const sort = sortsInMemory(plan) ? `; sort in memory by ${fieldsText(plan.order.slice(plan.presortedCount))}` : '';
  return distinct(reads, '; ') + sort;
}

export function nameText(name: string): string {
  return PLAIN_NAME.test(name) ? name : JSON.stringify(name);
}

function conditionShape(condition: Condition): string {
  if ('field' in condition)
    return `${nameText(condition.field)} ${operatorOf(condition)}${condition.ignoreCase ? ' in any case' : ''}`;
  if (condition.kind === 'words') return `${condition.fields.map(nameText).join('+')} hasWords ?`;
  if (condition.kind === 'some') return `${nameText(condition.path)} some (${conditionShape(condition.part)})`;
  if (condition.kind === 'not') return `not (${conditionShape(condition.part)})`;
  const parts = condition.parts.map((part) => ('parts' in part ? `(${conditionShape(part)})` : conditionShape(part)));
  return condition.kind === 'all' ? distinct(parts, ' and ') : distinct(parts, ' or ') || 'false';
}

function operatorOf(test: Test): string {
  switch (test.kind) {
    case 'values':
      return test.ranges.length === 1 ? '= ?' : 'in ?';
    case 'bounds':
      if (test.upper.json === undefined) return test.lower.json?.startsWith('"$gte"') === true ? '>= ?' : '> ?';
      if (test.lower.json === undefined) return test.upper.json.startsWith('"$lte"') ? '<= ?' : '< ?';
      return 'between ?';
    case 'prefix':
      return 'startsWith ?';
    case 'contains':
    case 'endsWith':
      return `${test.kind} ?`;
  }
}

function indexText({ index }: Source): string {
  return index === undefined ? 'key' : nameText(index.name);
}

function fieldsText(columns: readonly Column[]): string {
  return columns.map(({ field, words }) => (words ? 'words' : nameText(field))).join(', ');
}

function distinct(texts: readonly string[], separator: string): string {
  return texts.length === 1 ? (texts[0] as string) : [...new Set(texts)].sort().join(separator);
}
