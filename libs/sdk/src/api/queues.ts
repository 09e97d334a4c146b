import type { JobOptions } from './jobs';
import type { CallOptions, MessageOptions } from './options';
import type { Transaction, TransactionOptions } from './transactions';

/** Result of `Queues.enqueue`. */
export interface Enqueued {
  /** Id of the message: the given one, or a new one. */
  readonly id: string;
  /** Whether the message was dropped, because the queue remembers its id. */
  readonly duplicate: boolean;
}

/** One attempt at a message, as its handler sees it. The fields may be destructured. */
export interface Message<T = unknown> {
  readonly id: string;
  readonly data: T;
  readonly group: string | undefined;
  /** Number of this attempt, from 1. */
  readonly attempt: number;
  /** Cluster's time of the enqueue, in milliseconds since 1970. For the message of a schedule, the due time. */
  readonly enqueuedAtMs: number;
  /** Signal that aborts when the attempt is over: its lease is lost, its time is up, or `close` has stopped waiting. */
  readonly signal: AbortSignal;
  /**
   * Runs a transaction that also acknowledges the message, so its writes take effect exactly once. Only one such transaction can commit.
   * @throws the errors of `Synod.transaction`; {SynodError} `failed-precondition` if the attempt is over or the message is acknowledged
   */
  readonly transaction: <R>(work: (tx: Transaction) => R | Promise<R>, options?: TransactionOptions) => Promise<R>;
}

/**
 * Function that processes a message. Returning acknowledges the message, and throwing fails the attempt. A `PermanentError` or a
 * `RetryLaterError` chooses what follows.
 */
export type Handler<T = unknown> = (message: Message<T>) => unknown;

/** Options of `Queues.work`. */
export interface WorkOptions {
  /** Maximum number of handlers that run at a time; 1 by default. */
  readonly concurrency?: number | undefined;
  /** Number of attempts after which a message becomes a dead letter; 5 by default. An attempt whose worker died counts. */
  readonly attemptsMax?: number | undefined;
  /** Pause before the second attempt; 1,000 by default. It doubles with each attempt up to an hour, plus up to a quarter at random. */
  readonly backoffMs?: number | undefined;
  /** Time after which other workers take the messages of a silent worker; 30,000 by default, at least 1,000. */
  readonly leaseMs?: number | undefined;
  /** Time limit of one attempt; ten minutes by default. May be `Infinity`. */
  readonly timeoutMs?: number | undefined;
  /** Signal that closes the worker. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Function that receives the error of each failed attempt with its message, and the worker's own errors, such as a missing right, without
   * one. The worker goes on. By default, dead letters and the worker's own errors become process warnings, and an error after the handler's
   * transaction has committed becomes an unhandled rejection.
   */
  readonly onError?: ((error: unknown, message?: Pick<Message, 'id' | 'attempt'>) => void) | undefined;
}

/** Consumer of one queue. */
export interface Worker extends AsyncDisposable {
  /**
   * Takes no more messages, and waits for the running handlers and their acknowledgements. After `timeoutMs`, by default 30,000, it aborts
   * their signals and returns their messages to the queue. Those attempts do not count.
   */
  close(options?: Pick<CallOptions, 'timeoutMs'>): Promise<void>;
}

/** `waiting` is due, or behind another message of its group. `delayed` is not due yet, also between two attempts. */
export type MessageState = 'waiting' | 'delayed' | 'running' | 'dead';

/** Message as the store has it. */
export interface StoredMessage<T = unknown> {
  readonly id: string;
  readonly state: MessageState;
  readonly data: T;
  readonly group: string | undefined;
  /** Number of attempts that have begun. */
  readonly attempts: number;
  readonly enqueuedAtMs: number;
  /** Time from which the message may run. For a dead letter, the time of its last failure. */
  readonly dueAtMs: number;
  /** Error of the last failed attempt, with its stack and its causes; at most 2,000 characters. */
  readonly error: string | undefined;
  readonly priority?: number | undefined;
  readonly limitKey?: string | undefined;
}

