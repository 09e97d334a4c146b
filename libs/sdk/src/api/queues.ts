import type { JobOptions } from './jobs';
import type { CallOptions, MessageOptions } from './options';
import type { Transaction, TransactionOptions } from './transactions';

/** Result of {@link Queues.enqueue}. */
export interface Enqueued {
  /** Id of the message: the given one, or a new one. */
  readonly id: string;
  /** Whether the message was dropped, because the queue remembers its id. */
  readonly duplicate: boolean;
}

/** One attempt at a message, as its handler sees it. The fields may be destructured. */
export interface Message<T = unknown> {
  /** Id of the message: the given one, or a generated one. */
  readonly id: string;
  /** Data as it was enqueued. An undefined field counts as missing. */
  readonly data: T;
  /** Group of the message, if it has one. */
  readonly group: string | undefined;
  /** Number of this attempt, from 1. */
  readonly attempt: number;
  /** Cluster's time of the enqueue, in milliseconds since 1970. For the message of a schedule, the due time. */
  readonly enqueuedAtMs: number;
  /** Signal that aborts when the attempt is over: its lease is lost, its time is up, or `close` has stopped waiting. */
  readonly signal: AbortSignal;
  /**
   * Runs a transaction that also acknowledges the message, so its writes take effect exactly once. Only one such transaction can commit. The
   * lease is not renewed meanwhile, so the transaction should take less than half of `leaseMs`.
   * @throws the errors of `Synod.transaction`; {SynodError} `failed-precondition` if the attempt is over or the message is acknowledged
   */
  readonly transaction: <R>(work: (tx: Transaction) => R | Promise<R>, options?: TransactionOptions) => Promise<R>;
}

/**
 * Function that processes a message. Returning acknowledges the message, and throwing fails the attempt. A {@link PermanentError} or a
 * {@link RetryLaterError} chooses what follows. After its signal has aborted, a handler cannot acknowledge.
 */
export type Handler<T = unknown> = (message: Message<T>) => unknown;

/** Options of {@link Queues.work}. */
export interface WorkOptions {
  /** Maximum number of handlers that run at a time; 1 by default. With more, many messages share a commit. */
  readonly concurrency?: number | undefined;
  /** Number of attempts after which a message becomes a dead letter; 5 by default. An attempt whose worker died counts. */
  readonly attemptsMax?: number | undefined;
  /** Pause before the second attempt; 1,000 by default. It doubles with each attempt up to an hour, plus up to a quarter at random. */
  readonly backoffMs?: number | undefined;
  /** Time after which other workers take the messages of a silent worker; 30,000 by default, at least 1,000. */
  readonly leaseMs?: number | undefined;
  /**
   * Time limit of one attempt; ten minutes by default. May be `Infinity`. At the limit, the handler's signal aborts, its slot is free, and
   * the attempt fails.
   */
  readonly timeoutMs?: number | undefined;
  /** Signal that closes the worker. Its running messages finish. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Function that receives the error of each failed attempt with its message, and the worker's own errors, such as a missing permission,
   * without one. The worker goes on. By default, dead letters and the worker's own errors become process warnings, and an error after the
   * handler's transaction has committed becomes an unhandled rejection.
   */
  readonly onError?: ((error: unknown, message?: Pick<Message, 'id' | 'attempt'>) => void) | undefined;
}

/** Consumer of one queue. */
export interface Worker extends AsyncDisposable {
  /**
   * Takes no more messages, and waits for the running handlers and their acknowledgements. After `timeoutMs`, by default 30,000, it aborts
   * their signals and returns their messages to the queue. Those attempts do not count. It waits up to 5 s more for these writes. If the
   * cluster does not answer, the leases run out, and the attempts count.
   * @example
   * ```ts
   * const worker = synod.queues.work('mail', ({ data }) => console.log(data));
   * await worker.close({ timeoutMs: 5_000 });
   * ```
   */
  close(options?: Pick<CallOptions, 'timeoutMs'>): Promise<void>;
}

/** State of a message. `waiting` is due, or held up by another message of its group. `delayed` is not due yet, also between two attempts. */
export type MessageState = 'waiting' | 'delayed' | 'running' | 'dead';

