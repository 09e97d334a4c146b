import { type AttemptId, type AttemptReport, type WorkerEffect, WorkerLedger } from '@synod/mapreduce';
import type { Connection } from '@synod/runtime';
import type { NodePorts } from '@synod/simulation';
import { Mailbox } from './mailbox';
import {
  LINES,
  map,
  MASTER,
  type Pairs,
  pairsText,
  partition,
  PARTITIONS,
  reduce,
  SESSION,
  SHUFFLE,
  type ShuffleMessage,
  type ToMaster,
  type ToWorker,
} from './word-count';

/** Number of equal parts of a task. The worker reports its progress after each part. */
const PARTS = 5;
const PART_US = 90_000;
/** Extra time per task part, multiplied by the task's index, so that tasks do not finish at the same moment. */
const STAGGER_US = 6_000;
const SLOWDOWN = 20;
const FETCH_TIMEOUT_US = 1_500_000;
const REDIAL_US = 200_000;

type Order = Extract<WorkerEffect, { kind: 'assign-map' | 'assign-reduce' }>;

interface Attempt {
  readonly order: Order;
  /** Input of a reduce attempt, by the worker that has sent it. */
  readonly fetched: Map<string, Pairs>;
  partsDone: number;
}

/** Environment of a worker. It survives restarts of the worker's process. */
export interface Site {
  isSlow(): boolean;
  /** Saves the result of an attempt. */
  finished(attempt: AttemptId, pairs: Pairs): void;
}

/** Worker with one slot around the production `WorkerLedger`. Tasks take virtual time instead of running in child processes. */
export class WordCountWorker {
  /** Attempts in order of arrival. The first one runs. */
  readonly attempts: Attempt[] = [];
  private readonly ledger = new WorkerLedger<Connection<ToMaster>, AttemptReport>();
  private readonly outputs = new Map<AttemptId, Pairs>();
  private readonly shuffle: Mailbox<ShuffleMessage>;

  constructor(
    private readonly name: { readonly node: string; readonly worker: string },
    private readonly ports: NodePorts,
    private readonly site: Site,
  ) {
    this.shuffle = new Mailbox(ports.transport, SHUFFLE, (from, message) => this.shuffled(from, message));
    this.dial();
  }

  /** Share of the running attempt that is done, from 0 to 1. */
  get fraction(): number {
    return (this.attempts[0]?.partsDone ?? 0) / PARTS;
  }

  private dial(): void {
    const session = this.ports.transport.connect(SESSION, `${MASTER}:1`, {
      receive: (message) => this.receive(session, message),
      closed: () => this.ports.timers.after(REDIAL_US, () => this.dial()),
    });
  }

  private receive(session: Connection<ToMaster>, message: ToWorker): void {
    if (message.kind === 'welcome') {
      const inventory = this.ledger.welcome(session, message.epoch);
      if (inventory) session.send({ kind: 'register', ...this.name, address: this.name.node, slots: 1, ...inventory });
    } else if (session === this.ledger.session) this.obey(message);
  }

  private obey(order: WorkerEffect): void {
    switch (order.kind) {
      case 'assign-map':
      case 'assign-reduce':
        this.ledger.assigned(order.job, order.attempt);
        if (this.attempts.push({ order, fetched: new Map(), partsDone: 0 }) === 1) this.startFirst();
        return;
      case 'recall':
      case 'stop':
        if (order.kind === 'stop' || this.indexOf(order.attempt) > 0)
          this.end({ kind: 'stopped', attempt: order.attempt });
        return;
      case 'acknowledge':
        return this.ledger.acknowledged(order.attempt);
      case 'discard':
        this.outputs.delete(order.attempt);
        return this.ledger.discarded(order.attempt);
      case 'forget-job': {
        const { running, outputs } = this.ledger.forget(order.job);
        for (const attempt of running) this.remove(attempt);
        for (const attempt of outputs) this.outputs.delete(attempt);
      }
    }
  }

  private startFirst(): void {
    const [attempt] = this.attempts;
    if (attempt === undefined) return;
    const { order, fetched } = attempt;
    if (order.kind === 'assign-map' || order.sources.length === 0) return this.work(attempt);
    for (const { address, attempts: sources } of order.sources)
      this.shuffle.send(address, { kind: 'fetch', reader: order.attempt, sources, partition: order.partitions.start });
    this.ports.timers.after(FETCH_TIMEOUT_US, () => {
      const sources = order.sources.flatMap(({ address, attempts }) => (fetched.has(address) ? [] : attempts));
      if (sources.length > 0) this.end({ kind: 'fetch-failed', attempt: order.attempt, sources, reason: 'no answer' });
    });
  }

  private shuffled(from: string, message: ShuffleMessage): void {
    if (message.kind === 'fetch') {
      if (!message.sources.every((source) => this.outputs.has(source))) return;
      const pairs = message.sources.flatMap((source) => partition(this.outputs.get(source) ?? [], message.partition));
      return this.shuffle.send(from, { kind: 'pairs', reader: message.reader, pairs });
    }
    const [attempt] = this.attempts;
    if (
      attempt?.order.attempt !== message.reader ||
      attempt.order.kind !== 'assign-reduce' ||
      attempt.fetched.has(from)
    )
      return;
    if (attempt.fetched.set(from, message.pairs).size === attempt.order.sources.length) this.work(attempt);
  }

  private work(attempt: Attempt): void {
    const partUs = PART_US + attempt.order.index * STAGGER_US;
    this.ports.timers.after(this.site.isSlow() ? SLOWDOWN * partUs : partUs, () => {
      if (this.attempts[0] !== attempt) return;
      if (++attempt.partsDone === PARTS) return this.finish(attempt);
      const { worker } = this.name;
      this.ledger.session?.send({ kind: 'progress', worker, attempt: attempt.order.attempt, fraction: this.fraction });
      this.work(attempt);
    });
  }

  private finish({ order: { kind, attempt, index }, fetched }: Attempt): void {
    const isMap = kind === 'assign-map';
    const pairs = isMap ? map(LINES[index] ?? '') : reduce([...fetched.values()].flat());
    const outputBytes = Array.from(
      { length: isMap ? PARTITIONS : 0 },
      (_, at) => pairsText(partition(pairs, at)).length,
    );
    const counters = isMap ? { words: pairs.length } : {};
    if (isMap) this.outputs.set(attempt, pairs);
    this.site.finished(attempt, pairs);
    this.end({
      kind: 'finished',
      attempt,
      result: { counters, outputBytes, digest: pairsText(pairs), skippedCount: 0, skipped: [] },
    });
  }

  private end(report: AttemptReport): void {
    this.remove(report.attempt);
    if (this.ledger.ended(report.attempt, report, this.outputs.has(report.attempt) ? 'map-output' : 'nothing'))
      this.ledger.session?.send({ kind: 'report', worker: this.name.worker, report });
  }

  private remove(id: AttemptId): void {
    const index = this.indexOf(id);
    if (index >= 0) this.attempts.splice(index, 1);
    if (index === 0) this.startFirst();
  }

  private indexOf(id: AttemptId): number {
    return this.attempts.findIndex(({ order }) => order.attempt === id);
  }
}
