// Memory that the calls of one port share, in one direction. The fuller the budget, the fewer get room:
//
//   used bytes      who gets room                       who loses it
//   below max       every call                          nobody
//   from max        connections that hold little        calls whose client has stalled
//   from 1.5 × max  nobody                              the same
//   above 2.5 × max nobody                              calls that have waited longest for their client
//
// The last row exists because the answer to a write cannot be refused: the write has taken effect.
// Whatever large messages hold, modest ones have a quarter of max for themselves.
import type { Cancel, Clock, Timers } from '@synod/runtime';

/** Size up to which a message does not count. Its call alone takes more memory, and the number of calls has limits of its own. */
export const UNCOUNTED_BYTES = 4_096;
const MODEST_BYTES = 128 << 10;
/** Part of the budget below which a connection holds little. */
const LIGHT_PART = 1 / 16;
const LIGHT_FACTOR = 1.5;
const HARD_FACTOR = 2.5;
/** Time without progress after which a client has stalled. It gets another microsecond for each byte, because grpc-js reports only whole answers. */
const STALL_US = 5_000_000;
/** Least progress. Otherwise one byte every few seconds would keep the memory. */
const PROGRESS_BYTES = 128 << 10;
const SWEEP_US = 500_000;

/** Call that holds memory. */
export interface Holder {
  /** Address of its connection. */
  readonly peer: string;
  /** Number of bytes sent and received so far, as far as the engine can tell. */
  readonly movedBytes?: number;
  /** Drops the call with all its buffers. The client cannot tell whether the call has taken effect. */
  reset(): void;
}

/** Holder that reports its end. */
export interface HeldCall extends Holder {
  /** Calls `listener` when the call has ended, or immediately if the call has ended already. */
  onClosed(listener: () => void): void;
}

export interface BudgetPorts {
  readonly clock: Pick<Clock, 'monotonicUs'>;
  readonly timers: Timers;
  /** Called whenever a call works on over 128 KiB, or a message is put off. */
  readonly onLargeMessage?: (() => void) | undefined;
}

interface Waiter {
  readonly bytes: number;
  readonly wake: () => void;
}

/** Budget in bytes, with equal turns for the connections that wait for it. */
export class ByteBudget {
  private used = 0;
  private usedByModest = 0;
  private readonly ofHolds = new Map<Hold, number>();
  private readonly ofPeers = new Map<string, number>();
  /** Waiting holds by connection. The connection that was served last comes last. */
  private readonly waiting = new Map<string, Map<Hold, Waiter>>();
  private waiterCount = 0;
  /** Holds that only their clients can end, with the time of the latest progress, oldest first. */
  private readonly atClients = new Map<Hold, number>();
  private cancelSweep: Cancel | undefined;

  constructor(
    private readonly max: number,
    private readonly ports: BudgetPorts,
    /** Most that one hold counts. */
    private readonly holdMax = Infinity,
  ) {}

  get load(): { readonly bytes: number; readonly waiting: number } {
    return { bytes: this.used, waiting: this.waiterCount };
  }

  /** Notes that a call has worked on data of this size, whether or not its hold changes. */
  noteMessage(bytes: number): void {
    if (bytes > MODEST_BYTES) this.ports.onLargeMessage?.();
  }

  // `Hold` calls the methods below, and describes them.

  hasRoom(hold: Hold, bytes: number): boolean {
    if (bytes <= MODEST_BYTES && this.usedByModest < this.max / 4) return true;
    // A hold does not stand in its own way while it grows.
    const own = this.ofHolds.get(hold) ?? 0;
    const isLight = (this.ofPeers.get(hold.peer) ?? 0) - own < this.max * LIGHT_PART;
    return this.used - own < this.max * (isLight ? LIGHT_FACTOR : 1);
  }

  resize(hold: Hold, bytes: number): void {
    if (this.count(hold, bytes) < 0) this.admitWaiters();
  }

  evictExcess(): void {
    while (this.used > this.max * HARD_FACTOR) {
      const [oldest] = this.atClients.keys();
      if (oldest === undefined) return;
      oldest.evict();
    }
  }

  enqueue(hold: Hold, waiter: Waiter): void {
    this.ports.onLargeMessage?.();
    this.waiting.set(hold.peer, (this.waiting.get(hold.peer) ?? new Map<Hold, Waiter>()).set(hold, waiter));
    this.waiterCount++;
  }

