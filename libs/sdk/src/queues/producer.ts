import type { DispatchClient } from '@synod/dispatch';
import { VALUE_BYTES_MAX } from '@synod/messages';
import {
  dueTime,
  groupTag,
  idTag,
  isInline,
  isTagged,
  type QueueKeys,
  type Row,
  type StartTime,
  type Steps,
  transitions,
} from '@synod/queues';
import { SynodError, UNLIMITED } from '@synod/runtime';
import { perform, planOf, type TransitionPlan } from '@synod/store-client';
import type { CallOptions, MessageOptions } from '../api/options';
import type { Enqueued } from '../api/queues';
import type { Transaction, TransactionOptions } from '../api/transactions';
import { checkFunction, checkInteger, checkObject, invalid, wrong } from '../arguments';
import type { Calls } from '../calls';
import { guard } from '../signatures/guard';
import { TRANSACTION } from '../signatures/signatures';
import { timeOf } from '../store/time';
import { checkReadsEnded } from '../store/transactions';
import { ById } from './by-id';
import type { ClusterClock } from './cluster-clock';
import { checkName, ID_BYTES_MAX, keysOf } from './names';
import { QUEUE_RANGES } from './option-ranges';
import { payloadOf, requireTags } from './payloads';
import type { QueuePorts, Store, StoreTransaction } from './ports';
import { DAY_MS, DELAY_MS_MAX, startTimeOf } from './start-time';

/** Number of consecutive messages that share a hash tag. Their enqueues, leases and acknowledgements then share batches. */
const RUN_LENGTH = 1_024;
const PRIORITY_MAX = 2 ** 31 - 1;
/** Average number of enqueues after which a client makes sure that the queue has a dispatcher, so that no worker must wait for it to load. */
const WAKE_EVERY = 997;

/** Checked arguments of an enqueue. */
interface Request {
  readonly keys: QueueKeys;
  readonly data: string;
  readonly start: StartTime;
  readonly policy: Pick<Row, 'attemptsMax' | 'backoffMs' | 'priority' | 'limitKey' | 'resultTtlMs'>;
  readonly id: string | undefined;
  readonly idTtlMs: number;
  readonly replace: boolean;
  readonly group: string | undefined;
  /** Unique text that sorts in the order of this client's calls. */
  readonly uid: string;
  readonly tag: string;
}

/** Steps of a transaction around the application's function. */
interface Frame {
  before(tx: StoreTransaction): Promise<void>;
  after(tx: StoreTransaction, result: unknown): Promise<void>;
}

/** Implements `enqueue`, alone and in transactions. */
export class Producer {
  private origin: string | undefined;
  private count = 0;
  /** Time of the latest message without a delay. A new reading of the clock must not put the next one before it. */
  private latestMs = 0;
  private readonly outside: Transaction['outside'] = async (work) => {
    checkFunction(work, 'the work outside a transaction');
    return this.ports.outside.deliberately(work);
  };

  constructor(
    private readonly store: Store,
    private readonly dispatch: DispatchClient,
    private readonly ports: QueuePorts,
    private readonly clock: ClusterClock,
    private readonly calls: Calls,
  ) {}

  async enqueue(queue: string, data: unknown, options: unknown): Promise<Enqueued> {
    const request = this.request(queue, data, options);
    const limits = this.calls.steps(options);
    if (isTagged(request.data)) await requireTags(this.store, request.data, limits);
    const plan = await this.planAlone(request, limits);
    const call = this.calls.begin(limits());
    const { isDone } = await this.store.executor.commitPlan(
      plan,
      async (tx) => (await this.writeAll(this.store.open(tx), [request], limits)) > 0,
      call,
    );
    return { id: request.id ?? request.uid, duplicate: !isDone };
  }

  /** Adds a message in a transaction. Unlike `tx.enqueue`, it waits for its reads, and so knows whether the message is a duplicate. */
  async enqueueIn(
    tx: StoreTransaction,
    queue: string,
    data: unknown,
    options: MessageOptions,
    limits: () => CallOptions,
  ): Promise<Enqueued> {
    const request = this.request(queue, data, options);
    await requireTags(this.store, request.data, limits);
    return { id: request.id ?? request.uid, duplicate: (await this.writeAll(tx, [request], limits)) === 0 };
  }

