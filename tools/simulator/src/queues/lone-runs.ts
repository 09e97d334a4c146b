import { type Anomaly, verdictOf } from '@synod/simulation';
import type { Application } from '../sdk/application';
import type { Workload } from '../workload/workload';

export const LONE = 'lone';
const SCHEDULE = { cron: '* * * * * *', queue: LONE, overlap: 'skip' } as const;

/** Workload with a schedule that skips runs, and whose handler outlasts its period. Invariant `skipping-schedule-has-one-run`. */
export class LoneRuns implements Workload<Application> {
  readonly name = 'lone-runs';
  readonly clients = 1;
  private readonly anomalies: Anomaly[] = [];

  async prepare({ synod }: Application): Promise<void> {
    await synod.queues.schedule(LONE, SCHEDULE);
  }

  async step(app: Application): Promise<void> {
    const runs = await app.call((options) => app.synod.queues.peek(LONE, options));
    const ids = runs.kind === 'yes' ? runs.value.map(({ id }) => id) : [];
    if (ids.length > 1) this.anomalies.push({ name: 'overlap', detail: ids.join(), operations: [] });
    await app.sleep(1_000_000);
  }

  handle(app: Application): Promise<void> {
    return app.sleep(1_500_000);
  }

  async stop({ synod }: Application): Promise<void> {
    await synod.queues.unschedule(LONE);
  }

  check() {
    return [{ name: 'skipping-schedule-has-one-run', verdict: verdictOf(this.anomalies) }];
  }
}
