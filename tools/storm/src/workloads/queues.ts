import { setTimeout as sleep } from 'node:timers/promises';
import type { Message, Synod, Worker } from '@synod/sdk';
import { checkQueue, type EnqueueOperation, History, type QueueEnd } from '@synod/simulation';
import { CALL, type Context, nowUs, type Workload } from './workload';

/** Leases are shorter than many faults, so that workers lose them. No fault excuses a message, so none becomes a dead letter. */
const WORK = { concurrency: 4, leaseMs: 3_000, backoffMs: 0, attemptsMax: Infinity, onError: () => undefined };
const GROUPS = 2;
const POLL_MS = 200;

/** Enqueues messages alone and in transactions. Each connection has a worker, whose transaction appends the message to a list. */
export class Queues implements Workload {
  readonly beatMs = 1_000;
  private readonly history = new History<EnqueueOperation['input'], object>(nowUs);
  private readonly queue: string;
  private workers: Worker[] | undefined;
  private end: QueueEnd | undefined;
  private sent = 0;

  constructor(private readonly context: Context) {
    this.queue = context.prefix.replaceAll('/', '-');
  }

  prepare(): Promise<void> {
    const { connections } = this.context;
    this.workers ??= connections.map(({ queues }) => queues.work<string>(this.queue, WORK, (it) => this.handle(it)));
    return Promise.resolve();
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
    for (; ; await sleep(POLL_MS)) {
      const { waiting, delayed, running } = await queues.counts(this.queue);
      if (waiting + delayed + running === 0) break;
    }
    await Promise.all(this.workers?.map((worker) => worker.close()) ?? []);
    const effects: string[][] = [];
    for await (const { value } of kv.entries({ prefix: this.context.prefix })) effects.push(value.trim().split(' '));
    this.end = { effects, excused: new Set() };
    await queues.purge(this.queue);
  }

  /** Has no verdicts if the queue never ran empty, which the round reports. */
  check() {
    return this.end === undefined ? {} : checkQueue(this.operations(), this.end);
  }

  operations() {
    return this.history.operations();
  }

  private async handle({ data: id, group, attempt, transaction }: Message<string>): Promise<void> {
    if (attempt === 1 && id.endsWith('7')) throw new Error('the first attempt fails');
    const key = this.context.prefix + (group ?? id);
    await transaction(async (tx) => tx.put(key, `${(await tx.get(key)) ?? ''} ${id}`));
  }
}
