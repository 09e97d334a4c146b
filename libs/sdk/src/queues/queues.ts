import type { DispatchClient } from '@synod/dispatch';
import { decodeSettings, QUEUE_BYTES_MAX, QueueKeys, valueOfPayload } from '@synod/queues';
import { BARE_COUNTS, findQueues, type FoundQueue } from '@synod/store-client';
import { conceal } from '@synod/runtime';
import type { CallOptions, MessageOptions } from '../api/options';
import type {
  CountOptions,
  Enqueued,
  Handler,
  QueueChanges,
  QueueCounts,
  QueueMetrics,
  Queues,
  QueueSettings,
  Schedule,
  ScheduleOptions,
  Selection,
  StoredMessage,
  Worker,
  WorkOptions,
} from '../api/queues';
import type { Synod } from '../api/synod';
import { checkFields, checkFunction, checkInteger, checkText, invalid, wrong } from '../arguments';
import type { Calls } from '../calls';
import { checkRefused, NOT_FOR_QUEUES, NOT_FOR_SCHEDULES } from '../signatures/refused-options';
import { ById } from './by-id';
import { ClusterClock } from './cluster-clock';
import { changeOf, changeSettings } from './configuration';
import { messageOf } from './found';
import { type Choice, countMessages, peek, purge, retry } from './inspection';
import { checkName, ID_BYTES_MAX, keysOf } from './names';
import type { QueuePorts, Store } from './ports';
import { Producer } from './producer';
import { awaitResult } from './results';
import { jobHandler, type JobStarter } from './scheduled-jobs';
import { Scheduler } from './scheduler';
import {
  definitionOf,
  deleteSchedule,
  listSchedules,
  saveSchedule,
  type ScheduledJob,
  triggerSchedule,
} from './schedules';
import { Warnings } from './warnings';
import { settingsOf, type WorkSettings } from './work-options';
import type { Shared } from './shared';
import { type Counters, QueueWorker } from './worker';

const COUNT_MAX = 10_000;
/** Number of queues that `list` counts at a time. */
const COUNTS_AT_ONCE = 16;
const PEEK_LIMIT = 20;
const STATES: readonly unknown[] = ['waiting', 'delayed', 'running', 'dead'];

/** Queues of one client, and what the client needs to offer and to end them. */
export interface OpenQueues {
  readonly queues: Queues;
  readonly shared: Shared;
  readonly transaction: Synod['transaction'];
  metrics(): Record<string, QueueMetrics>;
  /** Drains the workers. Returns undefined if nothing runs. */
  close(): Promise<unknown> | undefined;
}

export function openQueues(
  store: Store,
  dispatch: DispatchClient,
  jobs: JobStarter,
  ports: QueuePorts,
  calls: Calls,
): OpenQueues {
  const clock = new ClusterClock(store, ports);
  const producer = new Producer(store, dispatch, ports, clock, calls);
  const background = new Background({ calls, store, dispatch, ports, clock, producer }, jobs);
  return {
    queues: new StoredQueues(background, jobs, calls),
    shared: background.shared,
    transaction: (work, options) => producer.transaction(ports.outside.guarded(work), options),
    metrics: () => Object.fromEntries([...background.counters].map(([queue, counters]) => [queue, { ...counters }])),
    close: () => background.close(),
  };
}

/** Workers and schedulers of one client. */
class Background {
  readonly counters = new Map<string, Counters>();
  private readonly workers = new Set<QueueWorker>();
  /** Schedulers that `schedule` has started, by queue. */
  private readonly schedulers = new Map<string, Promise<void>>();
  /** Workers that start jobs, by schedule. */
  private readonly starters = new Map<string, Worker>();
  private readonly closing = new AbortController();

  constructor(
    readonly shared: Shared,
    private readonly jobs: JobStarter,
  ) {}

  work(keys: QueueKeys, settings: WorkSettings, handler: Handler): Worker {
    const counters = this.counters.get(keys.queue) ?? {
      started: 0,
      acknowledged: 0,
      retried: 0,
      dead: 0,
      leasesLost: 0,
    };
    this.counters.set(keys.queue, counters);
    const worker = new QueueWorker(this.shared, keys, settings, handler, counters);
    this.workers.add(worker);
    void worker.closed.then(() => this.workers.delete(worker));
    if (this.closing.signal.aborted) void worker.close();
    return worker;
  }

