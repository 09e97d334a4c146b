import { type Demand, KEY_COST_BYTES, type Lane, type Scheduler, type Task, type Work } from '@synod/runtime';
import type { CallContext } from './call-context';

/** Longest wait of a request in a queue. It is long, because most etcd clients do not repeat a refused request. */
const PATIENCE_US_MAX = 7_000_000;
const RUNNING_LIMIT_US_MAX = 4_000_000;
const ONE_READ: Demand = { lane: 'read', bytes: KEY_COST_BYTES };

/** Returns the longest wait in a queue for a request with a time limit. */
export function patienceOf(timeoutMs: number): number {
  return Math.min(PATIENCE_US_MAX, (timeoutMs * 1_000) / 3);
}

/**
 * Returns the time limit by which the scheduler sizes its window of writes. It is half of the caller's, because the writes of all members
 * meet in one log. It is bounded even for a patient caller, because the reads of others wait until the writes are applied.
 */
export function runningLimitOf(timeoutMs: number): number {
  return Math.min(RUNNING_LIMIT_US_MAX, (timeoutMs * 1_000) / 2);
}

/** Work on behalf of one gRPC call. */
export class CallTask implements Task, Work {
  readonly lane: Lane;
  readonly bytes: number;
  /** Fixed at the start. A call that has spent its time waiting for an election would otherwise count the shortest queue as an overload. */
  readonly patienceUs: number;
  readonly timeoutUs: number;

  constructor(
    private readonly scheduler: Scheduler,
    private readonly context: CallContext,
    demand = ONE_READ,
  ) {
    this.lane = demand.lane;
    this.bytes = demand.bytes;
    const { remainingMs } = context;
    this.patienceUs = patienceOf(remainingMs);
    this.timeoutUs = runningLimitOf(remainingMs);
  }

  get flow(): string {
    return this.context.peer;
  }

  isAbandoned(): boolean {
    return this.context.aborted;
  }

  /**
   * Runs the call's handler once the scheduler admits it.
   * @param refusal converts the error of a refusal
   */
  run<T>(handle: () => Promise<T> | T, refusal = (error: Error): Error => error): Promise<T> {
    const running = async (): Promise<T> => {
      try {
        return await handle();
      } finally {
        this.scheduler.finish(this);
      }
    };
    if (this.scheduler.startsNow(this)) return running();
    return new Promise((resolve, reject) =>
      this.scheduler.admit(this, { start: () => resolve(running()), refuse: (error) => reject(refusal(error)) }),
    );
  }

  collected(bytes: number): void {
    this.context.memory?.reserveNow(bytes);
  }

  slice(lane?: Lane): Promise<void> | undefined {
    return this.scheduler.slice(this, lane);
  }
}
