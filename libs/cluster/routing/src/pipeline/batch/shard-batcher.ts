import { BATCH_OPERATIONS_MAX } from '@synod/messages';
import {
  AdmissionWindow,
  type Call,
  type Cancel,
  type Delivery,
  originOfBatch,
  pipelineDepth,
  SynodError,
  type Traced,
  waitedTooLong,
} from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import type { ClientPorts } from '../../ports';
import { type PendingCall, PendingCalls } from '../admit/pending-calls';
import type { ShardRouter } from '../shard-router';
import { BUSY_CALLS, Waves } from './waves';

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

/** Answer for an operation that has not run. It goes to the queue of its key, or `again` to the head of its own. */
export type Deferred = 'locked' | 'again';

/** Facts about the operations of one batcher. */
export interface BatchKind<Op, Result> {
  /** Sends a batch and returns its results in order. If there are fewer results than operations, the remaining operations did not run. */
  readonly send: (batch: Batch<Op>) => Promise<readonly (Result | Deferred)[]>;
  /** Returns the shard of an operation, or its result if no single shard can run it. By default, its key decides. */
  readonly place?: (operation: Op) => ShardId | { readonly result: Result };
  /** Reports whether an operation is a cause of its batch's refusal for a full disk, a quota or a fence. */
  readonly isRefusedAlone?: (operation: Op, refusal: SynodError['details']) => boolean;
  /** Returns the queue of an operation in place of its shard's. It may change while the operation waits. */
  readonly queueOf?: (operation: Op) => string;
  /** Returns a short wait after which more operations will have arrived, if there is one. */
  readonly waitForMore?: () => Promise<void> | undefined;
  /** Name of the receiver in error messages, if that is not the shard. */
  readonly receiver?: string;
  /** Time after which a batch no longer holds up the next. Needed if a batch may wait for a lock. */
  readonly lateAfterUs?: () => number;
}

interface Entry<Op, Result> extends PendingCall, Traced {
  readonly operation: Op;
  readonly resolve: (result: Result) => void;
}

/** Queue identifier: a shard number, a locked key that has its own queue, or a result of `queueOf`. */
type QueueName = ShardId | string;

interface Queue<Op, Result> {
  readonly name: QueueName;
  readonly shard: ShardId;
  /** Whether this is the queue of one locked key. Its batches wait at the shard, one at a time. */
  readonly isLocked: boolean;
  entries: Entry<Op, Result>[];
  inflight: number;
  /** Progress of the batch that was sent last. It tells the queued calls what they wait for. */
  delivery?: Delivery;
  /** Number of those batches for which the next does not wait. */
  late: number;
  /** Whether the next batch waits for the end of the event-loop turn, or for its wave. */
  isForming: boolean;
}

/** Size at which a batch is closed. It shrinks in an overload, because a refused batch must travel again, and a late one was in vain. */
const BATCH_BYTES = { min: 16 << 10, max: 512 << 10, growth: (): number => 2 << 10 };
/** Number of late batches that others may overtake. It bounds the work that a client sends to an overloaded cluster. */
const LATE_BATCHES_MAX = 16;
/** Estimated memory overhead per call in bytes, excluding its key and values. */
const CALL_BYTES = 256;

/**
 * Collects single-key operations into batches. Each shard has one queue and few batches in flight (`pipelineDepth`), so batches grow
 * with the load. A locked key gets its own queue, so it does not delay other keys.
 *
 * The operation of an ended call is not sent any more, unless a copy of its batch may already have run (invariant
 * `ended-calls-send-nothing`).
 */
export class ShardBatcher<Op, Result> {
  private readonly pending: PendingCalls;
  private readonly window = new AdmissionWindow(BATCH_BYTES);
  private readonly queues = new Map<QueueName, Queue<Op, Result>>();
  private readonly waves: Waves;
  /** Batches that leave at the end of this event-loop turn. */
  private readonly deferred: (() => void)[] = [];

  constructor(
    private readonly ports: Pick<ClientPorts, 'clock' | 'timers' | 'tracer'>,
    private readonly router: ShardRouter,
    private readonly kind: BatchKind<Op, Result>,
  ) {
    this.waves = new Waves(ports, router.roundTripUs);
    this.pending = new PendingCalls(
      router.waits,
      () => {
        for (const queue of this.queues.values()) queue.entries = queue.entries.filter(({ hasEnded }) => !hasEnded);
      },
      ({ shard }) => this.queues.get(shard)?.delivery,
      kind.receiver,
    );
  }