  /** Takes part in running a schedule. The job's code and options are this process's own, never those of a row. */
  follow(name: string, keys: QueueKeys, job: ScheduledJob | undefined): void {
    this.leave(name);
    if (job !== undefined) {
      this.starters.set(name, this.work(keys, settingsOf({}), jobHandler(this.jobs, keys.queue, job)));
    } else if (!this.schedulers.has(keys.queue)) {
      const warnings = new Warnings(this.shared.ports, keys.queue);
      const scheduler = new Scheduler(this.shared, keys, this.closing.signal, (error) => warnings.error(error));
      this.schedulers.set(keys.queue, scheduler.run());
    }
  }

  leave(name: string): void {
    void this.starters.get(name)?.close();
    this.starters.delete(name);
  }

  close(): Promise<unknown> | undefined {
    this.closing.abort();
    const running = [...this.schedulers.values(), ...[...this.workers].map((worker) => worker.close())];
    return running.length === 0 ? undefined : Promise.all(running);
  }
}

/** Implements `Synod.queues`. */
class StoredQueues implements Queues {
  static {
    conceal(this, 'Queues');
  }

  private readonly store: Store;

  constructor(
    private readonly background: Background,
    private readonly jobs: JobStarter,
    private readonly calls: Calls,
  ) {
    this.store = background.shared.store;
  }

  async enqueue(queue: string, data: unknown, options?: MessageOptions & CallOptions): Promise<Enqueued> {
    return this.background.shared.producer.enqueue(queue, data, options);
  }

  async get<T>(queue: string, id: string, options?: CallOptions): Promise<StoredMessage<T> | undefined> {
    const [limits, keys] = [this.calls.steps(options), this.keysOf(queue)];
    checkName(id, 'id', ID_BYTES_MAX);
    return this.store.snapshot(async (now) => {
      const found = await new ById(this.store, keys, limits).find(now, id);
      return found && ((await messageOf(now, keys, found)) as StoredMessage<T>);
    }, limits());
  }

  async cancel(queue: string, id: string, options?: CallOptions): Promise<boolean> {
    const [limits, keys] = [this.calls.steps(options), this.keysOf(queue)];
    checkName(id, 'id', ID_BYTES_MAX);
    return this.store.transaction((tx) => new ById(this.store, keys, limits).cancel(tx, id), limits());
  }

  async result<T>(queue: string, id: string, options?: CallOptions): Promise<T> {
    const [call, keys] = [this.calls.begin(options), this.keysOf(queue)];
    checkName(id, 'id', ID_BYTES_MAX);
    return valueOfPayload(await awaitResult(this.background.shared, keys, id, call)) as T;
  }

  async configure(queue: string, changes: QueueChanges): Promise<QueueSettings> {
    const limits = this.calls.steps(changes);
    checkRefused({ ...changes }, NOT_FOR_QUEUES);
    return changeSettings(this.background.shared, this.keysOf(queue), changeOf(changes), limits);
  }

  async settings(queue: string, options?: CallOptions): Promise<QueueSettings> {
    return decodeSettings(await this.store.kv.get(this.keysOf(queue).settings, this.calls.steps(options)()));
  }

  async pause(queue: string, options?: CallOptions): Promise<void> {
    await changeSettings(
      this.background.shared,
      this.keysOf(queue),
      (old) => ({ ...old, paused: true }),
      this.calls.steps(options),
    );
  }

  async resume(queue: string, options?: CallOptions): Promise<void> {
    await changeSettings(
      this.background.shared,
      this.keysOf(queue),
      (old) => ({ ...old, paused: false }),
      this.calls.steps(options),
    );
  }

  work<T>(queue: string, given: WorkOptions | Handler<T>, last?: Handler<T>): Worker {
    const [options, handler] = typeof given === 'function' && last === undefined ? [{}, given] : [given, last];
    const settings = settingsOf(options);
    this.calls.begin({ signal: settings.signal });
    checkFunction(handler, 'the handler');
    return this.background.work(this.keysOf(queue), settings, handler as Handler);
  }

  async schedule(name: string, options: ScheduleOptions): Promise<Schedule> {
    const limits = this.calls.steps(options);
    checkRefused({ ...options }, NOT_FOR_SCHEDULES);
    const definition = definitionOf(name, options, this.store.namespace);
    const { keys, job } = definition;
    if (job !== undefined) {
      const { program, ...jobOptions } = job;
      await this.jobs.check(program, jobOptions);
    }
    const schedule = await saveSchedule(this.background.shared, definition, limits);
    this.background.follow(name, keys, job);
    return schedule;
  }