  /** Runs a transaction of the store that also has `enqueue` and `cancel`. */
  async transaction<T>(
    work: (tx: Transaction) => T | Promise<T>,
    options?: TransactionOptions,
    frame?: Frame,
  ): Promise<T> {
    checkFunction(work, 'the work of a transaction');
    const limits = this.calls.steps(options);
    const run = async (tx: StoreTransaction): Promise<T> => {
      /** Messages that need reads. `enqueue` returns nothing to await, so they are written before a cancel, or at the end. */
      let deferred: Request[] | undefined = [];
      /** End of the last cancel. Cancels run one at a time, because they may share a group. */
      let cancelling: Promise<boolean> | undefined;
      let cancelCount = 0;
      /** Payload of some message with tags. `enqueue` cannot wait for the version of the store, so the check comes at the end. */
      let tagged: string | undefined;
      const enqueue = (queue: string, data: unknown, given?: MessageOptions): void => {
        if (deferred === undefined) throw ended();
        const request = this.request(queue, data, given);
        if (isTagged(request.data)) tagged = request.data;
        this.checkStart(request);
        const plan = planOf(enqueueOf(request, timeOf(tx.buffered.readTs)), []);
        if (plan === undefined) deferred.push(request);
        else tx.buffered.writeAll(plan.writes);
      };
      const cancel = async (queue: string, id: string): Promise<boolean> => {
        if (deferred === undefined) throw ended();
        const messages = new ById(this.store, keysOf(queue, this.store.namespace), limits);
        checkName(id, 'id', ID_BYTES_MAX);
        const earlier = deferred.splice(0);
        cancelCount++;
        cancelling = Promise.resolve(cancelling).then(async () => {
          await this.writeAll(tx, earlier, limits);
          return messages.cancel(tx, id);
        });
        return cancelling.finally(() => cancelCount--);
      };
      try {
        if (frame !== undefined) await frame.before(tx);
        const own = tx.within(this.store.namespace.keys);
        const result = await work(
          guard(this.calls, TRANSACTION, Object.assign(own, { enqueue, cancel, outside: this.outside })),
        );
        if (cancelCount > 0) throw unawaited();
        checkReadsEnded(own);
        // A cancel that failed may have written a part, so the transaction fails even if its function caught the error.
        if (cancelling !== undefined) await cancelling;
        if (frame !== undefined) await frame.after(tx, result);
        while (deferred.length > 0) await this.writeAll(tx, deferred.splice(0), limits);
        deferred = undefined;
        if (tagged !== undefined) await requireTags(this.store, tagged, limits);
        return result;
      } finally {
        deferred = undefined;
      }
    };
    return this.store.transaction(run, options);
  }

  /** Returns a name that no other message has, for `Row.name`. */
  name(group: string | undefined): string {
    const { uid, tag } = this.next();
    return uid + (group === undefined ? tag : groupTag(group));
  }

  /** Plans the one write that adds a message. Returns undefined if the message needs a transaction. */
  private async planAlone(request: Request, limits: () => CallOptions): Promise<TransitionPlan | undefined> {
    const { start, id, group, replace, policy } = request;
    // A transaction brings its own time, so a message that needs one must not wait for the clock first.
    if (group !== undefined || !isInline(request.data)) return undefined;
    if (id !== undefined && (replace || policy.resultTtlMs !== undefined)) return undefined;
    const isDelayed = start.delayMs > 0 || start.runAtMs > 0;
    const nowMs = (isDelayed ? undefined : this.clock.recentMs()) ?? (await this.clock.read(limits()));
    this.checkStart(request);
    const dueAtMs = isDelayed ? dueTime(start, nowMs) : (this.latestMs = Math.max(this.latestMs, nowMs));
    // The write assumes that the queue does not know the id.
    const absent = readsOf(request).map((key) => ({ key: Buffer.from(key), value: undefined, version: 0n }));
    return planOf(enqueueOf(request, nowMs, dueAtMs), absent);
  }

  /** Writes messages in their order, after one round of reads for all of them. Returns the number that were no duplicates. */
  private async writeAll(
    tx: StoreTransaction,
    requests: readonly Request[],
    limits: () => CallOptions,
  ): Promise<number> {
    for (const request of requests) this.checkStart(request);
    await Promise.all(requests.flatMap(readsOf).map((key) => tx.get(key)));
    let count = 0;
    for (const request of requests) {
      const { keys, id, replace } = request;
      if (replace && id !== undefined) await new ById(this.store, keys, limits).cancel(tx, id);
      if (await perform(tx.buffered, enqueueOf(request, timeOf(tx.buffered.readTs)))) count++;
    }
    return count;
  }

