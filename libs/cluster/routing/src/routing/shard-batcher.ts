import { BATCH_OPERATIONS_MAX } from '@synod/messages';
import { type Clock, SynodError, type Timers, type Traced, type Tracer } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import type { Routing } from './routing';
import { Waves } from './waves';

/** Operations that travel to a shard in one request. */
export interface Batch<Op> {
  readonly shard: ShardId;
  readonly operations: readonly Op[];
  /** Whether the shard should wait for locked keys instead of answering `locked` immediately. */
  readonly wait: boolean;
  readonly timeoutUs: number;
}

/** Sends a batch and returns its results in order. If there are fewer results than operations, the remaining operations did not run. */
export type SendBatch<Op, Result> = (batch: Batch<Op>) => Promise<readonly (Result | 'locked')[]>;

interface Call<Op, Result> extends Traced {
  readonly key: Buffer;
  readonly operation: Op;
  readonly bytes: number;
  readonly deadlineUs: number;
  readonly resolve: (result: Result) => void;
  readonly reject: (error: unknown) => void;
}

/** Queue identifier: either a shard number, or a locked key that has its own queue. */
type QueueName = ShardId | string;

/** Size at which a batch is closed, in bytes. */
const BATCH_BYTES = 512 << 10;
/** Maximum memory for unanswered calls, in bytes. Further calls fail with `overloaded`. */
const PENDING_BYTES_MAX = 256 << 20;
/** Estimated memory overhead per call in bytes, excluding its key and values. */
const CALL_BYTES = 256;
/**
 * Threshold of pending calls. At or above it, the client sends the batches of all shards together. Below it, each batch is sent
 * independently.
 */
const BUSY_CALLS = 32;

/**
 * Collects single-key operations into batches. Each shard has one queue and at most one batch in flight, so batches grow with the load. A
 * locked key gets its own queue, so it does not delay other keys.
 */
export class ShardBatcher<Op, Result> {
  private readonly queues = new Map<QueueName, Call<Op, Result>[]>();
  private readonly waves: Waves;
  private pendingBytes = 0;
  private pendingCalls = 0;

  constructor(
    private readonly ports: { readonly clock: Clock; readonly timers: Timers; readonly tracer?: Tracer | undefined },
    private readonly routing: Routing,
    private readonly send: SendBatch<Op, Result>,
    /** Reports whether an operation needs free disk space. */
    private readonly addsData: (operation: Op) => boolean = () => false,
  ) {
    this.waves = new Waves(ports.timers);
  }

  /**
   * Queues an operation for its shard's next batch.
   * @param size total size of the key and values, in bytes
   * @param timeoutUs time limit for the operation. Once a batch is sent, all its operations share the latest of their deadlines.
   */
  run(key: Buffer, operation: Op, size: number, timeoutUs: number): Promise<Result> {
    const { routing } = this;
    if (routing.cluster === undefined) return routing.ready().then(() => this.run(key, operation, size, timeoutUs));
    return new Promise((resolve, reject) => {
      const bytes = size + CALL_BYTES;
      if (this.pendingBytes + bytes > PENDING_BYTES_MAX) throw tooManyCalls();
      const shard = routing.shardOf(key);
      const deadlineUs = this.ports.clock.monotonicUs() + timeoutUs;
      this.pendingBytes += bytes;
      this.pendingCalls++;
      const span = this.ports.tracer?.active();
      this.enqueue(shard, shard, { key, operation, bytes, deadlineUs, resolve, reject, span });
    });
  }

  private enqueue(name: QueueName, shard: ShardId, call: Call<Op, Result>): void {
    const queue = this.queues.get(name);
    if (queue === undefined) void this.drain(name, shard, [call]);
    else queue.push(call);
  }

