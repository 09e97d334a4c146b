import type { UsageLine, UsageReport } from '@synod/accounts';
import { type Usage, USAGE_GROUPINGS, USAGE_ROWS_MAX } from '../api';
import { shownQuotas, shownUsage } from './usage';

const ORDERS: UsageLine = { namespace: 'shop', kind: 'collection', name: 'orders', index: '', rows: 10, bytes: 600 };

function usageOf(report: Partial<UsageReport>): Usage {
  const empty = { lines: [], quotas: [], unusedIndexes: [], observedMs: 0, ownOnly: false, missing: [] };
  return shownUsage({ report: { ...empty, ...report }, atMs: 0 });
}

it('one measurement has every grouping, and invisible characters of names are escaped', () => {
  const { bytes, rows } = usageOf({
    lines: [
      ORDERS,
      { ...ORDERS, index: 'by\nday', bytes: 300 },
      { ...ORDERS, kind: 'keys', name: '<b>\0/', bytes: 100 },
    ],
  });
  expect(Object.keys(rows).sort()).toEqual([...USAGE_GROUPINGS].sort());
  expect(bytes).toBe(1_000);
  expect(rows.collection).toMatchObject([{ rows: 10, bytes: 900, indexBytes: 300, share: 0.9 }]);
  expect(rows.index).toMatchObject([{ labels: { name: 'orders', index: 'by\\x0aday' }, bytes: 300 }]);
  expect(rows.prefix).toMatchObject([{ labels: { name: '<b>\\x00/' } }]);
});

it('one last row holds the data that does not fit the table', () => {
  const lines = Array.from({ length: USAGE_ROWS_MAX + 3 }, (_, at) => ({ ...ORDERS, name: `c${at}` }));
  expect(usageOf({ lines }).rows.data.slice(USAGE_ROWS_MAX)).toMatchObject([{ labels: { name: null }, bytes: 1_800 }]);
});

it('unused indexes that are not known differ from none', () => {
  expect(usageOf({ unusedIndexes: null }).unused).toBeNull();
  expect(usageOf({ unusedIndexes: [] }).unused).toEqual({ count: 0, indexes: [] });
});

it('missing shards are counted by their reason', () => {
  const missing = ['down', 'slow', 'slow'].map((reason, shard) => ({ shard, reason }));
  expect(usageOf({ missing }).missing).toEqual([
    { reason: 'slow', count: 2 },
    { reason: 'down', count: 1 },
  ]);
});

it('a quota is nearly full from 80 %, and full from 100 %', () => {
  const { quotas } = shownQuotas(
    [100, 99, 80, 79].map((usedBytes) => ({ namespace: 'a', limitBytes: 100, usedBytes })),
  );
  expect(quotas.map(({ state }) => state)).toEqual(['full', 'nearly-full', 'nearly-full', 'roomy']);
});