/** Message as the store has it. */
export interface StoredMessage<T = unknown> {
  /** Id of the message. */
  readonly id: string;
  /** State at the time of the read. */
  readonly state: MessageState;
  /** Data as it was enqueued. */
  readonly data: T;
  /** Group of the message, if it has one. */
  readonly group: string | undefined;
  /** Number of attempts that have begun. */
  readonly attempts: number;
  /** Cluster's time of the enqueue, in milliseconds since 1970. */
  readonly enqueuedAtMs: number;
  /** Time from which the message may run. For a dead letter, the time of its last failure. */
  readonly dueAtMs: number;
  /** Error of the last failed attempt, with its stack and its causes; at most 2,000 characters. */
  readonly error: string | undefined;
  /** Priority that the enqueue has set. */
  readonly priority?: number | undefined;
  /** Key for the queue's `perKey` limits. */
  readonly limitKey?: string | undefined;
}

/** Number of messages of a queue in each state, at one moment. */
export interface QueueCounts extends Readonly<Record<MessageState, number>> {
  /** Name of the queue. */
  readonly name: string;
  /** Whether counting stopped at `countMax` or at the memory of the queue's dispatcher, so that the numbers are lower bounds. */
  readonly capped: boolean;
  /** Time for which the oldest waiting message has been due, also behind others of its group; 0 if none waits. */
  readonly lagMs: number;
  /** Whether the queue is paused. */
  readonly paused: boolean;
}

/**
 * Limit on the attempts that start within any period, retries included. Starts from before the setting do not count. A queue remembers at
 * most 300,000 starts over all its keys, and then waits until some expire.
 */
export interface Rate {
  /** Maximum number of starts; at most 100,000. */
  readonly max: number;
  /** Length of the period, in milliseconds; at most a day. */
  readonly perMs: number;
}

/** Limits over all workers. */
export interface QueueLimits {
  /** Maximum number of messages that run at a time. The message of a dead worker keeps its slot until its lease ends. */
  readonly concurrency?: number | undefined;
  /** Maximum rate at which attempts start. */
  readonly rate?: Rate | undefined;
}

/** Settings of a queue as the store has them. */
export interface QueueSettings extends QueueLimits {
  /** Whether the queue is paused. */
  readonly paused: boolean;
  /** Limits for the messages of each `limitKey`. They do not apply to messages without one. */
  readonly perKey?: QueueLimits | undefined;
  /** Age at which workers delete a dead letter. By default it stays. */
  readonly deadLetterTtlMs?: number | undefined;
}

/** Changes of {@link QueueLimits}. A missing field keeps its limit, and null removes it. */
export interface LimitChanges {
  /** Maximum number of messages that run at a time. */
  readonly concurrency?: number | null | undefined;
  /** Maximum rate at which attempts start. */
  readonly rate?: Rate | null | undefined;
}

/** Changes of {@link QueueSettings}. A missing field keeps its setting, and null removes it. Unknown fields are refused. */
export interface QueueChanges extends LimitChanges, CallOptions {
  /** Limits for the messages of each `limitKey`. */
  readonly perKey?: LimitChanges | null | undefined;
  /** Age at which workers delete a dead letter, in milliseconds. */
  readonly deadLetterTtlMs?: number | null | undefined;
}

/** Options of {@link Queues.list} and {@link Queues.counts}. */
export interface CountOptions extends CallOptions {
  /**
   * Number of live messages, and of dead letters, up to which the call reads the rows. By default it asks the queue's dispatcher instead.
   * With `Infinity`, it reads the rows only if that answer is capped.
   */
  readonly countMax?: number | undefined;
}

/** Choice of messages. Unknown fields are refused. So is `undefined` in place of the whole selection of `retry` or `purge`. */
export interface Selection extends CallOptions {
  /** State of the messages. Leave it out for all states; `undefined` is refused. */
  readonly state?: MessageState;
  /** Id of the messages. Leave it out for all ids; `undefined` is refused. */
  readonly id?: string;
}

