// After a split, an index and its records lie on different nodes. The walk then sends the places of a batch to the nodes that hold the
// records. Each *holder* filters, selects and adds up its own, and reports one finding for each record.
//
// Invariant `findings-follow-the-entries`: the walk takes the findings in the order of its entries, as it would take the records. So pages,
// marks and limits are those of a collection that has not split. A holder may decline, and the walk then reads the records itself.
import type { Layout } from '../../layout';
import type { Plan } from '../../plans/planner';
import type { Collector } from '../collector';
import type { Goal } from '../step';
import { encodeStep } from '../step-text';
import type { Holders, StepView } from '../../step-view';
import { type Batch, decodeReport, encodeBatch, type Finding, type Item, type Report } from './batch';
import { Holder } from './holder';

/** Items of a batch that one node holds. */
interface Share {
  readonly node: string | undefined;
  readonly items: Item[];
  /** Number of findings that were taken from the report. */
  taken: number;
  report?: Report;
}

/** Has the batches of one walk examined by their holders. */
export class Pushdown {
  private stepText: string | undefined;
  /** Size of a batch whose subtotals are expected to fit. The holders examine a larger one in vain. */
  private itemsMax = Infinity;

  constructor(
    private readonly view: StepView,
    private readonly holders: Holders,
    private readonly layout: Layout,
    private readonly plan: Plan,
    private readonly goal: Goal,
  ) {}

  /**
   * Returns the findings for the first items, and adds their subtotals to `collector`. Returns none if the walk should read the records
   * itself: because its own node holds them all, or because a holder has declined.
   */
  async examine(whole: Batch, collector: Collector): Promise<Finding[]> {
    const batch = whole.items.length > this.itemsMax ? { ...whole, items: whole.items.slice(0, this.itemsMax) } : whole;
    const shares = this.sharesOf(batch.items);
    const distinct = [...new Set(shares)];
    if (distinct.every(({ node }) => node === undefined)) return [];
    // The other nodes work while this one examines its own share.
    distinct.sort((a, b) => Number(a.node === undefined) - Number(b.node === undefined));
    const reports = await Promise.all(distinct.map(async (share) => (share.report = await this.ask(share, batch))));
    const findings: Finding[] = [];
    for (const share of shares) {
      const finding = share.report?.findings[share.taken++];
      if (finding === undefined) break;
      findings.push(finding);
    }
    if (collector.totals === undefined) return findings;
    // Invariant `subtotals-cover-their-findings`: subtotals cannot be divided, so they count only if the walk takes all their records.
    if (findings.length === shares.length && collector.hasRoomFor(reports))
      return collector.addSubtotals(reports) ? findings : [];
    const count = findings.length < shares.length ? findings.length : shares.length >> 1;
    // A holder that has declined says nothing about the size.
    if (count > 0 && reports.every((report) => report.findings.length > 0)) this.itemsMax = count;
    return this.examine({ ...batch, items: batch.items.slice(0, count) }, collector);
  }

  /** Returns the share of each item. */
  private sharesOf(items: readonly Item[]): Share[] {
    const byNode = new Map<string | undefined, Share>();
    const byShard = new Map<number, Share>();
    const shareOf = (shard: number): Share =>
      byNode.getOrInsertComputed(this.holders.nodeOf(shard), (node) => ({ node, items: [], taken: 0 }));
    return items.map((item) => {
      const share = byShard.get(item.shard) ?? byShard.getOrInsertComputed(item.shard, shareOf);
      share.items.push(item);
      return share;
    });
  }

  private async ask({ node, items }: Share, whole: Batch): Promise<Report> {
    const { view, layout, plan, goal } = this;
    const batch = { ...whole, items };
    if (node === undefined) return new Holder(view, layout, plan, goal, batch).report();
    this.stepText ??= encodeStep(plan, undefined, { goal, limits: { wanted: 0, rejectedMax: 0 }, mark: undefined });
    const shards = new Set<number>();
    for (const { shard } of items) shards.add(shard);
    const answer = await this.holders.ask([...shards], this.stepText, encodeBatch(batch));
    return decodeReport(layout, items, answer);
  }
}
