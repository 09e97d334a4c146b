import { rewordAdvice } from '@synod/records';
import type { QueryPlan } from '@synod/sdk';
import { table } from '../format';
import { FLAGS } from './written-query';

/** Returns the output of `find --explain`. */
export function planText(plan: QueryPlan, form: 'json' | 'table'): string {
  if (form === 'table') return table(rowsOf(plan));
  const reworded = (name: string, value: unknown): unknown =>
    name === 'advice' && typeof value === 'string' ? rewordAdvice(value, FLAGS) : value;
  return `${JSON.stringify(plan, reworded)}\n`;
}

function rowsOf({ reads, sortedInMemory, advice, has = [], include = {} }: QueryPlan): string[][] {
  const rows = reads.flatMap(({ index, ranges, filter, covers }) => [
    ['index', index],
    ...(ranges.length === 0 ? ['the whole index'] : ranges).map((range) => ['  range', range]),
    ...(filter === undefined ? [] : [['  filter', filter]]),
    ...(covers === undefined ? [] : [['  covers', `the ${covers}`]]),
  ]);
  if (sortedInMemory.length > 0) rows.push(['sort', `in memory, by ${sortedInMemory.join(', ')}`]);
  if (advice !== undefined) rows.push(['advice', rewordAdvice(advice, FLAGS)]);
  for (const plan of has) {
    const lead = plan.lead === 'related' ? 'the related records lead' : 'the parent leads';
    rows.push(['has', `${plan.collection}; ${lead}`], ...indentedRowsOf(plan));
  }
  for (const [name, plan] of Object.entries(include))
    rows.push(['include', `${name}: $${plan.kind} ${plan.collection}`], ...indentedRowsOf(plan));
  return rows;
}

function indentedRowsOf(plan: QueryPlan): string[][] {
  return rowsOf(plan).map(([label, ...cells]) => [`  ${label}`, ...cells]);
}
