import {
  type ClusterReport,
  type Highest,
  highestOf,
  type Labels,
  type SlowQuery,
  type TopOptions,
  type TopRow,
  topRows,
  type Window,
} from '@synod/accounts';

export interface Choice extends Required<TopOptions> {
  readonly last: Window;
}

/** Output of `synod top --json`. */
export interface TopView extends Pick<ClusterReport, 'coveredMs' | 'ownOnly' | 'missing'> {
  readonly highest: Highest;
  readonly rows: readonly TopRow[];
  readonly slowQueries: readonly (Labels & Omit<SlowQuery, 'labels'> & { readonly node: string })[];
}

export function topView(
  { accounts, slowQueries, coveredMs, ownOnly, missing }: ClusterReport,
  choice: TopOptions,
): TopView {
  return {
    coveredMs,
    ownOnly,
    missing,
    highest: highestOf(accounts),
    rows: topRows(accounts, choice),
    slowQueries: slowQueries.slice(0, choice.limit).map(({ labels, ...facts }) => ({ ...labels, ...facts })),
  };
}
