import { type Account, type Labels, type TopRow, topRows } from '@synod/accounts';
import type { CallerFacts } from './facts';

/** Number of rows of each kind that the rules get. */
const ROWS_MAX = 10;

/** Picks the callers that stand out from the accounts of all nodes. */
export function callerFactsOf(accounts: readonly Account[]): CallerFacts {
  const first = (rows: readonly TopRow[]): TopRow[] => rows.filter(({ name }) => name !== null).slice(0, ROWS_MAX);
  const losers = topRows(accounts, { by: ['user', 'application', 'data'], sort: 'conflicts' });
  return {
    busiest: topRows(accounts, { by: ['user', 'application'] }).find(({ user }) => user !== null),
    shapes: first(topRows(accounts, { by: ['user', 'application', 'shape'] })).map(withoutKeys),
    conflicts: first(topRows(accounts, { by: ['data'], sort: 'conflicts' })).map((data) => ({
      data: withoutKeys(data),
      caller: withoutKeys(losers.find((row) => isSameData(row, data)) ?? data),
    })),
  };
}

function isSameData(a: TopRow, b: TopRow): boolean {
  return a.namespace === b.namespace && a.kind === b.kind && a.name === b.name;
}

export function withoutKeys<Row extends Partial<Labels>>(row: Row): Row {
  return row.kind === 'keys' ? { ...row, name: '' } : row;
}