  awaitClient(hold: Hold): void {
    this.atClients.delete(hold);
    if (this.ofHolds.has(hold)) this.atClients.set(hold, this.ports.clock.monotonicUs());
  }

  release(hold: Hold): void {
    this.dequeue(hold)?.wake();
    if (this.count(hold, 0) < 0) this.admitWaiters();
  }

  /** Records the size of a hold, and returns its change. */
  private count(hold: Hold, bytes: number): number {
    const [before, after] = [this.ofHolds.get(hold) ?? 0, Math.min(bytes, this.holdMax)];
    const change = after - before;
    this.usedByModest += (after <= MODEST_BYTES ? after : 0) - (before <= MODEST_BYTES ? before : 0);
    this.used += change;
    addTo(this.ofHolds, hold, change);
    addTo(this.ofPeers, hold.peer, change);
    if (bytes === 0) this.atClients.delete(hold);
    this.sweepLater();
    this.noteMessage(Math.max(before, after));
    return change;
  }

  private admitWaiters(): void {
    // The loop also visits the connections that it moves to the end.
    for (const [peer, waiters] of this.waiting) {
      const [hold, { bytes, wake }] = waiters.entries().next().value as [Hold, Waiter];
      if (!this.hasRoom(hold, bytes)) continue;
      this.dequeue(hold);
      if (this.waiting.delete(peer)) this.waiting.set(peer, waiters);
      this.count(hold, bytes);
      wake();
    }
  }

  private dequeue(hold: Hold): Waiter | undefined {
    const waiters = this.waiting.get(hold.peer);
    const waiter = waiters?.get(hold);
    if (waiters === undefined || waiter === undefined) return undefined;
    waiters.delete(hold);
    this.waiterCount--;
    if (waiters.size === 0) this.waiting.delete(hold.peer);
    return waiter;
  }

  private sweepLater(): void {
    if (this.used >= this.max) this.cancelSweep ??= this.ports.timers.after(SWEEP_US, () => this.sweep());
  }

  private sweep(): void {
    const nowUs = this.ports.clock.monotonicUs();
    for (const [hold, sinceUs] of [...this.atClients]) {
      if (hold.takeProgress()) this.awaitClient(hold);
      else if (this.used >= this.max && nowUs - sinceUs > STALL_US + (this.ofHolds.get(hold) ?? 0)) hold.evict();
    }
    this.cancelSweep = undefined;
    this.sweepLater();
  }
}

/** One call's part of a budget. It starts empty. */
export class Hold {
  /** Fixed at the start, because a closed connection forgets its address. */
  readonly peer: string;
  private isReleased = false;
  private movedBytes = 0;

  constructor(
    private readonly budget: ByteBudget,
    private readonly holder: Holder,
  ) {
    this.peer = holder.peer;
  }

  /** Reports whether the hold may grow to this size now. */
  hasRoom(bytes: number): boolean {
    return this.budget.hasRoom(this, bytes);
  }

  /** Sets the size, even without room. */
  resize(bytes: number): void {
    if (!this.isReleased) this.budget.resize(this, bytes);
  }

  /** Sets the size of data that could not be refused. Far above the budget, this resets the calls that have waited longest for their clients. */
  overdraw(bytes: number): void {
    this.resize(bytes);
    this.budget.evictExcess();
  }

  /** Waits for room, and then sets the size. Also resolves if the hold is released. Only one wait may be open. */
  async reserve(bytes: number): Promise<void> {
    if (this.isReleased || this.hasRoom(bytes)) return this.resize(bytes);
    await new Promise<void>((wake) => this.budget.enqueue(this, { bytes, wake }));
  }

  /** Notes that from now on, only the client can free the memory, by reading or sending. Call it again after each progress. */
  awaitClient(): void {
    this.budget.awaitClient(this);
  }

  /** Ends the hold for good. */
  release(): void {
    this.isReleased = true;
    this.budget.release(this);
  }

  /** Reports whether the client has made progress since the last such report. */
  takeProgress(): boolean {
    const { movedBytes = 0 } = this.holder;
    if (movedBytes - this.movedBytes < PROGRESS_BYTES) return false;
    this.movedBytes = movedBytes;
    return true;
  }

  evict(): void {
    this.release();
    // The budget may be in the midst of a write to this very stream.
    queueMicrotask(() => this.holder.reset());
  }
}

function addTo<Key>(sums: Map<Key, number>, key: Key, change: number): void {
  const sum = (sums.get(key) ?? 0) + change;
  if (sum === 0) sums.delete(key);
  else sums.set(key, sum);
}
