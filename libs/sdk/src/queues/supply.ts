import { HOLD_MS_MAX, TAKE_COUNT_MAX } from '@synod/messages';
import type { QueueKeys } from '@synod/queues';
import { Backoff, type Call, callWithin, type Cancel, UNLIMITED } from '@synod/runtime';
import { type Offered, readOffers } from './offers';
import type { Shared } from './shared';

/** A worker asks in advance for as many messages as it has lately finished in this time. With slow handlers, that is none. */
const PREFETCH_US = 100_000;
/** Time after which a worker gives back the offers that it has not used. */
const STOCK_US = 500_000;
export const GIVE_BACK_TIMEOUT_US = 1_000_000;
const PAUSE_US_MIN = 100_000;
const PAUSE_US_MAX = 5_000_000;

interface Owner {
  readonly id: string;
  readonly leaseMs: number;
  /** Signal that ends the supply. */
  readonly signal: AbortSignal;
  /** Reports whether the worker may start a message now. */
  readonly admits: (offered: Offered) => boolean;
  readonly arrived: () => void;
  readonly report: (error: unknown) => void;
}

/** Asks the dispatcher of a queue for the messages of one worker, and keeps them until a slot is free. */
export class Supply {
  private stock: (Offered & { readonly receivedUs: number })[] = [];
  private freeSlots = 0;
  /** Times at which the latest messages have finished, oldest first. */
  private readonly finishedUs: number[] = [];
  /** Whether the queue has limits. An offer counts for them, so none is fetched in advance. */
  private isFenced = false;
  /** Whether the last take got all that it asked for. Otherwise an early take would only make the dispatcher read in small batches. */
  private hasBacklog = false;
  private backoff: Backoff | undefined;
  private wake: (() => void) | undefined;
  private cancelExpiry: Cancel | undefined;
  private readonly call: Call;

  constructor(
    private readonly shared: Shared,
    private readonly keys: QueueKeys,
    private readonly owner: Owner,
  ) {
    this.call = { ...UNLIMITED, signal: owner.signal };
    owner.signal.addEventListener('abort', () => this.wake?.());
  }

  /** Runs until the owner's signal aborts, and then gives back what is left. Never rejects. */
  async run(): Promise<void> {
    // A count makes the dispatcher catch up, so the first offers respect all earlier enqueues. A take meets the same errors.
    await this.shared.dispatch.count(this.keys, this.call).catch(() => undefined);
    while (!this.owner.signal.aborted) {
      this.owner.arrived();
      const count = this.wanted();
      if (count > 0) await this.fetch(count).catch((error: unknown) => this.pauseAfter(error));
      else await new Promise<void>((resolve) => (this.wake = resolve));
    }
    this.cancelExpiry?.();
    await this.giveBack();
  }

  /** Removes and returns the first offer that the worker may start. */
  next(): Offered | undefined {
    const index = this.stock.findIndex(this.owner.admits);
    return index < 0 ? undefined : this.stock.splice(index, 1)[0];
  }

  /** Asks for messages for the free slots, after the handlers that end in the same turn. */
  request(freeSlots: number): void {
    const { wake } = this;
    this.freeSlots = freeSlots;
    if (wake === undefined || this.wanted() === 0) return;
    this.wake = undefined;
    this.shared.ports.timers.after(0, wake);
  }

  /** Notes that a message has left its slot. */
  finished(startedUs: number): void {
    const nowUs = this.shared.ports.clock.monotonicUs();
    this.backoff = undefined;
    if (nowUs - startedUs < PREFETCH_US && this.finishedUs.push(nowUs) > TAKE_COUNT_MAX) this.finishedUs.shift();
  }

  /** Reports an error, and waits longer after each. */
  async pauseAfter(error: unknown): Promise<void> {
    if (this.owner.signal.aborted) return;
    this.owner.report(error);
    this.backoff ??= new Backoff(this.shared.ports, PAUSE_US_MIN, PAUSE_US_MAX);
    await this.backoff.pause(this.call);
  }

  private wanted(): number {
    const { finishedUs, freeSlots, stock } = this;
    const sinceUs = this.shared.ports.clock.monotonicUs() - PREFETCH_US;
    while ((finishedUs[0] ?? Infinity) < sinceUs) finishedUs.shift();
    const ahead = this.isFenced ? 0 : finishedUs.length;
    // While a slot is free, the stock has only suspects that must wait.
    const count = freeSlots > 0 ? freeSlots + ahead : this.hasBacklog && 2 * stock.length < ahead ? ahead : 0;
    return Math.max(0, Math.min(count, TAKE_COUNT_MAX - stock.length));
  }

  private async fetch(count: number): Promise<void> {
    const { offers, fence } = await this.take(count, this.call);
    this.hasBacklog = offers.length >= count;
    if (offers.length === 0) return;
    const rows = await readOffers(this.shared, { offers, fence }, this.owner.signal);
    const receivedUs = this.shared.ports.clock.monotonicUs();
    this.isFenced = fence !== undefined;
    for (const offered of rows) this.stock.push({ ...offered, receivedUs });
    this.cancelExpiry ??= this.shared.ports.timers.after(STOCK_US, () => this.expire());
  }

  private expire(): void {
    const { clock, timers } = this.shared.ports;
    const [oldest] = this.stock;
    this.cancelExpiry = undefined;
    if (oldest === undefined) return;
    const leftUs = oldest.receivedUs + STOCK_US - clock.monotonicUs();
    if (leftUs > 0) this.cancelExpiry = timers.after(Math.ceil(leftUs), () => this.expire());
    else void this.giveBack().then(this.owner.arrived);
  }

  /** If the request fails, the dispatcher takes the offers back a little later. */
  private async giveBack(): Promise<void> {
    this.stock = [];
    await this.take(0, callWithin(this.shared.ports.clock, GIVE_BACK_TIMEOUT_US)).catch(() => undefined);
  }

  private take(count: number, call: Call): ReturnType<Shared['dispatch']['take']> {
    const { id: worker, leaseMs } = this.owner;
    return this.shared.dispatch.take(this.keys, { worker, count, holdMs: Math.min(leaseMs, HOLD_MS_MAX) }, call);
  }
}