/** Number of messages of a queue in each state, at one moment. */
export interface QueueCounts extends Readonly<Record<MessageState, number>> {
  readonly name: string;
  /** Whether counting stopped at `countMax` or at the memory of the queue's dispatcher, so that the numbers are lower bounds. */
  readonly capped: boolean;
  /** Time for which the oldest waiting message has been due, also behind others of its group; 0 if none waits. */
  readonly lagMs: number;
  readonly paused: boolean;
}

/** At most `max` attempts start within any `perMs` milliseconds. `max` is at most 100,000, and `perMs` at most a day. */
export interface Rate {
  readonly max: number;
  readonly perMs: number;
}

/** Limits over all workers. */
export interface QueueLimits {
  /** Maximum number of messages that run at a time. */
  readonly concurrency?: number | undefined;
  readonly rate?: Rate | undefined;
}

/** Settings of a queue as the store has them. */
export interface QueueSettings extends QueueLimits {
  readonly paused: boolean;
  /** Limits for the messages of each `limitKey`. They do not apply to messages without one. */
  readonly perKey?: QueueLimits | undefined;
  /** Age at which workers delete a dead letter. By default it stays. */
  readonly deadLetterTtlMs?: number | undefined;
}

/** Changes of `QueueLimits`. A missing field keeps its limit, and null removes it. */
export interface LimitChanges {
  readonly concurrency?: number | null | undefined;
  readonly rate?: Rate | null | undefined;
}

/** Changes of `QueueSettings`. A missing field keeps its setting, and null removes it. Unknown fields are refused. */
export interface QueueChanges extends LimitChanges, CallOptions {
  readonly perKey?: LimitChanges | null | undefined;
  readonly deadLetterTtlMs?: number | null | undefined;
}

/** Options of `Queues.list` and `Queues.counts`. */
export interface CountOptions extends CallOptions {
  /**
   * Number of live messages, and of dead letters, up to which the call reads the rows. By default it asks the queue's dispatcher instead.
   * With `Infinity`, it reads the rows only if that answer is capped.
   */
  readonly countMax?: number | undefined;
}

/** Choice of messages. Unknown fields are refused. */
export interface Selection extends CallOptions {
  /** State of the messages. Leave it out for all states; `undefined` is refused. */
  readonly state?: MessageState;
  /** Id of the messages. Leave it out for all ids; `undefined` is refused. */
  readonly id?: string;
}

/** Times of a schedule. */
export interface ScheduleTimes extends CallOptions {
  /** Cron line of five fields, or of six with the seconds first; or a name such as `@daily`. */
  readonly cron: string;
  /** IANA time zone; `UTC` by default. */
  readonly timeZone?: string | undefined;
  /**
   * Rule for due times that are over a minute late, because no process ran. `latest`, the default, drops each that a later due time has
   * overtaken. `all` enqueues every one.
   */
  readonly missed?: 'latest' | 'all' | undefined;
  /**
   * Rule for a due time at which the last run still waits or runs. `allow`, the default, enqueues another. `skip` leaves the time out. The
   * run of a job lasts until the job has ended.
   */
  readonly overlap?: 'allow' | 'skip' | undefined;
}

/** Schedule that enqueues `data` in `queue`, or that starts a job or a pipeline. Each run has its due time as the option `time` of `jobs.run`. */
export type ScheduleOptions = ScheduleTimes &
  (
    | { readonly queue: string; readonly data?: unknown; readonly group?: string | undefined }
    | { readonly job: { readonly program: string } & Omit<JobOptions, keyof CallOptions | 'requestId' | 'time'> }
  );

/** Schedule as the store has it. */
export interface Schedule {
  readonly name: string;
  readonly cron: string;
  readonly timeZone: string;
  readonly missed: 'latest' | 'all';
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
  readonly acknowledged: number;
  /** Number of failed attempts after which the message waits for another. */
  readonly retried: number;
  /** Number of messages that the workers have made dead letters. */
  readonly dead: number;
  readonly leasesLost: number;
}