  async unschedule(name: string, options?: CallOptions): Promise<boolean> {
    const existed = await deleteSchedule(this.store, name, this.calls.steps(options)());
    this.background.leave(name);
    return existed;
  }

  async trigger(name: string, options?: CallOptions): Promise<string> {
    return triggerSchedule(this.background.shared, name, this.calls.steps(options)());
  }

  async schedules(options?: CallOptions): Promise<Schedule[]> {
    return listSchedules(this.store, this.calls.steps(options)());
  }

  async list(options?: CountOptions): Promise<QueueCounts[]> {
    const [limits, countMax] = [this.calls.steps(options), countMaxOf(options)];
    const { namespace } = this.store;
    const found = await findQueues(async (start, end, limit) => {
      const page = await this.store.kv.entries({ start, end }, { limit, keysOnly: true, ...limits() }).toArray();
      return page.map(({ keyBytes }) => keyBytes);
    }, namespace);
    const count = async ({ name, isBare }: FoundQueue): Promise<QueueCounts> =>
      isBare
        ? { name, ...BARE_COUNTS }
        : countOf(this.background.shared, new QueueKeys(name, namespace), countMax, limits);
    const all: QueueCounts[] = [];
    while (found.length > 0) all.push(...(await Promise.all(found.splice(0, COUNTS_AT_ONCE).map(count))));
    return all;
  }

  async counts(queue: string, options?: CountOptions): Promise<QueueCounts> {
    const [limits, keys, countMax] = [this.calls.steps(options), this.keysOf(queue), countMaxOf(options)];
    return countOf(this.background.shared, keys, countMax, limits);
  }

  async peek<T>(queue: string, options: Parameters<Queues['peek']>[1] = {}): Promise<StoredMessage<T>[]> {
    const [limits, keys, choice] = [
      this.calls.steps(options),
      this.keysOf(queue),
      choiceOf(options, ['state', 'limit']),
    ];
    const { limit = PEEK_LIMIT } = options;
    if (limit !== Infinity) checkInteger(limit, 'limit', 1);
    return (await this.store.snapshot((now) => peek(now, keys, choice, limit), limits())) as StoredMessage<T>[];
  }

  async retry(queue: string, options: Omit<Selection, 'state'> = {}): Promise<number> {
    const limits = this.calls.steps(options);
    return retry(this.store, this.keysOf(queue), choiceOf(options, []), limits);
  }

  async purge(queue: string, options: Selection = {}): Promise<number> {
    const [limits, keys, choice] = [this.calls.steps(options), this.keysOf(queue), choiceOf(options, ['state'])];
    if (choice.state === 'running') throw invalid('running messages cannot be purged; close their workers first');
    return purge(this.store, keys, choice, limits);
  }

  async purgeResults(queue: string, options: CallOptions = {}): Promise<number> {
    checkFields(options, 'the options of purgeResults', ['signal', 'timeoutMs']);
    return this.store.kv.deleteRange(this.keysOf(queue).results, options);
  }

  private keysOf(queue: unknown): QueueKeys {
    return keysOf(queue, this.store.namespace);
  }
}

function countMaxOf({ countMax }: CountOptions = {}): number | undefined {
  if (countMax !== undefined && countMax !== Infinity) checkInteger(countMax, 'countMax', 1);
  return countMax;
}

async function countOf(
  { store, dispatch, calls }: Shared,
  keys: QueueKeys,
  countMax: number | undefined,
  limits: () => CallOptions,
): Promise<QueueCounts> {
  // A name that no enqueue accepts can still lie in the store.
  const asks = (countMax ?? Infinity) === Infinity && Buffer.byteLength(keys.queue) <= QUEUE_BYTES_MAX;
  const counts = asks ? (await dispatch.count(keys, calls.begin(limits()))).counts : undefined;
  if (counts !== undefined && !(counts.capped && countMax === Infinity)) return { name: keys.queue, ...counts };
  return store.snapshot((now) => countMessages(now, keys, countMax ?? COUNT_MAX), limits());
}

/** Checks a choice of messages. A mistake must not widen it. */
function choiceOf(options: Selection, fields: readonly string[]): Choice {
  checkFields(options, 'the choice of messages', ['id', ...fields, 'signal', 'timeoutMs']);
  const { state, id } = options;
  if (id !== undefined) checkText(id, 'id');
  if (state !== undefined && !STATES.includes(state)) throw wrong(state, 'state', `one of ${STATES.join(', ')}`);
  return { state, id };
}
