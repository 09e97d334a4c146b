import type { EtcdCoordination } from '@synod/metadata';
import {
  type Call,
  callWithin,
  type Clock,
  onAbort,
  pause,
  stopwatch,
  SynodError,
  type Timers,
  type Turnstile,
  UNLIMITED,
  waitFor,
} from '@synod/runtime';
import type { LeaseOptions } from '../api/coordination';
import { invalid } from '../arguments';

const TTL_MS = { default: 10_000, min: 2_000, max: 9e12 };
/** Number of renewals in one time to live. It is more than one so that the lease survives a failed renewal. */
const RENEWALS = 3;
/** Part of its time to live for which a lease counts as held. The rest allows for a clock that runs slower than the leader's. */
const TRUSTED = 0.9;
const RETRY_US = 250_000;
/** Time limit for the revocations in `close`. A lease that is not revoked by then expires. */
const CLOSE_US = 3_000_000;

export interface LeasePorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly etcd: EtcdCoordination;
  /** Turnstile for grants of leases and for pages of lists. */
  readonly turns: Turnstile;
  /** Turnstile for revocations, which must not wait for the others. */
  readonly revocations: Turnstile;
  /** Signal that aborts when the client is closed. */
  readonly closed: AbortSignal;
}

/**
 * Returns an `AbortController` whose signal calls `check` before it tells its state. A timer is not enough to report a loss, because it
 * cannot fire while the event loop is blocked.
 */
export function checkedController(check: () => void): AbortController {
  const controller = new AbortController();
  const { signal } = controller;
  for (const name of ['aborted', 'reason', 'throwIfAborted']) {
    Object.defineProperty(signal, name, {
      configurable: true,
      get: (): unknown => {
        check();
        return Reflect.get(Object.getPrototypeOf(signal) as object, name, signal);
      },
    });
  }
  return controller;
}

/** Lease that this process renews until it is revoked or lost. */
export class HeldLease {
  /** Number of places in lock queues that need the lease. Undefined for a lease that belongs to the application. */
  users: number | undefined;
  /** Whether new places must take another lease, so that this one can be revoked soon. */
  isRetired = false;
  private readonly controller = checkedController(() => this.check());
  private hasEnded = false;
  private revocation: Promise<void> | undefined;
  private failure = '';

  /**
   * @param ageUs time since the request of the grant, and later of the last confirmed renewal
   * @param gone called when the lease needs no revocation any more
   */
  constructor(
    private readonly ports: LeasePorts,
    readonly id: bigint,
    private readonly ttlUs: number,
    private ageUs: () => number,
    private readonly gone: () => void,
  ) {}

  get signal(): AbortSignal {
    return this.controller.signal;
  }

  /** Whether a new place may use the lease. It may not if a renewal is overdue, as after a freeze. */
  get isFresh(): boolean {
    return !this.hasEnded && !this.isRetired && this.ageUs() < (2 * this.ttlUs) / RENEWALS;
  }

  /** Ends the lease if it may have expired. Invariant `one-holder`: this happens before the cluster can let it expire. */
  check(): void {
    if (this.hasEnded || this.ageUs() < TRUSTED * this.ttlUs) return;
    this.lose(
      `the lease was not renewed within its ttlMs, because the cluster was not reachable or this process was stalled${this.failure}`,
    );
  }

  /** Stops renewing the lease, which then expires by itself. */
  lose(reason: string): void {
    if (this.hasEnded) return;
    this.gone();
    this.end(new SynodError('failed-precondition', reason));
  }

  /** Ends the lease, and deletes its keys. Does nothing if the lease is lost. */
  revoke(reason = new SynodError('failed-precondition', 'the lease was revoked')): Promise<void> {
    if (!this.hasEnded) {
      this.end(reason);
      const { etcd, revocations } = this.ports;
      this.revocation = revocations.run(UNLIMITED, () => etcd.revokeLease(this.id)).finally(this.gone);
    }
    return this.revocation ?? Promise.resolve();
  }

  /** Renews the lease until it ends. Revokes a shared lease that nobody needs. */
  async keepAlive(): Promise<void> {
    const { clock, etcd } = this.ports;
    const { signal } = this;
    const held = (): Call => callWithin(clock, TRUSTED * this.ttlUs - this.ageUs(), signal);
    for (;;) {
      await pause(this.ports, held(), this.failure === '' ? this.ttlUs / RENEWALS - this.ageUs() : RETRY_US);
      if (signal.aborted || this.ports.closed.aborted) return;
      if (this.users === 0) return this.revoke().catch(leaveToExpire);
      const ageUs = stopwatch(clock);
      try {
        if ((await etcd.keepLeaseAlive(this.id, held())) <= 0) this.lose('the lease has expired or was revoked');
        this.check();
        [this.ageUs, this.failure] = [ageUs, ''];
      } catch (error) {
        if (!(error instanceof SynodError)) throw error;
        // A change of another user can void a new token before its first use, so a refused token gets a second try.
        if (error.kind === 'permission-denied' || (error.kind === 'unauthenticated' && this.failure !== ''))
          return this.lose(`the cluster has refused to renew the lease: ${error.message}`);
        this.failure = `: ${error.message}`;
      }
    }
  }

