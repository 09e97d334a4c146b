import { type Counted, type Fence, type MessageCounts, type Offers, POLL_US, type Take } from '@synod/messages';
import { type QueueKeys, restricts } from '@synod/queues';
import { type Cancel, SynodError, UNLIMITED } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import type { Backlog, Holder } from './backlog';
import { type DispatchParts, Follower } from './follower';

/** Interval between two looks for offers that were not used in time. */
const SWEEP_US = 250_000;
const NOTHING: Offers = { offers: [] };

/** Request that waits for its answer. */
interface Poll<T> {
  answer(result: T): void;
  fail(error: unknown): void;
}

/**
 * Offers each due message of one queue to one waiting worker.
 *
 *   1. follow  A watch keeps the backlog current.
 *   2. fence   If the queue has limits, the dispatcher writes its settings again. That voids all earlier offers, whoever made them.
 *   3. offer   The worker that has waited longest gets the next messages, and writes their leases itself.
 *   4. revoke  An offer that is not used in time goes to another worker; with limits, only after step 2.
 *
 * Invariant `one-dispatcher-per-fence`: a dispatcher offers only under a version that it has written, and that its watch has reached.
 * It then knows every lease that counts for a limit, even if another node also believes that it dispatches the queue.
 */
export class Dispatcher {
  /** Resolves when the dispatcher has stopped, after `stop` or an error. */
  readonly stopped: Promise<void>;
  private readonly stopping = new AbortController();
  private readonly follower: Follower;
  private readonly backlog: Backlog;
  /** Waiting takes by worker, oldest first. */
  private readonly takes = new Map<string, Poll<Offers> & Take & { readonly isAbandoned: () => boolean }>();
  /** Waiting counts, by the timestamp that each must include. */
  private readonly counting = new Map<Timestamp, Poll<Counted>>();
  /** Version of the settings that this dispatcher has last written. */
  private ownVersion: Timestamp | 'writing' = 0n;
  private cancelSweep: Cancel | undefined;

  constructor(
    private readonly parts: DispatchParts,
    readonly keys: QueueKeys,
  ) {
    this.follower = new Follower(parts, keys, this.stopping.signal);
    this.backlog = this.follower.backlog;
    this.stopped = this.follower
      .run(() => this.dispatch())
      .then(
        () => this.stop(),
        (error: unknown) => this.stop(error),
      );
  }

  get isStopped(): boolean {
    return this.stopping.signal.aborted;
  }

  /** Returns the counts as of the last change; undefined while the queue is being read. */
  sample(): MessageCounts | undefined {
    if (this.follower.position === 0n) return undefined;
    const counts = this.backlog.counts();
    // The lag grows without a change, so the next sample needs a later timestamp.
    if (counts.waiting > 0) this.follower.catchUp();
    return counts;
  }

  /** @param isAbandoned reports whether the worker has stopped waiting */
  take(take: Take, isAbandoned: () => boolean): Promise<Offers> {
    const { worker, count } = take;
    this.takes.get(worker)?.answer(NOTHING);
    if (count > 0) return this.wait(this.takes, worker, { ...take, isAbandoned }, NOTHING);
    this.revoke((holder) => holder.worker === worker);
    return Promise.resolve(NOTHING);
  }

  async count(): Promise<Counted> {
    const ts = await this.parts.store.timestamps.nextFor({ ...UNLIMITED, signal: this.stopping.signal });
    return this.wait<Timestamp, Counted, object>(this.counting, ts, {}, { counts: undefined, enforced: false });
  }

  /** Fails the waiting requests. Their clients ask again, which starts another dispatcher. */
  stop(cause?: unknown): void {
    const needsRestart = cause === undefined || (cause instanceof SynodError && cause.kind === 'expired');
    this.stopping.abort(
      needsRestart ? new SynodError('unavailable', 'the dispatcher of the queue has stopped') : cause,
    );
    this.cancelSweep?.();
    this.follower.hurry();
    for (const poll of [...this.takes.values(), ...this.counting.values()]) poll.fail(this.stopping.signal.reason);
  }

