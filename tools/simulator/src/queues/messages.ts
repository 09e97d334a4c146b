import { type CallOptions, type Message, type MessageOptions, RetryLaterError, type Synod, timeOf } from '@synod/sdk';
import { type Anomaly, checkQueue, type EnqueueOperation, History, verdictOf, type World } from '@synod/simulation';
import { Broken } from '../broken';
import type { Application } from '../sdk/application';
import type { Workload } from '../workload/workload';

export const QUEUE = 'orders';
export const WORK = { concurrency: 4, attemptsMax: 3, backoffMs: 100, leaseMs: 1_500, timeoutMs: 3_000 };
const EFFECTS = 'effects/';
const GROUPS = 4;
/** Number of times that a handler gives a message back; more than it has attempts. */
const POSTPONEMENTS = WORK.attemptsMax + 1;

/** Behaviour of a handler. All but `plain` write their effect in the acknowledging transaction, if they get that far. */
const KINDS = { quick: 50, plain: 24, flaky: 12, slow: 6, postpones: 4, late: 3, throws: 3, hangs: 1, kills: 1 };
type Kind = keyof typeof KINDS;
const DRAWN = Object.entries(KINDS).flatMap(([kind, weight]) => Array<Kind>(weight).fill(kind as Kind));

export interface Data {
  readonly id: string;
  readonly kind: Kind;
  /** Cluster's time before which the message must not start. */
  readonly notBeforeMs: number;
  readonly attemptsMax: number;
  readonly padding: string;
}

interface Planned extends MessageOptions {
  readonly data: Data;
}

/** Workload that enqueues messages of all kinds, retries and purges some as an operator would, and judges what their handlers did. */
export class Messages implements Workload<Application> {
  readonly name = 'messages';
  readonly clients = 4;
  private readonly history: History<EnqueueOperation['input'], object>;
  /** Highest attempt that has begun for each message. */
  private readonly attempts = new Map<string, number>();
  private readonly postponed = new Map<string, number>();
  /** Messages that were sent with each chosen id. A replacement has the id of the message that it replaces. */
  private readonly sentWithId = new Map<string, ReadonlySet<string>>();
  private readonly excused = new Set<string>();
  private readonly cancelled = new Set<string>();
  private readonly moved = new Set<string>();
  private readonly anomalies: Record<string, Anomaly[]> = { 'never-early': [], 'only-the-holder-acknowledges': [] };
  private effects: string[][] = [];
  private count = 0;

  constructor(private readonly world: World) {
    this.history = new History(() => world.now);
  }

  async step(app: Application): Promise<void> {
    const { random } = app;
    const choice = random.below(20);
    if (choice === 0) return this.retry(app);
    if (choice === 1) return this.purge(app);
    if (choice === 2) await this.cancel(app);
    const now = await app.call((options) => app.synod.snapshot((it) => Promise.resolve(timeOf(it.timestamp)), options));
    if (now.kind !== 'yes') return;
    const planned = Array.from({ length: choice < 12 ? 1 : 1 + random.below(4) }, () => this.plan(app, now.value));
    await this.send(app, planned, choice < 12 ? 'alone' : 'in a transaction');
    const repeated = planned.filter(({ id }) => id !== undefined);
    if (repeated[0] !== undefined)
      await this.send(app, repeated.slice(0, 1), choice % 2 === 0 ? 'alone' : 'in a transaction');
  }