  /** Refuses a due time that would come early. The caller must have taken a timestamp. */
  private checkStart({ start: { runAtMs } }: Request): void {
    if (runAtMs > 0) this.store.futureTimes.check(runAtMs, 'the due time', 'pass a delay');
  }

  private next(): Pick<Request, 'uid' | 'tag'> {
    const origin = (this.origin ??= this.ports.random.bytes(9).toString('base64url'));
    const count = this.count++;
    const run = Math.floor(count / RUN_LENGTH) % 1_296;
    return { uid: count.toString(36).padStart(9, '0') + origin, tag: `{${origin.slice(0, 2)}${run.toString(36)}}` };
  }

  private request(queue: unknown, value: unknown, options: unknown = {}): Request {
    const keys = keysOf(queue, this.store.namespace);
    checkObject(options, 'options');
    const { id: given, idTtlMs = DAY_MS, replace = false, group } = options as MessageOptions;
    const [start, policy] = [startTimeOf(options), policyOf(options)];
    checkInteger(idTtlMs, 'idTtlMs', ...QUEUE_RANGES.idTtlMs);
    if (given !== undefined) checkName(given, 'id', ID_BYTES_MAX);
    if (typeof replace !== 'boolean') throw wrong(replace, 'replace', 'true or false');
    if (replace && given === undefined) throw invalid('replace needs the id of the message');
    if (given === undefined && options['idTtlMs'] !== undefined)
      throw invalid('idTtlMs drops duplicates only by their id; pass an id, or leave idTtlMs out');
    if (group !== undefined) checkName(group, 'group', ID_BYTES_MAX);
    const data = payloadOf(value, VALUE_BYTES_MAX);
    const { uid, tag: runTag } = this.next();
    if (this.count % WAKE_EVERY === 0) this.dispatch.count(keys, UNLIMITED).catch(() => undefined);
    // A result is awaited through the index of ids.
    const id = given ?? (policy.resultTtlMs === undefined ? undefined : uid);
    const tag = group !== undefined ? groupTag(group) : id !== undefined ? idTag(id) : runTag;
    return { keys, data, start, policy, id, idTtlMs, replace, group, uid, tag };
  }
}

function policyOf({
  attemptsMax: attempts,
  backoffMs,
  priority,
  limitKey,
  resultTtlMs,
}: MessageOptions): Request['policy'] {
  // JSON has no `Infinity`.
  const attemptsMax = attempts === Infinity ? Number.MAX_SAFE_INTEGER : attempts;
  if (attemptsMax !== undefined) checkInteger(attemptsMax, 'attemptsMax', ...QUEUE_RANGES.attemptsMax);
  if (backoffMs !== undefined) checkInteger(backoffMs, 'backoffMs', ...QUEUE_RANGES.backoffMs);
  if (priority !== undefined) checkInteger(priority, 'priority', -PRIORITY_MAX, PRIORITY_MAX);
  if (limitKey !== undefined) checkName(limitKey, 'limitKey', ID_BYTES_MAX);
  if (resultTtlMs !== undefined) checkInteger(resultTtlMs, 'resultTtlMs', ...QUEUE_RANGES.resultTtlMs);
  return { attemptsMax, backoffMs, priority, limitKey, resultTtlMs };
}

function enqueueOf(request: Request, nowMs: number, dueAtMs = dueTime(request.start, nowMs)): Steps<boolean> {
  const { keys, uid, tag, id, idTtlMs, replace, group, policy, data } = request;
  const row = { id: id ?? uid, name: uid + tag, enqueuedAtMs: nowMs, attempts: 0, group, ...policy, data };
  if (id === undefined) return transitions.enqueue(keys, row, dueAtMs);
  const ttlMs = Math.min(dueAtMs - nowMs, DELAY_MS_MAX) + idTtlMs;
  return transitions.enqueue(keys, { ...row, indexed: true }, dueAtMs, { ttlMs, replace });
}

function readsOf({ keys, id, group }: Request): string[] {
  return [
    ...(id === undefined ? [] : [keys.id(id), keys.place(id)]),
    ...(group === undefined ? [] : [keys.group(group)]),
  ];
}

function unawaited(): SynodError {
  return new SynodError(
    'failed-precondition',
    "the transaction's function returned before its cancel had ended; await it; nothing was written",
  );
}

function ended(): SynodError {
  return new SynodError('failed-precondition', 'the transaction has ended; use it before its function returns');
}