  private async drain(name: QueueName, shard: ShardId, queue: Call<Op, Result>[]): Promise<void> {
    this.queues.set(name, queue);
    const locked = name !== shard;
    const send = (): Promise<Call<Op, Result>[]> => this.exchange(shard, takeBatch(queue), locked);
    const inWaves = (): boolean => this.pendingCalls >= BUSY_CALLS && !locked;
    while (queue.length > 0) {
      // Let the other calls of this event-loop turn join the batch.
      if (!inWaves()) await new Promise<void>((resolve) => this.ports.timers.after(0, resolve));
      queue.unshift(...(await (inWaves() ? this.waves.join(send) : send())));
    }
    this.queues.delete(name);
  }

  /**
   * Sends one batch and settles its calls.
   * @returns the calls that the shard did not execute; they must be sent again
   */
  private async exchange(shard: ShardId, taken: Call<Op, Result>[], wait: boolean): Promise<Call<Op, Result>[]> {
    const nowUs = this.ports.clock.monotonicUs();
    const calls = taken.filter(({ deadlineUs }) => deadlineUs > nowUs);
    for (const call of taken) if (call.deadlineUs <= nowUs) this.end(call).reject(timedOut(shard, call.key, wait));
    if (calls.length === 0) return [];
    const timeoutUs = calls.reduce((latest, { deadlineUs }) => Math.max(latest, deadlineUs), 0) - nowUs;
    try {
      const batch = { shard, operations: calls.map(({ operation }) => operation), wait, timeoutUs };
      const results = await (this.ports.tracer?.shared(calls, this.send.bind(this, batch)) ?? this.send(batch));
      results.forEach((result, index) => {
        const call = calls[index] as Call<Op, Result>;
        if (result === 'locked') this.enqueue(call.key.toString('latin1'), shard, call);
        else this.end(call).resolve(result);
      });
      return calls.slice(results.length);
    } catch (error) {
      const denied = error instanceof SynodError && (error.kind === 'permission-denied' || error.kind === 'disputed');
      if (denied && calls.length > 1) return this.exchangeHalves(shard, calls, wait);
      // A shard without space rejects a whole batch. The batch's deletions succeed when they travel alone.
      const isFull = error instanceof SynodError && error.kind === 'no-space';
      const mayPass = ({ operation }: Call<Op, Result>): boolean => isFull && !this.addsData(operation);
      for (const call of calls) if (!mayPass(call)) this.end(call).reject(error);
      return calls.filter(mayPass);
    }
  }

  /**
   * Resends a batch in two halves after the shard has rejected one of its keys, so that only the calls for such keys fail. Resending is
   * safe, because a rejected batch has no effect.
   */
  private async exchangeHalves(shard: ShardId, calls: Call<Op, Result>[], wait: boolean): Promise<Call<Op, Result>[]> {
    const second = calls.splice(calls.length >>> 1);
    const unsent = await this.exchange(shard, calls, wait);
    return unsent.length > 0 ? [...unsent, ...second] : this.exchange(shard, second, wait);
  }

  private end(call: Call<Op, Result>): Call<Op, Result> {
    this.pendingBytes -= call.bytes;
    this.pendingCalls--;
    return call;
  }
}

function takeBatch<T extends { readonly bytes: number }>(queue: T[]): T[] {
  let bytes = 0;
  const last = queue.findIndex(
    (call, index) => (bytes += call.bytes) >= BATCH_BYTES || index + 1 === BATCH_OPERATIONS_MAX,
  );
  return queue.splice(0, last < 0 ? queue.length : last + 1);
}

function timedOut(shard: ShardId, key: Buffer, locked: boolean): SynodError {
  const cause = locked
    ? `a transaction kept ${JSON.stringify(key.toString())} locked`
    : `shard ${shard} was busy or down`;
  return new SynodError('unavailable', `${cause} until the time limit; the call had no effect, try again`);
}

function tooManyCalls(): SynodError {
  return new SynodError(
    'overloaded',
    `calls of ${PENDING_BYTES_MAX} bytes are in progress; await some before starting more`,
  );
}
