import { HOLD_MS_MAX, Namespace, type QueueRequest, type QueueResponse, TAKE_COUNT_MAX } from '@synod/messages';
import { QUEUE_BYTES_MAX, QueueKeys } from '@synod/queues';
import { SynodError } from '@synod/runtime';
import { Dispatcher } from './dispatcher';
import type { DispatchParts } from './follower';
import type { Budget } from './window';

/** Memory for about a million messages. */
export const BUDGET: Budget = { itemBytes: 224 << 20, valueBytes: 32 << 20, rowsMin: 1_000 };
export const DISPATCHERS_MAX = 10_000;
/** Time for which a dispatcher outlives its last use. */
const IDLE_US = 600_000_000;
const WORKER_LENGTH_MAX = 64;

/** Dispatchers of one process. Each starts with the first request for its queue. */
export class Dispatchers {
  private readonly running = new Map<string, { readonly dispatcher: Dispatcher; usedUs: number }>();
  private readonly parts: DispatchParts;

  constructor(store: DispatchParts['store'], ports: DispatchParts['ports'], budget = BUDGET) {
    this.parts = { store, ports, budget: { ...budget } };
  }

  get all(): Dispatcher[] {
    return [...this.running.values()].map(({ dispatcher }) => dispatcher);
  }

  /** @param isAbandoned reports whether the caller has stopped waiting */
  async handle(request: QueueRequest, isAbandoned: () => boolean): Promise<QueueResponse> {
    checkRange("the size of the queue's name", Buffer.byteLength(request.queue), 1, QUEUE_BYTES_MAX);
    const keys = new QueueKeys(request.queue, Namespace.of(request.namespace));
    if (request.kind === 'count') return { kind: 'counted', ...(await this.open(keys).count()) };
    checkRange('the length of worker', request.worker.length, 1, WORKER_LENGTH_MAX);
    checkRange('count', request.count, 0, TAKE_COUNT_MAX);
    checkRange('hold_ms', request.holdMs, 1, HOLD_MS_MAX);
    return { kind: 'offers', ...(await this.open(keys).take(request, isAbandoned)) };
  }

  /** @throws {SynodError} `overloaded` if too many dispatchers run */
  open(keys: QueueKeys): Dispatcher {
    const { running } = this;
    const { prefix } = keys;
    const known = running.get(prefix)?.dispatcher;
    if (known === undefined && running.size >= DISPATCHERS_MAX)
      throw new SynodError(
        'overloaded',
        `the node dispatches ${DISPATCHERS_MAX} queues; use limitKey or group instead of a queue for each tenant`,
      );
    const dispatcher = known?.isStopped === false ? known : new Dispatcher(this.parts, keys);
    running.set(prefix, { dispatcher, usedUs: this.parts.ports.clock.monotonicUs() });
    if (dispatcher !== known)
      void dispatcher.stopped.then(() => running.get(prefix)?.dispatcher === dispatcher && running.delete(prefix));
    return dispatcher;
  }

  stopIdle(): void {
    const nowUs = this.parts.ports.clock.monotonicUs();
    for (const { dispatcher, usedUs } of this.running.values()) if (nowUs - usedUs > IDLE_US) dispatcher.stop();
  }

  stopAll(): void {
    for (const dispatcher of this.all) dispatcher.stop();
  }
}

function checkRange(name: string, value: number, min: number, max: number): void {
  if (value < min || value > max) throw new SynodError('invalid-argument', `${name} is ${value}: ${min} to ${max}`);
}