  private end(reason: SynodError): void {
    this.hasEnded = true;
    this.controller.abort(reason);
  }
}

/** Leases of one client. All locks and elections with the same time to live share one lease, and therefore its renewals. */
export class Leases {
  private readonly held = new Set<HeldLease>();
  /** Lease for new places, or its grant, by the time to live in seconds. */
  private readonly shared = new Map<number, HeldLease | Promise<HeldLease>>();

  constructor(private readonly ports: LeasePorts) {}

  async grant(ttlSeconds: number, call: Call): Promise<HeldLease> {
    const { clock, etcd, turns, closed } = this.ports;
    for (;;) {
      const { ageUs, id } = await turns.run(call, async () => ({
        ageUs: stopwatch(clock),
        id: await etcd.grantLease(ttlSeconds, call),
      }));
      closed.throwIfAborted();
      const lease: HeldLease = new HeldLease(this.ports, id, ttlSeconds * 1_000_000, ageUs, () =>
        this.held.delete(lease),
      );
      // After a slow grant, too little of the lease may be left. It has no keys, and expires.
      if (!lease.isFresh) continue;
      this.held.add(lease);
      void lease.keepAlive();
      return lease;
    }
  }

  /** Returns the lease for a new place in a lock queue, and counts the place as a user. */
  async join(ttlSeconds: number, call: Call): Promise<HeldLease> {
    for (;;) {
      const lease = this.shared.get(ttlSeconds);
      if (lease instanceof HeldLease && lease.isFresh) {
        lease.users = (lease.users ?? 0) + 1;
        return lease;
      }
      const grant = lease instanceof Promise ? lease : this.grantShared(ttlSeconds);
      await waitFor(this.ports, call, grant, 'a lease').catch((error: unknown) => {
        // The shared grant has the default time limit, but the caller's limit is the one that counts.
        const hasTime = call.deadlineUs !== Infinity && this.ports.clock.monotonicUs() < call.deadlineUs;
        if (!hasTime || !isTransient(error) || call.signal?.aborted === true) throw error;
      });
    }
  }

  /** Counts a place out. */
  leave(lease: HeldLease): void {
    lease.users = (lease.users ?? 1) - 1;
    if (lease.users === 0 && lease.isRetired) lease.revoke().catch(leaveToExpire);
  }

  /** Aborts the signals of all leases, and then revokes the leases. */
  async close(): Promise<void> {
    const { clock, timers, closed } = this.ports;
    const revoked = Promise.all(
      [...this.held].map((lease) => lease.revoke(closed.reason as SynodError).catch(leaveToExpire)),
    );
    await waitFor({ clock, timers }, callWithin(clock, CLOSE_US), revoked, 'the revocations').catch(leaveToExpire);
  }

  private grantShared(ttlSeconds: number): Promise<HeldLease> {
    const grant = this.grant(ttlSeconds, { ...UNLIMITED, signal: this.ports.closed }).then(
      (lease) => {
        lease.users = 0;
        this.shared.set(ttlSeconds, lease);
        onAbort(lease.signal, () => this.shared.get(ttlSeconds) === lease && this.shared.delete(ttlSeconds));
        return lease;
      },
      (error: unknown) => {
        this.shared.delete(ttlSeconds);
        throw error;
      },
    );
    this.shared.set(ttlSeconds, grant);
    return grant;
  }
}

/** Ignores the failure of a revocation or a release: the cluster ends the lease when its time is over. */
export function leaveToExpire(error: unknown): void {
  if (!(error instanceof SynodError)) throw error;
}

function isTransient(error: unknown): boolean {
  return error instanceof SynodError && (error.kind === 'unavailable' || error.kind === 'overloaded');
}

/** Returns the time to live that the options ask for, in the whole seconds in which the cluster counts. */
export function ttlSecondsOf({ ttlMs = TTL_MS.default }: LeaseOptions): number {
  if (typeof ttlMs === 'number' && ttlMs >= TTL_MS.min && ttlMs <= TTL_MS.max) return Math.ceil(ttlMs / 1_000);
  throw invalid(
    `ttlMs is ${typeof ttlMs === 'number' ? ttlMs : `a ${typeof ttlMs}`}: at least ${TTL_MS.min}, and at most ${TTL_MS.max}`,
  );
}
