import { VALUE_BYTES_MAX } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import type { CallOptions, MessageOptions } from '../api/options';
import type { Enqueued } from '../api/queues';
import type { Transaction, TransactionOptions } from '../api/transactions';
import { checkFunction, checkInteger, invalid, wrong } from '../arguments';
import type { Calls } from '../calls';
import { NOT_FOR_MESSAGES, NOT_FOR_TRANSACTIONS } from '../refused-options';
import { JsonLosses } from '../store/json-losses';
import { timeOf } from '../store/time';
import { checkReadsEnded } from '../store/transactions';
import { toJson } from '../store/values';
import { ById } from './by-id';
import type { ClusterClock } from './cluster-clock';
import { encodeRow, groupTag, idTag, type QueueKeys, type Row } from './layout';
import { add, isInline, withDataStored } from './moves';
import { checkName, ID_BYTES_MAX, keysOf } from './names';
import { INDEXED, withPlace } from './places';
import type { QueuePorts, Store, StoreTransaction } from './ports';
import { DAY_MS, DELAY_MS_MAX, dueTime, type StartTime, startTimeOf } from './start-time';

/** Number of consecutive messages that share a hash tag. Their enqueues, leases and acknowledgements then share batches. */
const RUN_LENGTH = 64;
const OPTIONS = ['delayMs', 'runAt', 'attemptsMax', 'backoffMs', 'id', 'idTtlMs', 'replace', 'group'];

/** Checked arguments of an enqueue. */
interface Request {
  readonly keys: QueueKeys;
  readonly data: string;
  readonly start: StartTime;
  readonly policy: Pick<Row, 'attemptsMax' | 'backoffMs'>;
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
  after(tx: StoreTransaction): Promise<void>;
}

/** Implements `enqueue`, alone and in transactions. */
export class Producer {
  private origin: string | undefined;
  private count = 0;
  /** Time of the latest message without a delay. A new reading of the clock must not put the next one before it. */
  private latestMs = 0;
  private readonly losses = new JsonLosses('enqueue', (text) => this.ports.warn(text));

  constructor(
    private readonly store: Store,
    private readonly ports: QueuePorts,
    private readonly clock: ClusterClock,
    private readonly calls: Calls,
  ) {}

  async enqueue(queue: string, data: unknown, options: unknown): Promise<Enqueued> {
    const request = this.request(queue, data, options);
    const limits = this.calls.steps(options);
    const { keys, start, id = request.uid } = request;
    if (hasReads(request) || !isInline(request.data))
      return {
        id,
        duplicate: (await this.store.transaction((tx) => this.writeAll(tx, [request], limits), limits())) === 0,
      };
    const isDelayed = start.delayMs > 0 || start.runAtMs > 0;
    const nowMs = (isDelayed ? undefined : this.clock.recentMs()) ?? (await this.clock.read(limits()));
    const dueAtMs = isDelayed ? dueTime(start, nowMs) : (this.latestMs = Math.max(this.latestMs, nowMs));
    const row = rowOf(request, nowMs);
    await this.store.kv.put(keys.dueAt(dueAtMs, row.name), encodeRow(row), limits());
    return { id, duplicate: false };
  }

  /** Runs a transaction of the store that also has `enqueue` and `cancel`. */
  async transaction<T>(
    work: (tx: Transaction) => T | Promise<T>,
    options?: TransactionOptions,
    frame?: Frame,
  ): Promise<T> {
    checkFunction(work, 'the work of a transaction');
    const limits = this.calls.steps(options, NOT_FOR_TRANSACTIONS);
    return this.store.transaction(async (tx) => {
      /** Messages that need reads. `enqueue` returns nothing to await, so they are written before a cancel, or at the end. */
      let deferred: Request[] | undefined = [];
      /** End of the last cancel. Cancels run one at a time, because they may share a group. */
      let cancelling: Promise<boolean> | undefined;
      let cancelCount = 0;
      const enqueue = (queue: string, data: unknown, given?: MessageOptions): void => {
        if (deferred === undefined) throw ended();
        const request = this.request(queue, data, given);
        if (hasReads(request)) {
          deferred.push(request);
          return;
        }
        const row = withDataStored(tx, request.keys, rowOf(request, timeOf(tx.timestamp)));
        tx.put(request.keys.dueAt(dueTime(request.start, row.enqueuedAtMs), row.name), encodeRow(row));
      };
      const cancel = async (queue: string, id: string): Promise<boolean> => {
        if (deferred === undefined) throw ended();
        const messages = new ById(this.store, keysOf(queue), limits);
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
        const result = await work(Object.assign(tx, { enqueue, cancel }));
        if (cancelCount > 0) throw unawaited();
        checkReadsEnded(tx);
        // A cancel that failed may have written a part, so the transaction fails even if its function caught the error.
        if (cancelling !== undefined) await cancelling;
        if (frame !== undefined) await frame.after(tx);
        while (deferred.length > 0) await this.writeAll(tx, deferred.splice(0), limits);
        return result;
      } finally {
        deferred = undefined;
      }
    }, options);
  }

