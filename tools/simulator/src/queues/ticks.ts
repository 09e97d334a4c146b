import { type Message, timeOf } from '@synod/sdk';
import { type Anomaly, verdictOf } from '@synod/simulation';
import type { Application } from '../sdk/application';
import type { Workload } from '../workload/workload';

export const TICKS = 'ticks';
const PERIOD_MS = 1_000;
/** Delay after which a schedule may drop a due time. Only a jump of the oracle's clock is that long. */
const MISSED_MS = 60_000;
const SCHEDULE = { cron: '* * * * * *', queue: TICKS };
const SEEN = 'ticks/';

/** Workload in which processes keep declaring one schedule. Invariant `one-message-per-due-time`. */
export class Ticks implements Workload<Application> {
  readonly name = 'ticks';
  readonly clients = 2;
  private firstMs = 0;
  /** First due time that need not have a message. */
  private endMs = 0;
  /** Times at which the handlers committed, by due time. */
  private seen = new Map<number, number[]>();

  async prepare({ synod }: Application): Promise<void> {
    this.firstMs = (await synod.queues.schedule(TICKS, SCHEDULE)).nextAtMs ?? 0;
  }

  async step(app: Application): Promise<void> {
    await app.call((options) => app.synod.queues.schedule(TICKS, { ...SCHEDULE, ...options }));
    await app.sleep(2_000_000);
  }

  handle({ enqueuedAtMs, transaction }: Message): Promise<void> {
    const key = SEEN + enqueuedAtMs;
    return transaction(async (tx) => tx.put(key, `${(await tx.get(key)) ?? ''} ${timeOf(tx.timestamp)}`));
  }

  /** Waits until the schedule has passed the present, and removes it. */
  async stop(app: Application): Promise<void> {
    const { queues } = app.synod;
    this.endMs = await app.synod.snapshot((now) => Promise.resolve(timeOf(now.timestamp)));
    while (((await queues.schedules())[0]?.nextAtMs ?? 0) < this.endMs) await app.sleep(200_000);
    await queues.unschedule(TICKS);
  }

  async finish({ synod }: Application): Promise<void> {
    const rows = await synod.kv.entries(SEEN).toArray();
    this.seen = new Map(
      rows.map(({ key, value }) => [Number(key.slice(SEEN.length)), value.trim().split(' ').map(Number)]),
    );
  }

  check() {
    const anomalies: Anomaly[] = [];
    const note = (name: string, dueMs: number): void =>
      void anomalies.push({ name, detail: `${dueMs}`, operations: [] });
    let expectedMs = this.firstMs;
    for (const [dueMs, [ranMs = 0, ...again]] of [...this.seen].sort(([a], [b]) => a - b)) {
      if (again.length > 0) note('repeated', dueMs);
      if (ranMs < dueMs) note('early', dueMs);
      if (dueMs > expectedMs && ranMs - (dueMs - PERIOD_MS) <= MISSED_MS) note('skipped', dueMs - PERIOD_MS);
      expectedMs = dueMs + PERIOD_MS;
    }
    if (this.seen.size > 0 && expectedMs < this.endMs) note('skipped', expectedMs);
    if (this.seen.size === 0 && this.endMs > 0) note('skipped', this.firstMs);
    return [{ name: 'one-message-per-due-time', verdict: verdictOf(anomalies) }];
  }
}