  /** @param kill ends the process of the worker */
  async handle(app: Application, message: Message<Data>, kill: () => void): Promise<void> {
    const { data, group, attempt, transaction } = message;
    const { id, kind, notBeforeMs, attemptsMax } = data;
    this.attempts.set(id, Math.max(attempt, this.attempts.get(id) ?? 0));
    if (attempt > attemptsMax) throw this.broken('attempts-are-bounded', `${id} has attempt ${attempt}`);
    if (kind === 'kills') kill();
    if (kind === 'kills' || kind === 'hangs') await new Promise(() => undefined);
    if (kind === 'throws' || (kind === 'flaky' && attempt === 1)) throw new Error(`${id} fails`);
    const postponed = this.postponed.get(id) ?? 0;
    if (kind === 'postpones' && postponed < POSTPONEMENTS) {
      this.postponed.set(id, postponed + 1);
      throw new RetryLaterError(`${id} is postponed`, { delayMs: 50, countAttempt: false });
    }
    // A late handler ignores its signal, and goes on beside the next attempt.
    const pausesMs = { slow: 2_000, late: attempt === 1 ? 3_500 : 800 }[kind as string] ?? app.random.below(100);
    await app.sleep(1 + 1_000 * pausesMs);
    if (kind === 'plain') {
      this.excused.add(id);
      return;
    }
    const key = EFFECTS + (group ?? id);
    let latest = attempt;
    await transaction(async (tx) => {
      latest = this.attempts.get(id) ?? attempt;
      if (timeOf(tx.timestamp) < notBeforeMs) this.note('never-early', `${id} ran at ${timeOf(tx.timestamp)}`);
      tx.put(key, `${(await tx.get(key)) ?? ''} ${id}`);
    });
    if (latest > attempt && !this.moved.has(id))
      this.note('only-the-holder-acknowledges', `attempt ${attempt} of ${id} committed after attempt ${latest} began`);
  }

  /** Reads the effects and the dead letters. The queue must have run empty. */
  async finish({ synod }: Application): Promise<void> {
    this.effects = (await synod.kv.entries(EFFECTS).toArray()).map(({ value }) => value.trim().split(' '));
    const done = new Set(this.effects.flat());
    for (const { data, error } of await synod.queues.peek<Data>(QUEUE, { state: 'dead', limit: Infinity })) {
      this.world.probes.sometimes(
        error?.includes('did not renew') === true ? 'dead-after-lapses' : 'dead-after-errors',
      );
      if (done.has(data.id))
        throw new Broken('history', 'effect-happens-once', `${data.id} is done, and a dead letter`);
      this.excused.add(data.id);
    }
    await synod.queues.purge(QUEUE);
    const left = await synod.stored.kv.entries(`synod/queues/${QUEUE}/`).toArray();
    const litter = left.filter(({ key }) => !key.includes('/ids/')).map(({ key }) => key);
    if (litter.length > 0) throw new Broken('invariant', 'no-key-is-left', litter.join());
  }

  check() {
    const { effects, excused, moved } = this;
    return Object.entries({
      ...checkQueue(this.history.operations(), { effects, excused, moved }),
      'cancelled-message-never-runs': verdictOf(
        effects
          .flat()
          .filter((id) => this.cancelled.has(id))
          .map((id) => ({ name: 'cancelled', detail: id, operations: [] })),
      ),
      ...Object.fromEntries(Object.entries(this.anomalies).map(([name, found]) => [name, verdictOf(found)])),
    }).map(([name, verdict]) => ({ name, verdict }));
  }

  private plan({ random }: Application, nowMs: number): Planned {
    const id = `m${this.count++}`;
    const delayMs = random.below(5) === 0 ? random.below(2_000) : 0;
    const padding = random.below(8) === 0 ? 'x'.repeat(5_000) : '';
    const kind = DRAWN[random.below(DRAWN.length)] as Kind;
    const attemptsMax = random.below(4) === 0 ? [2, 4][random.below(2)] : undefined;
    const notBeforeMs = delayMs && nowMs + delayMs;
    return {
      data: { id, kind, notBeforeMs, attemptsMax: attemptsMax ?? WORK.attemptsMax, padding },
      ...(delayMs > 0 && random.below(2) === 0 ? { runAt: new Date(notBeforeMs) } : { delayMs }),
      attemptsMax,
      id: random.below(4) === 0 ? id : undefined,
      group: random.below(3) === 0 ? `g${random.below(GROUPS)}` : undefined,
    };
  }

  private async send(app: Application, planned: readonly Planned[], way: 'alone' | 'in a transaction') {
    const { synod } = app;
    const input = planned.map(({ data, group }) => ({ id: data.id, group }));
    for (const { id, data } of planned)
      if (id !== undefined) this.sentWithId.set(id, new Set(this.sentWithId.get(id)).add(data.id));
    const pending = this.history.invoke(`p${this.count++}`, input);
    const { kind } = await app.call((options) =>
      way === 'alone' ? this.sendAlone(synod, planned[0] as Planned, options) : sendTogether(synod, planned, options),
    );
    if (kind === 'yes') pending.ok({});
    else pending[kind === 'no' ? 'fail' : 'info']();
    return kind;
  }