  /** Returns a name that no other message has, for `Row.name`. */
  name(group: string | undefined): string {
    const { uid, tag } = this.next();
    return uid + (group === undefined ? tag : groupTag(group));
  }

  /** Writes messages in their order, after one round of reads for all of them. Returns the number that were no duplicates. */
  private async writeAll(
    tx: StoreTransaction,
    requests: readonly Request[],
    limits: () => CallOptions,
  ): Promise<number> {
    await Promise.all(requests.flatMap(readsOf).map((key) => tx.get(key)));
    let count = 0;
    for (const request of requests) if (await this.write(tx, request, limits)) count++;
    return count;
  }

  /** Writes a message. Returns false, and writes nothing, if it is a duplicate. */
  private async write(tx: StoreTransaction, request: Request, limits: () => CallOptions): Promise<boolean> {
    const { keys, id, idTtlMs, replace } = request;
    const nowMs = timeOf(tx.timestamp);
    const dueAtMs = dueTime(request.start, nowMs);
    let row = rowOf(request, nowMs);
    if (id !== undefined) {
      if (replace) await new ById(this.store, keys, limits).cancel(tx, id);
      else if ((await tx.get(keys.id(id))) !== undefined) return false;
      tx.put(keys.id(id), INDEXED, { ttlMs: Math.min(dueAtMs - nowMs, DELAY_MS_MAX) + idTtlMs });
      row = await withPlace(tx, keys, row);
    }
    await add(tx, keys, withDataStored(tx, keys, row), dueAtMs);
    return true;
  }

  private next(): Pick<Request, 'uid' | 'tag'> {
    const origin = (this.origin ??= this.ports.random.bytes(9).toString('base64url'));
    const count = this.count++;
    const run = Math.floor(count / RUN_LENGTH) % 1_296;
    return { uid: count.toString(36).padStart(9, '0') + origin, tag: `{${origin.slice(0, 2)}${run.toString(36)}}` };
  }

  private request(queue: unknown, value: unknown, options: unknown = {}): Request {
    const keys = keysOf(queue);
    this.calls.check(options, NOT_FOR_MESSAGES, OPTIONS);
    const { id, idTtlMs = DAY_MS, replace = false, group } = options as MessageOptions;
    const [start, policy] = [startTimeOf(options as MessageOptions), policyOf(options as MessageOptions)];
    checkInteger(idTtlMs, 'idTtlMs', 1, DELAY_MS_MAX);
    if (id !== undefined) checkName(id, 'id', ID_BYTES_MAX);
    if (typeof replace !== 'boolean') throw wrong(replace, 'replace', 'true or false');
    if (replace && id === undefined) throw invalid('replace needs the id of the message');
    if (group !== undefined) checkName(group, 'group', ID_BYTES_MAX);
    const data = dataOf(value, VALUE_BYTES_MAX);
    this.losses.check(value, data);
    const { uid, tag: runTag } = this.next();
    const tag = group !== undefined ? groupTag(group) : id !== undefined ? idTag(id) : runTag;
    return { keys, data, start, policy, id, idTtlMs, replace, group, uid, tag };
  }
}

/** Converts the data of a message to JSON. Undefined becomes null. */
export function dataOf(value: unknown, bytesMax: number): string {
  if (typeof value === 'function' || typeof value === 'symbol')
    throw invalid(`the message is a ${typeof value}, which JSON cannot represent`);
  const data = toJson(value ?? null);
  if (data.length * 3 <= bytesMax || Buffer.byteLength(data) <= bytesMax) return data;
  const advice = 'store the data elsewhere, and send its key';
  throw invalid(`the message has ${Buffer.byteLength(data)} bytes as JSON: at most ${bytesMax}; ${advice}`);
}

function policyOf({ attemptsMax, backoffMs }: MessageOptions): Request['policy'] {
  // JSON has no `Infinity`.
  if (attemptsMax === Infinity) return policyOf({ attemptsMax: Number.MAX_SAFE_INTEGER, backoffMs });
  if (attemptsMax !== undefined) checkInteger(attemptsMax, 'attemptsMax', 1);
  if (backoffMs !== undefined) checkInteger(backoffMs, 'backoffMs', 0, DAY_MS);
  return { attemptsMax, backoffMs };
}

function hasReads({ id, group }: Request): boolean {
  return id !== undefined || group !== undefined;
}

function rowOf({ uid, tag, id = uid, group, policy, data }: Request, enqueuedAtMs: number): Row {
  return { id, name: uid + tag, enqueuedAtMs, attempts: 0, group, ...policy, data };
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