  /**
   * Queues an operation for its shard's next batch.
   * @param size total size of the key and values, in bytes
   * @param call call with a time limit
   */
  run(key: Buffer, operation: Op, size: number, call: Call): Promise<Result> {
    const { router } = this;
    if (router.routing.cluster === undefined)
      return router.ready({ call }).then(() => this.run(key, operation, size, call));
    return new Promise((resolve, reject) => {
      // prettier-ignore
      const entry: Entry<Op, Result> = {
        shard: 0, key, operation, bytes: size + CALL_BYTES, call, resolve, reject,
        span: this.ports.tracer?.isTracing === true ? this.ports.tracer.active() : undefined,
        cancelAbort: undefined, delivery: undefined, wasLocked: false, hasEnded: false,
      };
      this.pending.admit(entry);
      this.route(entry);
    });
  }

  private placeOf({ key, operation }: Entry<Op, Result>): ShardId | { readonly result: Result } {
    return this.kind.place?.(operation) ?? this.router.routing.shardOf(key);
  }

  private route(entry: Entry<Op, Result>): void {
    const place = this.placeOf(entry);
    if (typeof place === 'object') return this.pending.end(entry)?.resolve(place.result);
    entry.shard = place;
    this.enqueue(this.kind.queueOf?.(entry.operation) ?? place, entry);
  }

  private enqueue(name: QueueName, entry: Entry<Op, Result>, { isLocked } = { isLocked: false }): void {
    let queue = this.queues.get(name);
    if (queue === undefined)
      this.queues.set(
        name,
        (queue = { name, shard: entry.shard, isLocked, entries: [], inflight: 0, late: 0, isForming: false }),
      );
    queue.entries.push(entry);
    if (!queue.isForming) this.formBatch(queue);
  }

  /** Schedules the next batch of a queue, if it has operations and may have a further batch in flight. */
  private formBatch(queue: Queue<Op, Result>): void {
    if (queue.isForming || queue.entries.length === 0) return;
    const depth = queue.isLocked ? 1 : pipelineDepth(this.router.roundTripUs());
    if (queue.inflight - Math.min(queue.late, LATE_BATCHES_MAX) >= depth) return;
    queue.isForming = true;
    const inWaves = (): boolean => this.pending.count >= BUSY_CALLS && !queue.isLocked;
    const send = (): Promise<void> => this.sendBatch(queue);
    if (inWaves()) void this.waves.join(send);
    // Let the other calls of this event-loop turn join the batch.
    else this.atEndOfTurn(() => void (inWaves() ? this.waves.join(send) : send()));
  }

  /** Defers work with one timer for all queues. A busy client dips below `BUSY_CALLS` at the end of each wave. */
  private atEndOfTurn(work: () => void): void {
    if (this.deferred.push(work) > 1) return;
    this.ports.timers.after(0, () => {
      for (const run of this.deferred.splice(0)) run();
    });
  }

  private async sendBatch(queue: Queue<Op, Result>): Promise<void> {
    const more = this.kind.waitForMore?.();
    if (more !== undefined) await more;
    const taken = this.staying(queue, this.nextBatch(queue.entries, this.ports.clock.monotonicUs()));
    queue.isForming = false;
    queue.inflight++;
    this.formBatch(queue);
    const cancel = this.kind.lateAfterUs && this.overtakeAfter(this.kind.lateAfterUs(), queue);
    const unsent = await this.exchange(queue, taken);
    cancel?.();
    queue.entries.unshift(...unsent);
    queue.inflight--;
    this.formBatch(queue);
    if (queue.inflight === 0 && !queue.isForming) this.queues.delete(queue.name);
  }

  /** Returns the entries that still belong to their queue, and moves the others. */
  private staying({ name }: Queue<Op, Result>, entries: Entry<Op, Result>[]): Entry<Op, Result>[] {
    const { queueOf } = this.kind;
    if (queueOf === undefined) return entries;
    return entries.filter((entry) => {
      const present = queueOf(entry.operation);
      if (present !== name) this.enqueue(present, entry);
      return present === name;
    });
  }

  /** Counts a batch in flight as late once `delayUs` have passed, until the returned function is called. */
  private overtakeAfter(delayUs: number, queue: Queue<Op, Result>): Cancel {
    let end = this.ports.timers.after(delayUs, () => {
      queue.late++;
      end = () => void queue.late--;
      this.formBatch(queue);
    });
    return () => end();
  }

  /** Takes a batch from a queue. While more calls wait than fit, refuses those that can no longer finish. */
  private nextBatch(queue: Entry<Op, Result>[], nowUs: number): Entry<Op, Result>[] {
    for (;;) {
      const taken = takeBatch(queue, this.window.size);
      if (queue.length === 0 || !taken.every(({ call }) => this.window.refuses(call, queue.length, nowUs)))
        return taken;
      for (const entry of taken) this.pending.fail(entry, waitedTooLong(entry.call));
    }
  }

