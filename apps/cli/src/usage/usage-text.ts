import type { UsageRow } from '@synod/accounts';
import type { Quota } from '@synod/metadata';
import { table } from '../format';
import { dataText, labelText, numberText } from '../top/cells';
import { countText, durationText, sizeText } from '../units';
import type { UsageView } from './usage-view';

type Column = readonly [heading: string, cell: (row: UsageRow) => string];

/** Number of quotas, and of unused indexes, that the text lists. */
const LISTED_MAX = 20;

export function usageText(view: UsageView): string {
  const whose = view.ownOnly ? ' Only the data that you may read is shown; all needs the right --operate.' : '';
  const heading = `About ${sizeText(view.bytes)} of keys and values, for one copy and before compression.${whose}\n`;
  const quotas = view.quotas.length === 0 ? '' : quotasText(view.quotas.slice(0, LISTED_MAX)) + moreText(view.quotas);
  return [heading + missingText(view), rowsText(view), quotas, unusedText(view)].filter(Boolean).join('\n');
}

export function quotasText(quotas: readonly Quota[]): string {
  return table([
    ['NAMESPACE', 'QUOTA', 'USED', ''],
    ...quotas.map(({ namespace, limitBytes, usedBytes }) => [
      labelText(namespace),
      sizeText(limitBytes),
      `${Math.floor((100 * usedBytes) / limitBytes)} %`,
      usedBytes >= limitBytes ? 'full: writes that add data fail' : '',
    ]),
  ]);
}

function missingText({ missing }: UsageView): string {
  const reasons = [...new Set(missing.map(({ reason }) => reason))];
  return reasons
    .map((reason) => {
      const count = missing.filter((each) => each.reason === reason).length;
      return `The data of ${countText(count, 'shard')} is missing: ${reason}\n`;
    })
    .join('');
}

function rowsText({ rows, by }: UsageView): string {
  if (rows.length === 0) return 'No data.\n';
  const columns: (Column | false)[] = [
    ['SIZE', (row) => sizeText(row.bytes)],
    ['SHARE', (row) => `${Math.round(100 * row.share)} %`],
    [by === 'index' ? 'ENTRIES' : 'ROWS', (row) => numberText(row.rows)],
    by !== 'index' &&
      rows.some((row) => row.indexBytes > 0) && [
        'IN INDEXES',
        (row) => (row.indexBytes ? sizeText(row.indexBytes) : '-'),
      ],
    (by === 'namespace' || rows.some((row) => row.namespace)) && ['NAMESPACE', (row) => labelText(row.namespace)],
    by !== 'namespace' && ['DATA', dataText],
    by === 'index' && ['INDEX', (row) => labelText(row.index)],
  ];
  const shown = columns.filter((column) => column !== false);
  return table([shown.map(([heading]) => heading), ...rows.map((row) => shown.map(([, cell]) => cell(row)))]);
}

function unusedText({ unusedIndexes, observedMs }: UsageView): string {
  if (unusedIndexes === null)
    return 'Unused indexes are not known, because a storage node has not told all that it uses.\n';
  if (unusedIndexes.length === 0) return '';
  const lines = unusedIndexes
    .slice(0, LISTED_MAX)
    .map(({ namespace, collection, index, bytes }) => [
      '',
      labelText(index),
      `of ${labelText(collection)}${namespace && ` in ${labelText(namespace)}`}`,
      sizeText(bytes),
    ]);
  const observed = durationText(1_000 * Math.floor(observedMs / 1_000));
  return `No query has used these indexes since the latest start of a storage node, ${observed} ago:\n${table(lines)}${moreText(unusedIndexes)}`;
}

function moreText({ length }: readonly unknown[]): string {
  return length > LISTED_MAX ? `${length - LISTED_MAX} more are in --json.\n` : '';
}