/** Times of a schedule. */
export interface ScheduleTimes extends CallOptions {
  /**
   * Cron line in Croner's syntax, of five fields, or of six with the seconds first; or a name such as `@daily`.
   *
   * With daylight saving, a fixed time such as 02:30 runs at the end of a skipped hour, and only the first time in a repeated hour. A line
   * with `*` or a step in the second, minute or hour leaves a skipped hour out, and runs through a repeated hour twice.
   */
  readonly cron: string;
  /** IANA time zone; `UTC` by default. */
  readonly timeZone?: string | undefined;
  /**
   * Rule for due times that are over a minute late, because no process ran. `latest`, the default, drops such a time if a later one is
   * due too. `all` enqueues every one.
   */
  readonly missed?: 'latest' | 'all' | undefined;
  /**
   * Rule for a due time at which the last run still waits or runs. `allow`, the default, enqueues another. `skip` leaves the time out. The
   * run of a job lasts until the job has ended.
   */
  readonly overlap?: 'allow' | 'skip' | undefined;
}

/** Schedule that enqueues `data` in `queue`, or that starts a job or a pipeline. */
export type ScheduleOptions = ScheduleTimes &
  (
    | {
        /** Queue that gets a message for each due time. */
        readonly queue: string;
        /** Data of each message; at most 64 KiB. */
        readonly data?: unknown;
        /** Group of the messages. With a group, one run waits for the one before. */
        readonly group?: string | undefined;
      }
    | {
        /**
         * Job or pipeline to start, with the options of {@link Jobs.run}. Each run has its due time as the option `time`, also if it starts
         * late; after `trigger`, that is the time of the call.
         *
         * A process that declared the schedule starts the job, and a message then waits in the queue `job:NAME` until the job ends. If the
         * process dies, the next one follows the same job, even if a deploy has changed the program. If the job fails, or its start keeps
         * failing, the message becomes a dead letter.
         */
        readonly job: {
          /** Built-in program, or path of a file. */
          readonly program: string;
        } & Omit<JobOptions, keyof CallOptions | 'requestId' | 'time'>;
      }
  );

/** Schedule as the store has it. */
export interface Schedule {
  /** Name of the schedule. */
  readonly name: string;
  /** Cron line. */
  readonly cron: string;
  /** IANA time zone of the cron line. */
  readonly timeZone: string;
  /** Rule for late due times; see {@link ScheduleTimes.missed}. */
  readonly missed: 'latest' | 'all';
  /** Rule for overlapping runs; see {@link ScheduleTimes.overlap}. */
  readonly overlap: 'allow' | 'skip';
  /** Queue that gets the messages. A schedule of a job has a queue of its own. */
  readonly queue: string;
  /** Next due time, in milliseconds since 1970; undefined if there is none. */
  readonly nextAtMs: number | undefined;
}

/** Counters of one queue in one connection. */
export interface QueueMetrics {
  /** Number of attempts that this connection's workers have begun. */
  readonly started: number;
  /** Number of messages that the workers have finished. */
  readonly acknowledged: number;
  /** Number of failed attempts after which the message waits for another. */
  readonly retried: number;
  /** Number of messages that the workers have made dead letters. */
  readonly dead: number;
  /** Number of attempts whose lease was lost. */
  readonly leasesLost: number;
}

/**
 * Durable queues in the sharded store. A handler runs at least once for each message, and its `transaction` commits at most once. A name is
 * any text of 1 to 100 bytes, and `data` at most 1 MiB of JSON values, Dates, bigints and bytes, as in a record. The same holds for a result.
 * @example
 * ```ts
 * await synod.queues.enqueue('mail', { to: 'ada' });
 * const sent = new Promise((resolve) => {
 *   synod.queues.work<{ to: string }>('mail', { concurrency: 10 }, async ({ data, transaction }) => {
 *     await transaction((tx) => tx.increment('mails/sent'));
 *     resolve(data.to);
 *   });
 * });
 * console.log(await sent);
 * ```
 */