  /** Keeps a request in `polls` until it is answered. @param late answer after `POLL_US` */
  private wait<K, T, R>(polls: Map<K, Poll<T> & R>, key: K, request: R, late: T): Promise<T> {
    return new Promise((resolve, reject) => {
      this.stopping.signal.throwIfAborted();
      const cancel = this.parts.ports.timers.after(POLL_US, () => polls.get(key)?.answer(late));
      const ending =
        <V>(end: (value: V) => void) =>
        (value: V): void => {
          cancel();
          polls.delete(key);
          end(value);
        };
      polls.set(key, { ...request, answer: ending<T>(resolve), fail: ending(reject) });
      this.dispatch();
    });
  }

  private dispatch(): void {
    const { follower, backlog, takes, counting } = this;
    if (follower.position === 0n || this.isStopped) return;
    for (const [ts, poll] of counting)
      if (ts <= follower.position) poll.answer({ counts: backlog.counts(), enforced: backlog.isEnforced });
    for (const take of takes.values()) {
      const answer = take.isAbandoned() ? NOTHING : this.offer(take);
      if (answer === undefined) break;
      take.answer(answer);
    }
    if (counting.size > 0) follower.catchUp();
    else if (takes.size > 0) follower.hurry();
    follower.wakeAt(backlog.wakeAtMs());
    if (backlog.hasOffers) this.cancelSweep ??= this.parts.ports.timers.after(SWEEP_US, () => this.sweep());
  }

  /** Returns undefined if there is nothing to offer. */
  private offer({ worker, count, holdMs }: Take): Offers | undefined {
    const { backlog } = this;
    const holder = { worker, untilUs: this.parts.ports.clock.monotonicUs() + holdMs * 1_000 };
    const fence = this.fence();
    const mayStart = fence !== undefined || !restricts(backlog.settings);
    if (!mayStart && !backlog.settings.paused) this.renewFence();
    const items = [...backlog.offerChores(holder, count), ...(mayStart ? backlog.offerMessages(holder, count) : [])];
    if (items.length === 0) return undefined;
    return {
      offers: items.map(({ key, version, value }) => ({ key: this.follower.keyOf(key), version, value })),
      fence,
    };
  }

  private fence(): Fence | undefined {
    const { settings, settingsRow } = this.backlog;
    if (settingsRow?.version !== this.ownVersion || !restricts(settings)) return undefined;
    return {
      version: settingsRow.version,
      rememberMs: Math.max(settings.rate?.perMs ?? 0, settings.perKey?.rate?.perMs ?? 0),
    };
  }

  /** Gives the settings a new version, unless one is on its way. */
  private renewFence(): void {
    const { settingsRow: row } = this.backlog;
    if (row === undefined || this.ownVersion === 'writing' || this.ownVersion > this.follower.position) return;
    this.ownVersion = 'writing';
    const mutation = {
      kind: 'compare-and-set',
      key: Buffer.from(this.keys.settings),
      expected: row.value,
      value: row.value,
    } as const;
    this.parts.store.direct.mutate(mutation, { ...UNLIMITED, signal: this.stopping.signal }).then(
      ({ ts }) => {
        // After a mismatch no version has this timestamp, so the dispatcher tries again when its watch has passed it.
        this.ownVersion = ts;
        this.follower.catchUp();
        this.dispatch();
      },
      (error: unknown) => {
        this.ownVersion = 0n;
        for (const take of this.takes.values()) take.fail(error);
      },
    );
  }

  private sweep(): void {
    const nowUs = this.parts.ports.clock.monotonicUs();
    this.cancelSweep = undefined;
    this.revoke(({ untilUs }) => untilUs <= nowUs);
  }

  private revoke(matches: (holder: Holder) => boolean): void {
    if (!this.backlog.revoke(matches)) this.renewFence();
    this.dispatch();
  }
}
