import { decodeRow, QueueKeys } from '@synod/queues';
import type { Message, MessageOptions } from '@synod/sdk';
import { type Anomaly, verdictOf, type World } from '@synod/simulation';
import type { Application } from '../sdk/application';
import type { Workload } from '../workload/workload';

export const ONE_SLOT = 'one-slot';
const KEYS = new QueueKeys(ONE_SLOT);
const CHECKS = ['leases-fit-the-slots', 'result-commits-with-acknowledgement', 'no-key-is-left'] as const;
const BURST = 12;
const MESSAGES_MAX = 20 * BURST;
/** Length of the worker's id at the start of a lease's token. */
const WORKER_ID_LENGTH = 12;

/** Workload with bursts for workers that have one slot and fast handlers. They fetch offers ahead, and lease as they acknowledge. */
export class OneSlot implements Workload<Application> {
  readonly name = 'one-slot';
  readonly clients = 2;
  private readonly anomalies: Anomaly[] = [];
  /** Attempts whose handler has ended or was aborted. */
  private readonly ended = new Set<string>();
  /** Attempts whose handler was aborted. Their worker may leave the lease to run out. */
  private readonly aborted = new Set<string>();
  private readonly withResult: string[] = [];
  private hasFailedWrite = false;
  private sent = 0;

  constructor(private readonly world: World) {}

  async step(app: Application, client: number): Promise<void> {
    if (client === 0 && this.sent < MESSAGES_MAX) await this.enqueue(app);
    for (let round = 0; round < 4; round++) await this.countLeases(app);
  }

  async handle(app: Application, { id, attempt, signal }: Message): Promise<string> {
    const name = attemptName(id, attempt);
    signal.addEventListener('abort', () => {
      this.ended.add(name);
      this.aborted.add(name);
    });
    if (app.random.below(3) > 0) await app.sleep(1 + app.random.below(40_000));
    this.ended.add(name);
    return id;
  }

  /** Notes an error of a worker itself. A write that has failed can leave a lease that no slot counts. */
  workerFailed(): void {
    this.hasFailedWrite = true;
  }

  async finish({ synod }: Application): Promise<void> {
    for (const id of this.withResult) {
      const result = await synod.stored.kv.getJson(KEYS.result(id));
      if (result !== id) this.note('result-commits-with-acknowledgement', `${id} has ${JSON.stringify(result)}`);
    }
    for await (const { key } of synod.stored.kv.entries(KEYS.places)) this.note('no-key-is-left', key);
  }

  check() {
    return CHECKS.map((name) => ({ name, verdict: verdictOf(this.anomalies.filter((each) => each.name === name)) }));
  }

  /** Enqueues a burst. Without ids its messages lie on one shard, and with ids on several. */
  private async enqueue(app: Application): Promise<void> {
    const ids = Array.from({ length: BURST }, () => `s${this.sent++}`);
    const kind = (['plain', 'plain', 'id', 'result'] as const)[app.random.below(4)];
    const optionsOf = (id: string): MessageOptions =>
      kind === 'plain' ? {} : { id, resultTtlMs: kind === 'result' ? 1e10 : undefined };
    const outcome = await app.call((options) =>
      app.synod.transaction(async (tx) => ids.forEach((id) => tx.enqueue(ONE_SLOT, id, optionsOf(id))), options),
    );
    if (outcome.kind === 'yes' && kind === 'result') this.withResult.push(...ids);
  }

  /** Checks the leases of one moment. A handler that ends during the read counts as ended, which only lowers the counts. */
  private async countLeases(app: Application): Promise<void> {
    const { synod } = app;
    const read = await app.call((options) => synod.stored.snapshot((now) => now.entries(KEYS.due).toArray(), options));
    if (read.kind !== 'yes' || this.hasFailedWrite) return;
    const leased = read.value.flatMap((entry) => decodeRow(entry) ?? []).filter(({ lease }) => lease !== undefined);
    for (const [worker, rows] of Map.groupBy(leased, ({ lease }) => lease?.token.slice(0, WORKER_ID_LENGTH))) {
      const held = rows.map(({ id, attempts }) => attemptName(id, attempts)).filter((name) => !this.aborted.has(name));
      if (held.length === 2) this.world.probes.sometimes('lease-before-acknowledgement');
      if (held.length > 2 || held.filter((name) => !this.ended.has(name)).length > 1)
        this.note('leases-fit-the-slots', `worker ${worker} holds ${held.join(', ')}`);
    }
  }

  private note(name: (typeof CHECKS)[number], detail: string): void {
    this.anomalies.push({ name, detail, operations: [] });
  }
}

function attemptName(id: string, attempt: number): string {
  return `attempt ${attempt} of ${id}`;
}
