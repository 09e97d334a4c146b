import { BATCH_OPERATIONS_MAX } from '@synod/messages';
import { rowText } from '@synod/records';
import {
  abortError,
  type Call,
  type Cancel,
  type Clock,
  type Delivery,
  gaveUp,
  onAbort,
  pipelineDepth,
  ServiceTime,
  SynodError,
  type Timers,
  type Traced,
  type Tracer,
  waitedTooLong,
} from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import type { Routing } from '../../routing/routing';
import type { ShardRouter } from '../shard-router';
import { Waves } from './waves';

/** Operations that travel to a shard in one request. */
export interface Batch<Op> {
  readonly shard: ShardId;
  readonly operations: readonly Op[];
  /** Whether the shard should wait for locked keys instead of answering `locked` immediately. */
  readonly wait: boolean;
  /** Limit of the request, which is the latest deadline of its operations. */
  readonly call: Call;
  readonly delivery: Delivery;
}

/** Sends a batch and returns its results in order. If there are fewer results than operations, the remaining operations did not run. */
export type SendBatch<Op, Result> = (batch: Batch<Op>) => Promise<readonly (Result | 'locked')[]>;

/** Operation of one caller, from the call until its result. */
interface Entry<Op, Result> extends Traced {
  shard: ShardId;
  readonly key: Buffer;
  readonly operation: Op;
  readonly bytes: number;
  readonly call: Call;
  readonly resolve: (result: Result) => void;
  readonly reject: (error: unknown) => void;
  cancelAbort: Cancel | undefined;
  /** Progress of the request that carries the operation; undefined while the operation is queued. */
  delivery: Delivery | undefined;
  /** Whether the shard has answered that the key is locked. */
  wasLocked: boolean;
  hasEnded: boolean;
}

/** Queue identifier: either a shard number, or a locked key that has its own queue. */
type QueueName = ShardId | string;

interface Queue<Op, Result> {
  readonly name: QueueName;
  readonly shard: ShardId;
  readonly entries: Entry<Op, Result>[];
  inflight: number;
  /** Whether the next batch waits for the end of the event-loop turn, or for its wave. */
  isForming: boolean;
}

/** Size at which a batch is closed, in bytes. */
const BATCH_BYTES = 512 << 10;
/** Size to which batches shrink while nodes refuse them or are slow. A refused batch must travel again, and a late one was in vain. */
const BATCH_BYTES_MIN = 16 << 10;
/** Share of its calls' time limit above which a batch was slow. */
const SLOW_SHARE = 1 / 4;
/** Maximum memory for unanswered calls, in bytes. Further calls fail with `overloaded`. */
const PENDING_BYTES_MAX = 256 << 20;
/** Estimated memory overhead per call in bytes, excluding its key and values. */
const CALL_BYTES = 256;
/**
 * Threshold of pending calls. At or above it, the client sends the batches of all shards together. Below it, each batch is sent
 * independently.
 */
const BUSY_CALLS = 8;

const UNSENT = { inDoubt: false };

/**
 * Collects single-key operations into batches. Each shard has one queue and few batches in flight (`pipelineDepth`), so batches grow
 * with the load. A locked key gets its own queue, so it does not delay other keys.
 *
 * Each call ends at its own deadline or abort, whatever becomes of its batch. Its operation is then not sent any more, unless a copy of the
 * batch may already have run (invariant `ended-calls-send-nothing`).
 */
export class ShardBatcher<Op, Result> {
  private readonly queues = new Map<QueueName, Queue<Op, Result>>();
  /** Operations that have left their queues, by request. */
  private readonly sent = new Set<readonly Entry<Op, Result>[]>();
  private readonly waves: Waves;
  private readonly serviceTime = new ServiceTime();
  private batchBytes = BATCH_BYTES;
  private pendingBytes = 0;
  private pendingCalls = 0;
  /** One timer for all deadlines. It stays set after its call has ended, so that most calls set no timer. */
  private alarm: { readonly atUs: number; readonly cancel: Cancel } | undefined;

