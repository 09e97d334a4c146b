import { type Call, type Cancel, waitFor, type WaitPorts } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';

interface Waiter {
  readonly keys: readonly string[];
  readonly priority: Timestamp;
  readonly leaseUs: number;
  readonly begin: () => void;
  /** Timer of the lease; undefined until the turn begins. */
  cancelLease?: Cancel;
}

/** Number of the oldest waiters that may begin. It bounds the work after each turn. */
const CANDIDATES_MAX = 64;

/**
 * Lets the transactions of one client claim their keys only when no other of them uses any. A transaction that waits at the shards holds
 * its first keys meanwhile, so that hardly two would run at once. Here it holds nothing until it gets all.
 * Source: Bernstein, Hadzilacos & Goodman, "Concurrency Control and Recovery in Database Systems", 1987, §3.5 (conservative locking).
 *
 * Younger transactions overtake, but never at a key of the oldest waiter, so nobody starves. Turns affect speed only.
 */
export class LocalTurns {
  private readonly used = new Set<string>();
  private readonly running = new Set<Waiter>();
  /** Waiters, oldest first. */
  private readonly waiting: Waiter[] = [];

  constructor(private readonly ports: WaitPorts) {}

  get waitingCount(): number {
    return this.waiting.length;
  }

  /**
   * Waits for a turn at all keys.
   * @param leaseUs time after which the turn ends by itself
   * @returns function that ends the turn
   * @throws the errors of `waitFor`
   */
  async take(keys: readonly string[], priority: Timestamp, leaseUs: number, call: Call): Promise<Cancel> {
    let waiter!: Waiter;
    const begun = new Promise<void>((begin) => (waiter = { keys, priority, leaseUs, begin }));
    this.waiting.splice(this.waiting.findLastIndex((other) => other.priority <= priority) + 1, 0, waiter);
    this.admit();
    try {
      await waitFor(this.ports, call, begun, 'a turn at contended keys');
    } catch (error) {
      this.end(waiter);
      throw error;
    }
    return () => this.end(waiter);
  }

  private end(waiter: Waiter): void {
    waiter.cancelLease?.();
    if (this.running.delete(waiter)) for (const key of waiter.keys) this.used.delete(key);
    else if (waiter.cancelLease === undefined) this.waiting.splice(this.waiting.indexOf(waiter), 1);
    this.admit();
  }

  private admit(): void {
    const { waiting, used } = this;
    let reserved: ReadonlySet<string> | undefined;
    const isTaken = (key: string): boolean => used.has(key) || reserved?.has(key) === true;
    for (let index = 0; index < Math.min(waiting.length, CANDIDATES_MAX); index++) {
      const waiter = waiting[index] as Waiter;
      if (waiter.keys.some(isTaken)) {
        reserved ??= new Set(waiter.keys);
        continue;
      }
      waiting.splice(index--, 1);
      for (const key of waiter.keys) used.add(key);
      this.running.add(waiter);
      waiter.cancelLease = this.ports.timers.after(waiter.leaseUs, () => this.end(waiter));
      waiter.begin();
    }
  }
}
