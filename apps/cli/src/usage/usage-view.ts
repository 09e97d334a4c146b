import { type UsageGrouping, type UsageReport, type UsageRow, usageRows } from '@synod/accounts';

export interface UsageChoice {
  readonly by: UsageGrouping;
  readonly limit: number;
  readonly namespace?: string | undefined;
}

/** Output of `synod usage --json`. */
export interface UsageView extends Omit<UsageReport, 'lines'> {
  /** Size of all data that the caller has chosen and may see, whatever `by` leaves out. */
  readonly bytes: number;
  readonly by: UsageGrouping;
  readonly rows: readonly UsageRow[];
}

export function usageView(report: UsageReport, { by, limit, namespace }: UsageChoice): UsageView {
  const chosen = <Item extends { readonly namespace: string | null }>(items: readonly Item[]): Item[] =>
    items.filter((item) => namespace === undefined || item.namespace === namespace);
  const lines = chosen(report.lines);
  return {
    bytes: Math.round(lines.reduce((sum, { bytes }) => sum + bytes, 0)),
    by,
    rows: usageRows(lines, by, limit),
    quotas: chosen(report.quotas),
    unusedIndexes: report.unusedIndexes && chosen(report.unusedIndexes),
    observedMs: report.observedMs,
    ownOnly: report.ownOnly,
    missing: report.missing,
  };
}
