import { EtcdError } from '../state/errors';

interface Source {
  readonly host: string;
  /** Remote address of the caller's connection, as `host:port`. */
  readonly peer: string;
}

interface Waiter extends Source {
  readonly start: () => void;
  readonly reject: (error: Error) => void;
}

/**
 * Bounded queue for expensive requests from unauthenticated callers. When full, the queue drops a request from the busiest connection of
 * the busiest host. A flood from one caller therefore cannot lock out other callers.
 * Source: McKenney, "Stochastic Fairness Queueing", INFOCOM 1990, on buffer stealing.
 */
export class FairQueue {
  private running = 0;
  private readonly waiting: Waiter[] = [];

  constructor(private readonly limits: { readonly runningMax: number; readonly waitingMax: number }) {}

  /**
   * Runs `work`, after waiting in the queue if too many requests are running.
   * @param peer address of the caller, as `host:port`
   * @throws {EtcdError} `too-many-requests` if the request was dropped
   */
  async run<T>(peer: string, work: () => Promise<T>): Promise<T> {
    const source = { peer, host: peer.replace(/:\d+$/, '') };
    if (this.running < this.limits.runningMax) this.running++;
    else await new Promise<void>((start, reject) => this.enqueue({ ...source, start, reject }));
    try {
      return await work();
    } finally {
      this.passTurn(source);
    }
  }

  private enqueue(waiter: Waiter): void {
    this.waiting.push(waiter);
    if (this.waiting.length <= this.limits.waitingMax) return;
    const dropped = largestGroup(largestGroup(this.waiting, 'host'), 'peer').at(-1) ?? waiter;
    this.remove(dropped).reject(new EtcdError('too-many-requests'));
  }

  /**
   * Starts the next waiting request after a request from `from` has finished. Prefers other callers, so that one busy caller cannot starve
   * the rest.
   */
  private passTurn(from: Source): void {
    const { waiting } = this;
    const next =
      waiting.find(({ host }) => host !== from.host) ?? waiting.find(({ peer }) => peer !== from.peer) ?? waiting[0];
    if (next === undefined) this.running--;
    else this.remove(next).start();
  }

  private remove(waiter: Waiter): Waiter {
    this.waiting.splice(this.waiting.indexOf(waiter), 1);
    return waiter;
  }
}

/**
 * Groups the waiting requests by host or by connection, and returns the largest group in arrival order. If several groups are equally
 * large, returns the one that contains the newest request.
 */
function largestGroup(waiters: readonly Waiter[], by: keyof Source): Waiter[] {
  const groups = new Map<string, Waiter[]>();
  let largest: Waiter[] = [];
  for (const waiter of waiters) {
    const group = groups.get(waiter[by]) ?? [];
    groups.set(waiter[by], group);
    if (group.push(waiter) >= largest.length) largest = group;
  }
  return largest;
}
