import type { UsageReport } from '@synod/accounts';
import { usageText } from './usage-text';
import { type UsageChoice, usageView } from './usage-view';

const ORDERS = { namespace: 'shop', kind: 'collection', name: 'orders', rows: 30 } as const;
const REPORT: UsageReport = {
  lines: [
    { ...ORDERS, index: '', bytes: 2_048 },
    { ...ORDERS, index: 'byDay', bytes: 1_024 },
    { namespace: 'photos', kind: 'keys', name: '\u001b[2J\n/', index: '', rows: 8, bytes: 9_216 },
  ],
  quotas: [{ namespace: 'photos', limitBytes: 8_192, usedBytes: 9_216 }],
  unusedIndexes: [{ namespace: 'shop', collection: 'orders', index: 'byDay', bytes: 1_024 }],
  observedMs: 61_500,
  ownOnly: false,
  missing: [],
};

const textOf = (choice: Partial<UsageChoice> = {}, report: Partial<UsageReport> = {}) =>
  usageText(usageView({ ...REPORT, ...report }, { by: 'data', limit: 20, ...choice }));

it('the largest data comes first, and its name stays text', () => {
  expect(textOf()).toBe(String.raw`About 12 KiB of keys and values, for one copy and before compression.

SIZE   SHARE  ROWS  IN INDEXES  NAMESPACE  DATA
9 KiB  75 %   8     -           photos     keys \x1b[2J\x0a/
3 KiB  25 %   30    1 KiB       shop       collection orders

NAMESPACE  QUOTA  USED
photos     8 KiB  112 %  full: writes that add data fail

No query has used these indexes since the latest start of a storage node, 1m1s ago:
  byDay  of orders in shop  1 KiB
`);
});

it('a chosen namespace hides the data and the quotas of the others', () => {
  expect(textOf({ namespace: 'shop', by: 'index' })).toMatch(/^About 3 KiB(?!.*photos).*orders +byDay/s);
});

it('the text says what is not known', () => {
  const text = textOf({}, { missing: [1, 2].map((shard) => ({ shard, reason: 'silent' })), unusedIndexes: null });
  expect(text).toContain('The data of 2 shards is missing: silent');
  expect(text).toContain('Unused indexes are not known');
});