/**
 * Durable queues in the sharded store. A handler runs at least once for each message, and its `transaction` commits at most once. A name is
 * any text of 1 to 100 bytes, and `data` at most 1 MiB of JSON values, Dates, bigints and bytes, as in a record. So is a result.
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
   * @throws {SynodError} `invalid-argument` for data that would not arrive as it is, such as a promise, a `Map` or `undefined`
   */
  enqueue(queue: string, data: unknown, options?: MessageOptions & CallOptions): Promise<Enqueued>;
  /**
   * Returns the latest message with an id; undefined if it is done or gone. For an id that the enqueue was given, the cost does not depend
   * on the length of the queue.
   */
  get<T = unknown>(queue: string, id: string, options?: CallOptions): Promise<StoredMessage<T> | undefined>;
  /** Deletes the latest message with an id, and frees the id. Returns false if the message runs, is a dead letter or is gone. */
  cancel(queue: string, id: string, options?: CallOptions): Promise<boolean>;
  /**
   * Waits until the latest message with an id is done, by default without a time limit. Returns the value of the handler's `transaction` if
   * that acknowledged the message, and otherwise that of the handler. The enqueue must have set `resultTtlMs`.
   * @throws {SynodError} `failed-precondition` with the handler's error for a dead letter; `not-found` if there is no such message or result
   */
  result<T = unknown>(queue: string, id: string, options?: CallOptions): Promise<T>;
  /** Changes the settings of a queue for all its workers, and returns them. The call is safe to repeat. */
  configure(queue: string, changes: QueueChanges): Promise<QueueSettings>;
  settings(queue: string, options?: CallOptions): Promise<QueueSettings>;
  /** Lets no worker take a message until `resume`. Running messages, enqueues and schedules go on. */
  pause(queue: string, options?: CallOptions): Promise<void>;
  resume(queue: string, options?: CallOptions): Promise<void>;
  /** Starts a worker, which runs until it or the connection is closed. */
  work<T = unknown>(queue: string, options: WorkOptions, handler: Handler<T>): Worker;
  work<T = unknown>(queue: string, handler: Handler<T>): Worker;
  /**
   * Creates or replaces a schedule. A repeated call with the same times keeps the next due time, so every process may call it at its start.
   * The connections that have called it, and the workers of its queue, enqueue one message for each due time between them.
   * @throws {SynodError} `invalid-argument` for a wrong cron line or time zone, and for a line that is never due; `already-exists` if
   * the name belongs to a schedule of another queue
   */
  schedule(name: string, options: ScheduleOptions): Promise<Schedule>;
  /** Removes a schedule. Returns false if there is none. Messages that it has enqueued stay. */
  unschedule(name: string, options?: CallOptions): Promise<boolean>;
  /**
   * Enqueues a run of a schedule now, whatever its `overlap`, and returns the id of the message. The next due time stays.
   * @throws {SynodError} `not-found` if there is no such schedule
   */
  trigger(name: string, options?: CallOptions): Promise<string>;
  schedules(options?: CallOptions): Promise<Schedule[]>;
  /** Returns the counts of every queue that has keys in the store. */
  list(options?: CountOptions): Promise<QueueCounts[]>;
  counts(queue: string, options?: CountOptions): Promise<QueueCounts>;
  /** Returns the first messages without taking them, 20 by default: by due time, then those behind others of a group, then dead letters. */
  peek<T = unknown>(
    queue: string,
    options?: Selection & { readonly limit?: number | undefined },
  ): Promise<StoredMessage<T>[]>;
  /** Enqueues the dead letters again, or those with one id, with no attempts counted. Returns their number. */
  retry(queue: string, options?: Omit<Selection, 'state'>): Promise<number>;
  /** Deletes messages, and frees their ids; by default all but the running ones, which cannot be selected. Returns their number. */
  purge(queue: string, options?: Selection): Promise<number>;
  /** Deletes the kept results of finished messages, before their time is over. Returns their number. */
  purgeResults(queue: string, options?: CallOptions): Promise<number>;
}
