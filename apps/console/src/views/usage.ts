import * as accounts from '@synod/accounts';
import { type Quota, QUOTA_WARNING_SHARE } from '@synod/metadata';
import { type QuotaView, type ResultOf, type Usage, USAGE_ROWS_MAX, type UsageGrouping, type UsageRow } from '../api';
import { shownName } from '../byte-text';
import type { Measurement } from '../cluster/usage-meter';
import { groupsOf } from './groups';
import { shownLabels } from './top';

/** Returns a measurement in every grouping, so that the page changes the grouping without a call. */
export function shownUsage({ report, atMs }: Measurement): Usage {
  const { lines, unusedIndexes, observedMs, ownOnly, missing } = report;
  const rowsBy = (by: UsageGrouping): UsageRow[] => accounts.usageRows(lines, by, USAGE_ROWS_MAX).map(shownRow);
  return {
    ...{ atMs, observedMs, ownOnly },
    bytes: Math.round(lines.reduce((sum, { bytes }) => sum + bytes, 0)),
    rows: Object.fromEntries(accounts.USAGE_GROUPINGS.map((by) => [by, rowsBy(by)])) as Usage['rows'],
    unused: unusedIndexes && {
      count: unusedIndexes.length,
      indexes: unusedIndexes.slice(0, USAGE_ROWS_MAX).map(({ namespace, collection, index, bytes }) => ({
        labels: shownLabels({ namespace, kind: 'collection', name: collection, index }),
        bytes,
      })),
    },
    missing: groupsOf(missing, ({ reason }) => reason, 1).map(({ name, count }) => ({ reason: name, count })),
  };
}

/** @param quotas fullest first */
export function shownQuotas(quotas: readonly Quota[]): ResultOf<'quotas'> {
  return {
    count: quotas.length,
    quotas: quotas
      .slice(0, USAGE_ROWS_MAX)
      .map((quota) => ({ ...quota, namespace: shownName(quota.namespace), state: stateOf(quota) })),
  };
}

function stateOf({ usedBytes, limitBytes }: Quota): QuotaView['state'] {
  if (usedBytes >= limitBytes) return 'full';
  return usedBytes >= QUOTA_WARNING_SHARE * limitBytes ? 'nearly-full' : 'roomy';
}

function shownRow({ rows, bytes, indexBytes, share, ...labels }: accounts.UsageRow): UsageRow {
  return { labels: shownLabels(labels), rows, bytes, indexBytes, share };
}