  /**
   * Sends one batch and settles its calls.
   * @returns the operations that the shard did not execute; they must be sent again
   */
  private async exchange(queue: Queue<Op, Result>, taken: Entry<Op, Result>[]): Promise<Entry<Op, Result>[]> {
    const { shard, isLocked: wait } = queue;
    const { pending, ports } = this;
    const startUs = ports.clock.monotonicUs();
    const entries = taken.filter((entry) => pending.isLive(entry, startUs));
    if (entries.length === 0) return [];
    let isWithdrawn = false;
    const delivery: Delivery = {
      inDoubt: false,
      failure: undefined,
      // The shard recognizes a repeat only if it is the same batch. A batch that cannot have run is formed anew, without the ended calls.
      isWanted: () => {
        const tryUs = ports.clock.monotonicUs();
        const isLive = (entry: PendingCall): boolean => pending.isLive(entry, tryUs);
        isWithdrawn = !(delivery.inDoubt ? entries.some(isLive) : entries.every(isLive));
        return !isWithdrawn;
      },
    };
    queue.delivery = delivery;
    let [deadlineUs, timeoutUs, bytes] = [0, 0, 0];
    let isForwarded = false;
    for (const entry of entries) {
      entry.delivery = delivery;
      deadlineUs = Math.max(deadlineUs, entry.call.deadlineUs);
      timeoutUs = Math.max(timeoutUs, entry.call.timeoutUs);
      bytes += entry.bytes;
      isForwarded ||= entry.call.origin !== undefined;
    }
    const origin = isForwarded ? originOfBatch(entries.map(({ call }) => call.origin)) : undefined;
    const call = { deadlineUs, timeoutUs: deadlineUs - startUs, signal: undefined, origin };
    const batch = { shard, operations: entries.map(({ operation }) => operation), wait, call, delivery };
    let failure: unknown;
    try {
      const results = await (ports.tracer?.isTracing === true
        ? ports.tracer.shared(entries, () => this.kind.send(batch))
        : this.kind.send(batch));
      for (const [index, result] of results.entries()) this.settle(entries[index] as Entry<Op, Result>, result);
      if (!results.includes('again')) return entries.slice(results.length);
      return entries.filter((_, index) => (results[index] ?? 'again') === 'again');
    } catch (error) {
      failure = error;
    } finally {
      for (const entry of entries) entry.delivery = undefined;
      const wasRefused = delivery.failure?.kind === 'overloaded';
      const work = { call: { deadlineUs, timeoutUs }, startUs, load: this.window.size, bytes, wasRefused };
      if (!wait) this.window.record(work, ports.clock.monotonicUs());
    }
    return isWithdrawn ? entries : this.afterFailure(failure, queue, batch, entries);
  }

  private settle(entry: Entry<Op, Result>, result: Result | Deferred): void {
    if (result === 'again') return;
    if (result !== 'locked') return this.pending.end(entry)?.resolve(result);
    entry.wasLocked = true;
    this.enqueue(entry.key.toString('latin1'), entry, { isLocked: true });
  }

  /** Fails only the calls that the error concerns, although a shard rejects a batch as a whole. Returns the operations to send again. */
  private async afterFailure(
    error: unknown,
    queue: Queue<Op, Result>,
    batch: Batch<Op>,
    entries: Entry<Op, Result>[],
  ): Promise<Entry<Op, Result>[]> {
    const { shard } = batch;
    const misplaced = this.router.divider.misplaced(error, batch, entries, (entry) => this.placeOf(entry) === shard);
    if (misplaced !== undefined) {
      const { operations, ready } = misplaced;
      ready.then(
        () => operations.forEach((entry) => this.route(entry)),
        (failure: unknown) => operations.forEach((entry) => this.pending.fail(entry, failure)),
      );
      return entries.filter((entry) => !operations.has(entry));
    }
    const kind = error instanceof SynodError ? error.kind : undefined;
    // The shard does not say which key it has rejected. Sending halves is safe, because a rejected batch has no effect.
    if ((kind === 'permission-denied' || kind === 'disputed') && entries.length > 1) {
      const later = entries.splice(entries.length >>> 1);
      const unsent = await this.exchange(queue, entries);
      return unsent.length > 0 ? [...unsent, ...later] : this.exchange(queue, later);
    }
    // On a full disk, the deletions succeed when they travel alone. So do the writes that a quota or a fence does not concern.
    const details = error instanceof SynodError ? error.details : {};
    const isSelective = kind === 'no-space' || details.reason === 'namespace-dropping';
    const mayPass = ({ operation }: Entry<Op, Result>): boolean =>
      isSelective && this.kind.isRefusedAlone?.(operation, details) === false;
    for (const entry of entries) if (!mayPass(entry)) this.pending.fail(entry, error);
    return entries.filter(mayPass);
  }
}

function takeBatch<T extends { readonly bytes: number }>(queue: T[], bytesMax: number): T[] {
  const countMax = Math.min(queue.length, BATCH_OPERATIONS_MAX);
  let count = 0;
  for (let bytes = 0; count < countMax && bytes < bytesMax; count++) bytes += (queue[count] as T).bytes;
  return queue.splice(0, count);
}
