import type { Verdict } from '@synod/simulation';
import { endOfFailure, type CoordinationClient, type Workload, type WorkloadContext } from './workload';

/** Workload that requests timestamps from the oracle. Each timestamp must exceed all those that were returned before its request began. */
export class Timestamps implements Workload<CoordinationClient> {
  readonly name = 'timestamps';
  private readonly issued: { readonly askedAt: number; readonly answeredAt: number; readonly ts: bigint }[] = [];

  constructor(
    private readonly context: WorkloadContext,
    readonly clients = 1,
  ) {}

  async step({ timestamps }: CoordinationClient): Promise<void> {
    const askedAt = this.context.world.now;
    try {
      const ts = await timestamps.next();
      this.issued.push({ askedAt, answeredAt: this.context.world.now, ts });
      this.context.tally.acknowledged++;
    } catch (error) {
      endOfFailure(error);
      this.context.tally.failed++;
    }
  }

  check() {
    return [{ name: 'timestamps-increase', verdict: this.verdict() }];
  }

  private verdict(): Verdict {
    const byAnswer = this.issued.toSorted((a, b) => a.answeredAt - b.answeredAt);
    for (const one of this.issued) {
      // Last timestamp returned before this request. Earlier timestamps are lower, or an anomaly was already reported.
      const before = byAnswer.findLast(({ answeredAt }) => answeredAt < one.askedAt);
      if (before === undefined || before.ts < one.ts) continue;
      const detail = `${before.ts}, returned at ${before.answeredAt}, is not below ${one.ts}, requested at ${one.askedAt}`;
      return { verdict: 'illegal', anomalies: [{ name: 'timestamp-went-back', detail, operations: [] }] };
    }
    return { verdict: 'legal' };
  }
}
