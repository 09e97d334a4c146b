import type { Message, MessageOptions, QueueCounts } from '@synod/sdk';
import { type Anomaly, verdictOf, type World } from '@synod/simulation';
import type { Application } from '../sdk/application';
import type { Workload } from '../workload/workload';
import { Audit, AUDITED, KEYS, LIMITS } from './audit';

export const LIMITED = KEYS.queue;
const CHECKS = [...AUDITED, 'counts-are-exact', 'result-commits-with-acknowledgement'] as const;
/** Number of messages after which the workload only pauses and counts. The limits let few run in a second. */
const MESSAGES_MAX = 45;
const DONE = 'done/';

/** Workload on a queue with limits, priorities and results, which is paused again and again. */
export class Limits implements Workload<Application> {
  readonly name = 'limits';
  readonly clients = 2;
  private readonly anomalies: Anomaly[] = [];
  private readonly counts: { readonly fromTs: bigint; readonly toTs: bigint; readonly counts: QueueCounts }[] = [];
  private readonly results: (readonly [id: string, result: unknown])[] = [];
  private readonly enqueued: string[] = [];
  private sent = 0;
  private startTs = 0n;

  /** @param memory `scarce` if a dispatcher holds only the first few messages, and so cannot know all priorities */
  constructor(
    private readonly world: World,
    private readonly memory: 'ample' | 'scarce',
  ) {}

  async prepare({ synod }: Application): Promise<void> {
    await synod.queues.configure(LIMITED, LIMITS);
    this.startTs = await synod.snapshot(timestampOf);
  }

  async step(app: Application, client: number): Promise<void> {
    const { queues } = app.synod;
    if (client === 0) {
      if (this.sent < MESSAGES_MAX) await this.enqueue(app);
      return this.count(app);
    }
    // A resume leads to offers, so a pause right after it races their leases.
    for (let round = 0; round < 3; round++) {
      await app.call((options) => queues.pause(LIMITED, options));
      await app.sleep(1 + app.random.below(300_000));
      await app.call((options) => queues.resume(LIMITED, options));
    }
    const id = this.enqueued[app.random.below(this.enqueued.length + 1)];
    if (id === undefined) return;
    const result = await app.call((options) =>
      queues.result(LIMITED, id, { ...options, timeoutMs: Math.min(500, options.timeoutMs ?? 500) }),
    );
    if (result.kind === 'yes') this.results.push([id, result.value]);
    else if (result.error.kind === 'not-found') this.results.push([id, undefined]);
  }

  async handle(app: Application, { id, attempt, transaction }: Message): Promise<void> {
    await app.sleep(1 + app.random.below(200_000));
    const result = `${app.name} in attempt ${attempt}`;
    await transaction((tx) => {
      tx.put(DONE + id, result);
      return result;
    });
  }

  async finish({ synod }: Application): Promise<void> {
    const audit = new Audit((name, detail) => this.note(name, detail));
    const endTs = await synod.snapshot(timestampOf);
    for await (const { changes, timestamp } of synod.stored.kv.watch(KEYS.prefix, {
      after: this.startTs,
      progress: true,
    })) {
      audit.replay(changes);
      if (timestamp >= endTs) break;
    }
    for (const { fromTs, toTs, counts } of this.counts) {
      if (counts.capped) this.world.probes.sometimes('queue-beyond-memory');
      else if (!audit.lengthsBetween(fromTs, toTs).includes(counts.waiting + counts.delayed + counts.running))
        this.note('counts-are-exact', `${JSON.stringify(counts)} after ${fromTs}`);
    }
    const last = await Promise.all(
      this.enqueued.map(async (id) => [id, await synod.stored.kv.getJson(KEYS.result(id))] as const),
    );
    const done = new Map((await synod.kv.entries(DONE).toArray()).map(({ key, value }) => [key, value]));
    for (const [id, result] of [...this.results, ...last])
      if (result === undefined || result !== done.get(DONE + id))
        this.note('result-commits-with-acknowledgement', `${id} has the result ${JSON.stringify(result)}`);
  }

  check() {
    const names = CHECKS.filter((name) => this.memory === 'ample' || name !== 'starts-by-priority');
    return names.map((name) => ({ name, verdict: verdictOf(this.anomalies.filter((each) => each.name === name)) }));
  }

  private async enqueue(app: Application): Promise<void> {
    const { synod, random } = app;
    const limitKey = `tenant-${random.below(3)}`;
    const ids = Array.from({ length: 3 }, () => `l${this.sent++}`);
    const all = ids.map((id): MessageOptions => ({ id, limitKey, priority: random.below(3) - 1, resultTtlMs: 1e10 }));
    const { kind } = await app.call((options) =>
      synod.transaction((tx) => Promise.resolve(all.forEach((each) => tx.enqueue(LIMITED, ids[0], each))), options),
    );
    if (kind === 'yes') this.enqueued.push(...ids);
  }

  private async count(app: Application): Promise<void> {
    const { synod } = app;
    const from = await app.call((options) => synod.snapshot(timestampOf, options));
    const counts = await app.call((options) => synod.queues.counts(LIMITED, options));
    const to = await app.call((options) => synod.snapshot(timestampOf, options));
    if (from.kind === 'yes' && counts.kind === 'yes' && to.kind === 'yes')
      this.counts.push({ fromTs: from.value, toTs: to.value, counts: counts.value });
  }

  private note(name: (typeof CHECKS)[number], detail: string): void {
    this.anomalies.push({ name, detail, operations: [] });
  }
}

function timestampOf({ timestamp }: { readonly timestamp: bigint }): Promise<bigint> {
  return Promise.resolve(timestamp);
}
