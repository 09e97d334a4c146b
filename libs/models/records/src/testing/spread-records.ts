import { type ByteRange, type Layout, RECORDS } from '../layout';
import { runBatch } from '../queries/remote-step';
import { decodeStep } from '../queries/step-text';
import type { Holders, StepView } from '../step-view';

const SHARDS = 5;
const NODES = 3;

/** Scatters the records of a view over five shards on three nodes. The walk runs at the first node, which has all other rows. */
export class SpreadRecords implements Holders {
  /** Traffic between the nodes: batches, the size of their reports, and the records that the walk has fetched whole. */
  readonly work = { batches: 0, reportBytes: 0, fetched: 0 };
  /** Reports whether a holder declines its batch, as after a split or a change of leader. */
  declines = (): boolean => false;
  /** Changes each step, as a different node would read it. */
  misread = (step: string): string => step;
  readonly view: StepView;

  constructor(
    private readonly whole: StepView,
    private readonly layout: Layout,
  ) {
    const locate: StepView['locate'] = (places) => {
      this.work.fetched += places.filter((place) => this.nodeOf(this.shardOf(place)) !== undefined).length;
      return whole.locate(places);
    };
    this.view = { ...whole, locate, holders: this };
  }

  shardOf({ bytes, start, end }: ByteRange): number {
    if (bytes[start] !== RECORDS.charCodeAt(0)) return 0;
    return bytes.subarray(start, end).reduce((sum, byte) => sum + byte) % SHARDS;
  }

  nodeOf(shard: number): string | undefined {
    return shard % NODES === 0 ? undefined : `node ${shard % NODES}`;
  }

  async locateHere(rows: readonly { readonly place: ByteRange }[]): ReturnType<Holders['locateHere']> {
    return this.declines() ? undefined : this.whole.locate(rows.map(({ place }) => place));
  }

  async ask(_shards: readonly number[], step: string, batch: Buffer): Promise<Buffer> {
    const report = await runBatch(this.view, this.layout, decodeStep(this.layout, this.misread(step)), batch);
    this.work.batches++;
    this.work.reportBytes += report.length;
    return report;
  }
}
