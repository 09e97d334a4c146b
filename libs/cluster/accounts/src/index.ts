export { Account, clipped, type Labels, merged } from './account';
export { Ledger, type Window } from './ledger';
export { REPEATED_CONFLICTS, SLOW_QUERY, SlowLog, type SlowQuery } from './slow-log';
export { ACCOUNTS_SERVICE, type ClusterReport, type NodeReport, readAccounts, reportToWire } from './report';
export {
  type Grouping,
  GROUPINGS,
  type Highest,
  highestOf,
  type Sort,
  SORTS,
  type TopOptions,
  type TopRow,
  topRows,
} from './top';
export {
  foldedLines,
  USAGE_GROUPINGS,
  type UsageGrouping,
  type UsageLabels,
  type UsageLine,
  type UsageRow,
  usageRows,
} from './usage';
export {
  fullestFirst,
  lineToWire,
  readQuotas,
  readUsage,
  type UnusedIndex,
  USAGE_DEADLINE_MS,
  USAGE_SHARDS_MAX,
  type UsageReport,
} from './usage-report';