  constructor(
    private readonly ports: { readonly clock: Clock; readonly timers: Timers; readonly tracer?: Tracer | undefined },
    private readonly routing: Routing,
    private readonly router: Pick<ShardRouter, 'ready' | 'closed' | 'roundTripUs' | 'followSplit'>,
    private readonly send: SendBatch<Op, Result>,
    /** Reports whether an operation needs free disk space. */
    private readonly addsData: (operation: Op) => boolean = () => false,
    /** Reports whether splits have spread the keys of an operation over several shards. Its call then fails with `wrong-shard`. */
    private readonly isSpread: (operation: Op) => boolean = () => false,
  ) {
    this.waves = new Waves(ports, router.roundTripUs);
    onAbort(router.closed, () => this.alarm?.cancel());
  }

  /**
   * Queues an operation for its shard's next batch.
   * @param size total size of the key and values, in bytes
   * @param call call with a time limit
   */
  run(key: Buffer, operation: Op, size: number, call: Call): Promise<Result> {
    const { routing, router } = this;
    if (routing.cluster === undefined) return router.ready({ call }).then(() => this.run(key, operation, size, call));
    return new Promise((resolve, reject) => {
      const { signal } = call;
      signal?.throwIfAborted();
      const bytes = size + CALL_BYTES;
      if (this.pendingBytes + bytes > PENDING_BYTES_MAX) throw tooManyCalls();
      const shard = routing.shardOf(key);
      this.pendingBytes += bytes;
      this.pendingCalls++;
      const span = this.ports.tracer?.active();
      // prettier-ignore
      const entry: Entry<Op, Result> = {
        shard, key, operation, bytes, call, resolve, reject, span,
        cancelAbort: undefined, delivery: undefined, wasLocked: false, hasEnded: false,
      };
      if (signal !== undefined)
        entry.cancelAbort = onAbort(signal, () =>
          this.end(entry)?.reject(abortError(signal, entry.delivery ?? UNSENT)),
        );
      this.setAlarm(call.deadlineUs);
      this.enqueue(shard, entry);
    });
  }

  private enqueue(name: QueueName, entry: Entry<Op, Result>): void {
    let queue = this.queues.get(name);
    if (queue === undefined)
      this.queues.set(name, (queue = { name, shard: entry.shard, entries: [], inflight: 0, isForming: false }));
    queue.entries.push(entry);
    if (!queue.isForming) this.formBatch(queue);
  }

  /** Schedules the next batch of a queue, if it has operations and may have a further batch in flight. */
  private formBatch(queue: Queue<Op, Result>): void {
    if (queue.isForming || queue.entries.length === 0) return;
    const locked = queue.name !== queue.shard;
    if (queue.inflight > 0 && (locked || queue.inflight >= pipelineDepth(this.router.roundTripUs()))) return;
    queue.isForming = true;
    const inWaves = (): boolean => this.pendingCalls >= BUSY_CALLS && !locked;
    const send = (): Promise<void> => this.sendBatch(queue, locked);
    if (inWaves()) void this.waves.join(send);
    // Let the other calls of this event-loop turn join the batch.
    else this.ports.timers.after(0, () => void (inWaves() ? this.waves.join(send) : send()));
  }

  private async sendBatch(queue: Queue<Op, Result>, locked: boolean): Promise<void> {
    const startUs = this.ports.clock.monotonicUs();
    const taken = this.nextBatch(queue.entries, startUs);
    queue.isForming = false;
    queue.inflight++;
    this.sent.add(taken);
    this.formBatch(queue);
    queue.entries.unshift(...(await this.exchange(queue.shard, taken, locked)));
    this.sent.delete(taken);
    if (!locked) this.serviceTime.record(this.ports.clock.monotonicUs() - startUs);
    queue.inflight--;
    this.formBatch(queue);
    if (queue.inflight === 0 && !queue.isForming) this.queues.delete(queue.name);
  }

  /** Takes a batch from a queue. While more calls wait than fit, refuses those that can no longer finish. */
  private nextBatch(queue: Entry<Op, Result>[], nowUs: number): Entry<Op, Result>[] {
    for (;;) {
      const taken = takeBatch(queue, this.batchBytes);
      if (queue.length === 0) return taken;
      if (!taken.every(({ call }) => this.serviceTime.isTooLate(call, nowUs))) return taken;
      for (const entry of taken) this.end(entry)?.reject(waitedTooLong(entry.call));
    }
  }