export interface Queues {
  /**
   * Adds a message. After `outcome-unknown`, the call is safe to repeat if the message has an `id`, and no `replace`.
   *
   * With a group, a result, `replace` or data over 4 KiB, the enqueue is a transaction, which costs more than a plain write.
   * @throws {SynodError} `invalid-argument` for data that would not arrive as it is, such as a promise, a `Map` or `undefined`
   * @example
   * ```ts
   * const { duplicate } = await synod.queues.enqueue('mail', { to: 'ada' }, { id: 'welcome-ada', delayMs: 60_000 });
   * console.log(duplicate); // false
   * ```
   */
  enqueue(queue: string, data: unknown, options?: MessageOptions & CallOptions): Promise<Enqueued>;
  /**
   * Returns the latest message with an id; undefined if it is done or gone. For an id that the enqueue was given, the cost does not depend
   * on the length of the queue. For a generated id, the call searches the whole queue.
   * @example
   * ```ts
   * await synod.queues.enqueue('remind', {}, { id: 'booking-7', delayMs: 60_000 });
   * console.log((await synod.queues.get('remind', 'booking-7'))?.state); // delayed
   * ```
   */
  get<T = unknown>(queue: string, id: string, options?: CallOptions): Promise<StoredMessage<T> | undefined>;
  /**
   * Deletes the latest message with an id, and frees the id. Returns false if the message runs, is a dead letter or is gone. It costs as
   * much as {@link Queues.get}.
   * @example
   * ```ts
   * await synod.queues.enqueue('remind', {}, { id: 'booking-7' });
   * console.log(await synod.queues.cancel('remind', 'booking-7')); // true
   * ```
   */
  cancel(queue: string, id: string, options?: CallOptions): Promise<boolean>;
  /**
   * Waits until the latest message with an id is done, by default without a time limit. Returns the value of the handler's `transaction` if
   * that acknowledged the message, and otherwise that of the handler. The enqueue must have set `resultTtlMs`.
   *
   * A result can hold what `data` can, and is `null` if there is no value. A handler that returns anything else makes a dead letter.
   * @throws {SynodError} `failed-precondition` with the handler's error for a dead letter; `not-found` if the message was cancelled or kept
   * no result, or if the result has expired
   * @example
   * ```ts
   * const { id } = await synod.queues.enqueue('double', 21, { resultTtlMs: 60_000 });
   * await using worker = synod.queues.work<number>('double', ({ data }) => data * 2);
   * console.log(await synod.queues.result('double', id)); // 42
   * ```
   */
  result<T = unknown>(queue: string, id: string, options?: CallOptions): Promise<T>;
  /**
   * Changes the settings of a queue for all its workers, and returns them. The call is safe to repeat. In a queue that had no limits, it
   * waits as {@link Queues.pause} does.
   * @example
   * ```ts
   * await synod.queues.configure('mail', { rate: { max: 100, perMs: 1_000 }, concurrency: null });
   * ```
   */
  configure(queue: string, changes: QueueChanges): Promise<QueueSettings>;
  /**
   * Returns the settings of a queue.
   * @example
   * ```ts
   * console.log((await synod.queues.settings('mail')).paused); // false
   * ```
   */
  settings(queue: string, options?: CallOptions): Promise<QueueSettings>;
  /**
   * Lets no worker take a message until `resume`. Running messages, enqueues and schedules go on.
   *
   * In a queue without limits, workers may hold offers of messages, so the call waits until these are used or have run out. Such a message
   * can start after the call only if a worker is frozen, or if the queue's dispatcher fails at that moment.
   * @example
   * ```ts
   * await synod.queues.pause('mail');
   * console.log((await synod.queues.settings('mail')).paused); // true
   * ```
   */
  pause(queue: string, options?: CallOptions): Promise<void>;
  /**
   * Ends the pause of a queue.
   * @example
   * ```ts
   * await synod.queues.resume('mail');
   * ```
   */
  resume(queue: string, options?: CallOptions): Promise<void>;
  /**
   * Starts a worker, which runs until it or the connection is closed. Taking a message is a write, so workers stop while full disks make
   * their shard refuse new data. A full quota does not stop them.
   * @example
   * ```ts
   * const worker = synod.queues.work<{ to: string }>('mail', { concurrency: 10 }, ({ data }) => console.log(data.to));
   * await worker.close();
   * ```
   */
  work<T = unknown>(queue: string, options: WorkOptions, handler: Handler<T>): Worker;
  /** Starts a worker with the default options. */
  work<T = unknown>(queue: string, handler: Handler<T>): Worker;
  /**
   * Creates or replaces a schedule. A repeated call with the same times keeps the next due time, so every process may call it at its start.
   * The connections that have called it, and the workers of its queue, together enqueue one message for each due time.
   *
   * If the call changes `cron` or `timeZone`, the runs that are due by the old times are enqueued first. A new schedule is refused if a
   * wrong clock would start it early. The user must be allowed to read and write its queue and `synod/schedules/NAME`.
   * @throws {SynodError} `invalid-argument` for a wrong cron line or time zone, and for a line that is never due; `already-exists` if the
   * name belongs to a schedule of another queue or job, which you must `unschedule` first
   * @example
   * ```ts
   * await synod.queues.schedule('nightly', { cron: '0 3 * * *', timeZone: 'Europe/Oslo', queue: 'reports' });
   * ```
   */
  schedule(name: string, options: ScheduleOptions): Promise<Schedule>;
  /**
   * Removes a schedule. Returns false if there is none. Messages that it has enqueued stay.
   * @example
   * ```ts
   * console.log(await synod.queues.unschedule('nightly')); // false
   * ```
   */
  unschedule(name: string, options?: CallOptions): Promise<boolean>;
  /**
   * Enqueues a run of a schedule now, whatever its `overlap`, and returns the id of the message. The next due time stays.
   * @throws {SynodError} `not-found` if there is no such schedule
   * @example
   * ```ts
   * await synod.queues.schedule('nightly', { cron: '0 3 * * *', queue: 'reports' });
   * const id = await synod.queues.trigger('nightly');
   * ```
   */
  trigger(name: string, options?: CallOptions): Promise<string>;
  /**
   * Returns all schedules with their next due times.
   * @example
   * ```ts
   * for (const { name, nextAtMs } of await synod.queues.schedules()) console.log(name, nextAtMs);
   * ```
   */
  schedules(options?: CallOptions): Promise<Schedule[]>;
  /**
   * Returns the counts of every queue that has keys in the store. The user must be allowed to read `synod/queues/`. The call starts a
   * dispatcher for each queue that stores anything besides its name.
   * @example
   * ```ts
   * for (const { name, waiting, dead } of await synod.queues.list()) console.log(name, waiting, dead);
   * ```
   */
  list(options?: CountOptions): Promise<QueueCounts[]>;
  /**
   * Returns the number of messages in each state. The queue's dispatcher answers without a scan. If the queue exceeds its memory, or it has
   * not read the queue yet, the numbers are lower bounds, with `capped: true`.
   * @example
   * ```ts
   * await synod.queues.enqueue('mail', { to: 'ada' });
   * const { waiting, lagMs } = await synod.queues.counts('mail', { countMax: Infinity });
   * ```
   */
  counts(queue: string, options?: CountOptions): Promise<QueueCounts>;
  /**
   * Returns the first messages without taking them, 20 by default: by due time, then those behind others of a group, then dead letters. With
   * an `id`, it searches the whole queue, unless the selection matches the only message with that id. So do `retry` and `purge`.
   * @example
   * ```ts
   * for (const { id, error } of await synod.queues.peek('mail', { state: 'dead' })) console.log(id, error);
   * ```
   */
  peek<T = unknown>(
    queue: string,
    options?: Selection & { readonly limit?: number | undefined },
  ): Promise<StoredMessage<T>[]>;
  /**
   * Enqueues the dead letters again, or those with one id, with no attempts counted. Returns their number.
   *
   * Each goes to the end of its group. A dead letter that cannot be read stays.
   * @throws {SynodError} `outcome-unknown` if one of its batches fails; call it again
   * @example
   * ```ts
   * console.log(await synod.queues.retry('mail')); // 0
   * ```
   */
  retry(queue: string, options?: Omit<Selection, 'state'>): Promise<number>;
  /**
   * Deletes messages, and frees their ids; by default all but the running ones, which cannot be selected. Returns their number. A message
   * that a worker takes meanwhile stays.
   * @throws {SynodError} `outcome-unknown` if one of its batches fails; call it again
   * @example
   * ```ts
   * await synod.queues.enqueue('mail', { to: 'ada' }, { delayMs: 60_000 });
   * console.log(await synod.queues.purge('mail', { state: 'delayed' })); // 1
   * ```
   */
  purge(queue: string, options?: Selection): Promise<number>;
  /**
   * Deletes the kept results of finished messages, before their time is over. Returns their number.
   * @example
   * ```ts
   * console.log(await synod.queues.purgeResults('mail')); // 0
   * ```
   */
  purgeResults(queue: string, options?: CallOptions): Promise<number>;
}