  private async sendAlone({ queues }: Synod, { data, ...given }: Planned, options: CallOptions): Promise<void> {
    const { duplicate } = await queues.enqueue(QUEUE, data, { ...given, ...options });
    if (duplicate) this.world.probes.sometimes('duplicate-dropped');
  }

  private async retry(app: Application): Promise<void> {
    const { queues } = app.synod;
    const dead = await app.call((options) => queues.peek<Data>(QUEUE, { state: 'dead', ...options }));
    const letter = dead.kind === 'yes' ? dead.value.at(-1) : undefined;
    if (letter === undefined) return;
    for (const id of this.sharingId(letter)) this.moved.add(id);
    const retried = await app.call((options) => queues.retry(QUEUE, { id: letter.id, ...options }));
    if (retried.kind === 'yes' && retried.value > 0) this.world.probes.sometimes('dead-letter-retried');
  }

  private async purge(app: Application): Promise<void> {
    const { queues } = app.synod;
    const waiting = await app.call((options) => queues.peek<Data>(QUEUE, { state: 'waiting', ...options }));
    const messages = waiting.kind === 'yes' ? waiting.value : [];
    const message = messages[app.random.below(messages.length + 1)];
    if (message === undefined) return;
    // A purge frees a chosen id, so the repeat of its enqueue may add the message again, at the end of its group.
    for (const id of this.sentWithId.get(message.id) ?? []) this.moved.add(id);
    const purged = await app.call((options) => queues.purge(QUEUE, { id: message.id, ...options }));
    if (purged.kind === 'yes' && purged.value === 0) return;
    for (const id of this.sharingId(message)) this.excused.add(id);
    if (message.group !== undefined) this.world.probes.sometimes('purged-from-group');
  }

  /** Returns the messages that a call with the id of this one may change. */
  private sharingId({ id, data }: Pick<Message<Data>, 'id' | 'data'>): Iterable<string> {
    return this.sentWithId.get(id) ?? [data.id];
  }

  /** Enqueues a message with an id, and takes it back in one of three ways while the workers race for it. */
  private async cancel(app: Application): Promise<void> {
    const { synod, random } = app;
    const plan = (): Planned => {
      const { data, group } = this.plan(app, 0);
      return { data: { ...data, notBeforeMs: 0, attemptsMax: WORK.attemptsMax }, group, id: data.id };
    };
    const first = { ...plan(), delayMs: random.below(3) * 200 };
    const { id } = first.data;
    if ((await this.send(app, [first], 'alone')) !== 'yes') return;
    await app.sleep(1 + random.below(300_000));
    const way = random.below(3);
    if (way === 0) {
      // The answer does not show whether the first message had started. The second must take effect in either case.
      this.excused.add(id);
      await this.send(app, [{ ...plan(), id, replace: true }], 'alone');
      return;
    }
    const result = await app.call((options) =>
      way === 1 ? synod.queues.cancel(QUEUE, id, options) : synod.transaction((tx) => tx.cancel(QUEUE, id), options),
    );
    if (result.kind === 'no' || (result.kind === 'yes' && !result.value)) return;
    this.excused.add(id);
    if (result.kind !== 'yes') return;
    this.cancelled.add(id);
    this.world.probes.sometimes('message-cancelled');
  }

  private note(name: string, detail: string): void {
    this.anomalies[name]?.push({ name, detail, operations: [] });
  }

  private broken(name: string, detail: string): Broken {
    const broken = new Broken('invariant', name, detail);
    this.world.fail(broken);
    return broken;
  }
}

function sendTogether(synod: Synod, planned: readonly Planned[], options: CallOptions): Promise<void> {
  return synod.transaction(async (tx) => {
    await tx.get('stock');
    for (const { data, ...given } of planned) tx.enqueue(QUEUE, data, given);
  }, options);
}