  /**
   * Sends one batch and settles its calls.
   * @returns the operations that the shard did not execute; they must be sent again
   */
  private async exchange(shard: ShardId, taken: Entry<Op, Result>[], wait: boolean): Promise<Entry<Op, Result>[]> {
    const nowUs = this.ports.clock.monotonicUs();
    const entries = taken.filter((entry) => this.isLive(entry, nowUs));
    if (entries.length === 0) return [];
    let isWithdrawn = false;
    const delivery: Delivery = {
      inDoubt: false,
      failure: undefined,
      // The shard recognizes a repeat only if it is the same batch. A batch that cannot have run is formed anew, without the ended calls.
      isWanted: () => {
        const tryUs = this.ports.clock.monotonicUs();
        const isLive = (entry: Entry<Op, Result>): boolean => this.isLive(entry, tryUs);
        isWithdrawn = !(delivery.inDoubt ? entries.some(isLive) : entries.every(isLive));
        return !isWithdrawn;
      },
    };
    let [deadlineUs, timeoutUs] = [0, 0];
    for (const entry of entries) {
      entry.delivery = delivery;
      deadlineUs = Math.max(deadlineUs, entry.call.deadlineUs);
      timeoutUs = Math.max(timeoutUs, entry.call.timeoutUs);
    }
    try {
      const call = { deadlineUs, timeoutUs: deadlineUs - nowUs, signal: undefined };
      const batch = { shard, operations: entries.map(({ operation }) => operation), wait, call, delivery };
      const results = await (this.ports.tracer?.shared(entries, this.send.bind(this, batch)) ?? this.send(batch));
      results.forEach((result, index) => {
        const entry = entries[index] as Entry<Op, Result>;
        if (result !== 'locked') return this.end(entry)?.resolve(result);
        entry.wasLocked = true;
        this.enqueue(entry.key.toString('latin1'), entry);
      });
      return entries.slice(results.length);
    } catch (error) {
      if (isWithdrawn) return entries;
      if (error instanceof SynodError && error.kind === 'wrong-shard')
        return this.sortOut(shard, entries, error, { deadlineUs, timeoutUs, signal: undefined });
      const denied = error instanceof SynodError && (error.kind === 'permission-denied' || error.kind === 'disputed');
      if (denied && entries.length > 1) return await this.exchangeHalves(shard, entries, wait);
      // A shard without space rejects a whole batch. The batch's deletions succeed when they travel alone.
      const isFull = error instanceof SynodError && error.kind === 'no-space';
      const mayPass = ({ operation }: Entry<Op, Result>): boolean => isFull && !this.addsData(operation);
      for (const entry of entries) if (!mayPass(entry)) this.end(entry)?.reject(error);
      return entries.filter(mayPass);
    } finally {
      for (const entry of entries) entry.delivery = undefined;
      const isSlow = !wait && this.ports.clock.monotonicUs() - nowUs > SLOW_SHARE * timeoutUs;
      const isCongested = isSlow || delivery.failure?.kind === 'overloaded';
      const wanted = isCongested ? this.batchBytes / 2 : this.batchBytes + BATCH_BYTES_MIN / 8;
      this.batchBytes = Math.max(BATCH_BYTES_MIN, Math.min(BATCH_BYTES, wanted));
    }
  }

  /** Takes the operations whose keys a split has moved out of a refused batch. Returns the others, which need not wait for the split. */
  private sortOut(shard: ShardId, entries: Entry<Op, Result>[], refusal: SynodError, call: Call): Entry<Op, Result>[] {
    const { map } = this.routing;
    const moved = entries.filter(({ key, operation }) => map.shardOf(key) !== shard || this.isSpread(operation));
    const leaving = moved.length > 0 ? moved : entries.filter(({ key }) => map.isLeaving(shard, key));
    const waiting = leaving.length > 0 ? leaving : entries;
    const routeAgain = (entry: Entry<Op, Result>): void => {
      entry.shard = this.routing.shardOf(entry.key);
      if (this.isSpread(entry.operation)) this.end(entry)?.reject(refusal);
      else this.enqueue(entry.shard, entry);
    };
    this.sent.add(waiting);
    void (moved.length > 0 ? Promise.resolve() : this.router.followSplit(refusal, map, { call }))
      .then(
        () => waiting.forEach(routeAgain),
        (error: unknown) => waiting.forEach((entry) => this.end(entry)?.reject(error)),
      )
      .finally(() => this.sent.delete(waiting));
    return entries.filter((entry) => !waiting.includes(entry));
  }

