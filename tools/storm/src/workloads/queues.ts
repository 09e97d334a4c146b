import { setTimeout as sleep } from 'node:timers/promises';
import type { Synod, Worker } from '@synod/sdk';
import { checkQueue, type EnqueueOperation, History, type QueueEnd, verdictOf } from '@synod/simulation';
import { Fleet } from './fleet';
import { queueOf, startWorker } from './queue-worker';
import { CALL, type Context, nowUs, type Workload } from './workload';

/** Limits of about every second round. */
const LIMITS = { concurrency: 6, rate: { max: 50, perMs: 1_000 } };
const GROUPS = 2;
const POLL_MS = 200;

/** Enqueues messages alone and in transactions. Each connection has a worker, beside a fleet of processes that are killed and closed. */
export class Queues implements Workload {
  readonly beatMs = 1_000;
  private readonly history = new History<EnqueueOperation['input'], object>(nowUs);
  private readonly queue: string;
  private workers: Worker[] | undefined;
  private readonly isLimited: boolean;
  private fleet: Fleet | undefined;
  private end: QueueEnd | undefined;
  private sent = 0;

  constructor(private readonly context: Context) {
    this.queue = queueOf(context.prefix);
    this.isLimited = context.random.below(2) === 0;
  }

  async prepare({ queues }: Synod): Promise<void> {
    const { connections, prefix, login, random } = this.context;
    if (this.isLimited) await queues.configure(this.queue, LIMITS);
    this.workers ??= connections.map((synod) => startWorker(synod, prefix));
    this.fleet ??= login && new Fleet(prefix, login, random);
  }

  async step(synod: Synod): Promise<void> {
    const { random, tally } = this.context;
    const input = Array.from({ length: 1 + random.below(2) }, () => ({
      id: `m${this.sent++}`,
      group: random.below(2) === 0 ? `g${random.below(GROUPS)}` : undefined,
    }));
    const [first, second] = input as [(typeof input)[0], unknown];
    const delayMs = random.below(4) === 0 ? 500 : 0;
    const send = (): Promise<unknown> =>
      second === undefined
        ? synod.queues.enqueue(this.queue, first.id, { ...CALL, group: first.group, delayMs })
        : synod.transaction((tx) => Promise.resolve(input.forEach((it) => tx.enqueue(this.queue, it.id, it))), CALL);
    await tally.record(this.history, { input, wrote: () => true, run: () => send().then(() => ({})) });
  }

  async finish({ queues, kv }: Synod): Promise<void> {
    await this.fleet?.stop();
    for (; ; await sleep(POLL_MS)) {
      const { waiting, delayed, running } = await queues.counts(this.queue);
      if (waiting + delayed + running === 0) break;
    }
    await Promise.all(this.workers?.map((worker) => worker.close()) ?? []);
    const effects: string[][] = [];
    for await (const { value } of kv.entries({ prefix: this.context.prefix })) effects.push(value.trim().split(' '));
    this.end = { effects, excused: new Set() };
    await queues.configure(this.queue, { concurrency: null, rate: null });
    await queues.purge(this.queue);
  }

  /** Has no verdicts if the queue never ran empty, which the round reports. */
  check() {
    return this.end === undefined
      ? {}
      : { ...checkQueue(this.operations(), this.end), 'workers-do-not-crash': verdictOf(this.fleet?.crashes ?? []) };
  }

  operations() {
    return this.history.operations();
  }
}
