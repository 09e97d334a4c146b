import { VALUE_BYTES_MAX } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import type { MessageOptions } from '../api/options';
import type { Enqueued } from '../api/queues';
import type { Transaction, TransactionOptions } from '../api/transactions';
import { checkFunction, checkInteger, invalid } from '../arguments';
import type { Calls } from '../calls';
import { NOT_FOR_MESSAGES } from '../refused-options';
import { JsonLosses } from '../store/json-losses';
import { timeOf } from '../store/time';
import { checkReadsEnded } from '../store/transactions';
import { toJson } from '../store/values';
import type { ClusterClock } from './cluster-clock';
import { encodeRow, groupTag, idTag, type QueueKeys, type Row } from './layout';
import { add, isInline, withDataStored } from './moves';
import { checkName, ID_BYTES_MAX, keysOf } from './names';
import type { QueuePorts, Store, StoreTransaction } from './ports';
import { DAY_MS, DELAY_MS_MAX, dueTime, type StartTime, startTimeOf } from './start-time';

/** Number of consecutive messages that share a hash tag. Their enqueues, leases and acknowledgements then share batches. */
const RUN_LENGTH = 64;
const OPTIONS = ['delayMs', 'runAt', 'attemptsMax', 'backoffMs', 'id', 'idTtlMs', 'group'];

/** Checked arguments of an enqueue. */
interface Request {
  readonly keys: QueueKeys;
  readonly data: string;
  readonly start: StartTime;
  readonly policy: Pick<Row, 'attemptsMax' | 'backoffMs'>;
  readonly id: string | undefined;
  readonly idTtlMs: number;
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
      return { id, duplicate: !(await this.store.transaction((tx) => write(tx, request), limits())) };
    const isDelayed = start.delayMs > 0 || start.runAtMs > 0;
    const nowMs = (isDelayed ? undefined : this.clock.recentMs()) ?? (await this.clock.read(limits()));
    const dueAtMs = isDelayed ? dueTime(start, nowMs) : (this.latestMs = Math.max(this.latestMs, nowMs));
    const row = rowOf(request, nowMs);
    await this.store.kv.put(keys.dueAt(dueAtMs, row.name), encodeRow(row), limits());
    return { id, duplicate: false };
  }

  /** Runs a transaction of the store that also has `enqueue`. */
  async transaction<T>(
    work: (tx: Transaction) => T | Promise<T>,
    options?: TransactionOptions,
    frame?: Frame,
  ): Promise<T> {
    checkFunction(work, 'the work of a transaction');
    return this.store.transaction(async (tx) => {
      /** Messages that need reads. `enqueue` returns nothing to await, so they are written when the function has returned. */
      let deferred: Request[] | undefined = [];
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
      try {
        if (frame !== undefined) await frame.before(tx);
        const result = await work(Object.assign(tx, { enqueue }));
        checkReadsEnded(tx);
        if (frame !== undefined) await frame.after(tx);
        while (deferred.length > 0) await writeAll(tx, deferred.splice(0));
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

  private next(): Pick<Request, 'uid' | 'tag'> {
    const origin = (this.origin ??= this.ports.random.bytes(9).toString('base64url'));
    const count = this.count++;
    const run = Math.floor(count / RUN_LENGTH) % 1_296;
    return { uid: count.toString(36).padStart(9, '0') + origin, tag: `{${origin.slice(0, 2)}${run.toString(36)}}` };
  }

  private request(queue: unknown, value: unknown, options: unknown = {}): Request {
    const keys = keysOf(queue);
    this.calls.check(options, NOT_FOR_MESSAGES, OPTIONS);
    const { id, idTtlMs = DAY_MS, group } = options as MessageOptions;
    const [start, policy] = [startTimeOf(options as MessageOptions), policyOf(options as MessageOptions)];
    checkInteger(idTtlMs, 'idTtlMs', 1, DELAY_MS_MAX);
    if (id !== undefined) checkName(id, 'id', ID_BYTES_MAX);
    if (group !== undefined) checkName(group, 'group', ID_BYTES_MAX);
    const data = dataOf(value, VALUE_BYTES_MAX);
    this.losses.check(value, data);
    const { uid, tag: runTag } = this.next();
    const tag = group !== undefined ? groupTag(group) : id !== undefined ? idTag(id) : runTag;
    return { keys, data, start, policy, id, idTtlMs, group, uid, tag };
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

/** Writes messages in their order, after one round of reads for all of them. */
async function writeAll(tx: StoreTransaction, requests: readonly Request[]): Promise<void> {
  await Promise.all(requests.flatMap(readsOf).map((key) => tx.get(key)));
  for (const request of requests) await write(tx, request);
}

function readsOf({ keys, id, group }: Request): string[] {
  return [...(id === undefined ? [] : [keys.id(id)]), ...(group === undefined ? [] : [keys.group(group)])];
}

/** Writes a message. Returns false, and writes nothing, if the queue remembers its id. */
async function write(tx: StoreTransaction, request: Request): Promise<boolean> {
  const { keys, id, idTtlMs } = request;
  const nowMs = timeOf(tx.timestamp);
  const dueAtMs = dueTime(request.start, nowMs);
  if (id !== undefined) {
    if ((await tx.get(keys.id(id))) !== undefined) return false;
    tx.put(keys.id(id), '', { ttlMs: Math.min(dueAtMs - nowMs, DELAY_MS_MAX) + idTtlMs });
  }
  await add(tx, keys, withDataStored(tx, keys, rowOf(request, nowMs)), dueAtMs);
  return true;
}

function ended(): SynodError {
  return new SynodError('failed-precondition', 'the transaction has ended; enqueue before its function returns');
}