  /**
   * Resends a batch in two halves after the shard has rejected one of its keys, so that only the calls for such keys fail. Resending is
   * safe, because a rejected batch has no effect.
   */
  private async exchangeHalves(
    shard: ShardId,
    entries: Entry<Op, Result>[],
    wait: boolean,
  ): Promise<Entry<Op, Result>[]> {
    const half = entries.length >>> 1;
    const unsent = await this.exchange(shard, entries.slice(0, half), wait);
    return unsent.length > 0 ? [...unsent, ...entries.slice(half)] : this.exchange(shard, entries.slice(half), wait);
  }

  /** Reports whether the caller still waits. Fails the call if its deadline has passed. */
  private isLive(entry: Entry<Op, Result>, nowUs: number): boolean {
    if (entry.call.deadlineUs <= nowUs) this.end(entry)?.reject(timedOut(entry));
    return !entry.hasEnded;
  }

  /** Ends a call. Returns undefined if the call had already ended. */
  private end(entry: Entry<Op, Result>): Entry<Op, Result> | undefined {
    if (entry.hasEnded) return undefined;
    entry.hasEnded = true;
    entry.cancelAbort?.();
    this.pendingBytes -= entry.bytes;
    this.pendingCalls--;
    return entry;
  }

  private setAlarm(atUs: number): void {
    if (atUs >= (this.alarm?.atUs ?? Infinity) || this.router.closed.aborted) return;
    this.alarm?.cancel();
    const delayUs = Math.max(0, atUs - this.ports.clock.monotonicUs());
    this.alarm = { atUs, cancel: this.ports.timers.after(delayUs, () => this.expire()) };
  }

  /** Fails the calls whose deadline has passed, and frees the queues of ended calls. */
  private expire(): void {
    this.alarm = undefined;
    const nowUs = this.ports.clock.monotonicUs();
    let nextUs = Infinity;
    const isLive = (entry: Entry<Op, Result>): boolean => {
      if (!this.isLive(entry, nowUs)) return false;
      nextUs = Math.min(nextUs, entry.call.deadlineUs);
      return true;
    };
    for (const entries of this.sent) entries.forEach(isLive);
    for (const { entries: queue } of this.queues.values()) {
      let kept = 0;
      for (const entry of queue) if (isLive(entry)) queue[kept++] = entry;
      queue.length = kept;
    }
    // This method visits every call. A pause of 1 µs for each call keeps its share of the processor small.
    this.setAlarm(Math.max(nextUs, nowUs + this.pendingCalls));
  }
}

function takeBatch<T extends { readonly bytes: number }>(queue: T[], bytesMax: number): T[] {
  let bytes = 0;
  const last = queue.findIndex(
    (call, index) => (bytes += call.bytes) >= bytesMax || index + 1 === BATCH_OPERATIONS_MAX,
  );
  return queue.splice(0, last < 0 ? queue.length : last + 1);
}

function timedOut({ shard, key, call, delivery, wasLocked }: Entry<unknown, never>): SynodError {
  const lock = `a transaction kept ${rowText(key) ?? JSON.stringify(key.toString())} locked until the time limit`;
  if (delivery?.inDoubt === true) {
    const cause = wasLocked ? lock : gaveUp({ name: `shard ${shard}` }, call, delivery.failure).message;
    return new SynodError('outcome-unknown', `${cause}; the call may have taken effect`);
  }
  if (wasLocked) return new SynodError('unavailable', `${lock}; the call had no effect, try again`);
  return gaveUp({ name: `shard ${shard}` }, call, delivery?.failure);
}

function tooManyCalls(): SynodError {
  return new SynodError(
    'overloaded',
    `calls of ${PENDING_BYTES_MAX} bytes are in progress; await some before starting more`,
  );
}
