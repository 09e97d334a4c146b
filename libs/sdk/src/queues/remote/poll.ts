import { HOLD_MS_MAX, type Offers } from '@synod/messages';
import { jsonOfPayload, leaseOf, type QueueKeys, transitions, type Waiting } from '@synod/queues';
import { type Call, callWithin, type Cancel, onAbort, pause } from '@synod/runtime';
import { type BufferedTransaction, perform } from '@synod/store-client';
import { missingData } from '../attempt';
import { choreOf, isWaiting, readOffers } from '../offers';
import { failureOf } from '../retries';
import type { Shared } from '../shared';
import { GIVE_BACK_TIMEOUT_US } from '../supply';
import { settingsOf, type WorkSettings } from '../work-options';
import { receiptOf } from './receipts';

/** Shortest wait at a queue that has waiting messages. Under limits, a dispatcher must write its fence before it offers any. */
const GRACE_US = 1_000_000;
/** Size of a taken message without its data, at most. */
const HEADER_BYTES = 2_048;

export interface TakeOptions {
  /** Maximum number of messages. */
  readonly count: number;
  /** Size of messages after which no more are taken. */
  readonly bytesMax: number;
  readonly waitMs: number;
  /** Options as in `WorkOptions`. */
  readonly leaseMs?: number | undefined;
  readonly attemptsMax?: number | undefined;
  readonly backoffMs?: number | undefined;
}

export interface TakenMessage {
  readonly id: string;
  /** Data as JSON with the tags of records. */
  readonly data: string;
  readonly receipt: string;
  readonly attempt: number;
  readonly group?: string;
  readonly enqueuedAtMs: number;
}

/** One wait for messages. To the dispatcher, it is a worker that lives for one call. */
export class Poll {
  private readonly worker: string;
  private readonly settings: WorkSettings;
  /** Aborts when the wait is over, or has failed. */
  private readonly ending = new AbortController();
  private readonly waiting: Call;
  private readonly cancels: Cancel[];
  private isOver = false;
  /** Whether the dispatcher may hold a take or offers of this worker. */
  private hasOffers = false;
  private leaseCount = 0;

  /** @param closing signal that ends the wait with its reason, but not a lease in progress */
  constructor(
    private readonly shared: Shared,
    private readonly keys: QueueKeys,
    private readonly options: TakeOptions,
    private readonly call: Call,
    closing: AbortSignal,
  ) {
    const { leaseMs, attemptsMax, backoffMs } = options;
    this.settings = settingsOf({ leaseMs, attemptsMax, backoffMs });
    this.worker = shared.ports.random.bytes(9).toString('base64url');
    this.waiting = { ...call, signal: this.ending.signal };
    closing.throwIfAborted();
    this.cancels = [call.signal, closing].map((signal) => onAbort(signal, () => this.ending.abort(signal?.reason)));
    this.endInTime().catch((error: unknown) => this.ending.abort(error));
  }

  /** Waits for offers of messages, and does the chores that come meanwhile. Returns none when the wait is over. */
  async next(): Promise<Waiting[]> {
    const { shared, keys, settings } = this;
    try {
      for (;;) {
        const offered = await readOffers(shared, await this.ask(), this.ending.signal);
        const chores = offered
          .filter((each) => !isWaiting(keys, each))
          .map((row) => choreOf(shared, keys, row, settings));
        await Promise.all(chores.map(({ transition }) => shared.store.executor.commit(transition, [], this.call)));
        const messages = offered.filter((each) => isWaiting(keys, each));
        if (messages.length > 0) return messages;
      }
    } catch (error) {
      if (this.isOver) return [];
      // No message is leased yet, whatever has become of a chore.
      throw this.ending.signal.aborted ? this.ending.signal.reason : error;
    }
  }

  /** Leases offered messages. Returns undefined if there were offers, and all are out of date. */
  async lease(tx: BufferedTransaction, offered: readonly Waiting[]): Promise<TakenMessage[] | undefined> {
    const { keys, settings } = this;
    await tx.getMany(offered.flatMap(({ key, fence }) => (fence === undefined ? [key] : [key, keys.settings])));
    const taken: TakenMessage[] = [];
    let bytes = 0;
    for (const waiting of offered) {
      if (bytes >= this.options.bytesMax) break;
      const lease = leaseOf(waiting, this.worker + (this.leaseCount++).toString(36), settings.leaseMs);
      if (!(await perform(tx, transitions.lease(keys, waiting, lease)))) continue;
      const { id, name, group, attempts: attempt, enqueuedAtMs } = lease.row;
      const payload = lease.row.data ?? (await tx.get(keys.data(name)))?.toString();
      if (payload === undefined) {
        const failure = failureOf(lease.row, missingData(keys, name), settings, this.shared.ports.random);
        await perform(tx, transitions.fail(keys, lease, failure));
        continue;
      }
      const data = jsonOfPayload(payload);
      const receipt = receiptOf(keys, lease, settings);
      taken.push({ id, data, receipt, attempt, enqueuedAtMs, ...(group !== undefined && { group }) });
      bytes += HEADER_BYTES + Buffer.byteLength(data);
    }
    return taken.length === 0 && offered.length > 0 ? undefined : taken;
  }

  /** Notes that the leases of all offers have committed. Giving those back would offer them again until the dispatcher sees the leases. */
  noteOffersUsed(): void {
    this.hasOffers = false;
  }

  /** Ends the wait, and gives back the offers that were not used. If that fails, the dispatcher takes them back a little later. */
  close(): void {
    for (const cancel of this.cancels) cancel();
    this.ending.abort();
    if (!this.hasOffers) return;
    this.take(0, callWithin(this.shared.ports.clock, GIVE_BACK_TIMEOUT_US)).catch(() => undefined);
  }

  private ask(): Promise<Offers> {
    this.ending.signal.throwIfAborted();
    this.hasOffers = true;
    return this.take(this.options.count, this.waiting);
  }

  private take(count: number, call: Call): Promise<Offers> {
    const holdMs = Math.min(this.settings.leaseMs, HOLD_MS_MAX);
    return this.shared.dispatch.take(this.keys, { worker: this.worker, count, holdMs }, call);
  }

  /**
   * Ends the wait after a count, which makes the dispatcher catch up. So even a call that does not wait gets the messages that were enqueued
   * before it, and an outage does not look like an empty queue.
   */
  private async endInTime(): Promise<void> {
    const { ports, dispatch } = this.shared;
    const { waiting } = this;
    const startUs = ports.clock.monotonicUs();
    const graceUs = Math.min(GRACE_US, Math.floor((waiting.deadlineUs - startUs) / 2));
    await pause(ports, waiting, this.options.waitMs * 1_000);
    this.ending.signal.throwIfAborted();
    const { counts } = await dispatch.count(this.keys, waiting);
    if (counts === undefined || (counts.waiting > 0 && !counts.paused))
      await pause(ports, waiting, startUs + graceUs - ports.clock.monotonicUs());
    this.isOver = !this.ending.signal.aborted;
    this.ending.abort();
  }
}
