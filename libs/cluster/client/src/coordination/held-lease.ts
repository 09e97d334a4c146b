import type { Coordination } from '@synod/metadata';
import { SynodError } from '@synod/runtime';
import type { Lease, LeaseOptions } from '../api/coordination';
import { bounded } from './bounded';

const TTL_MS_DEFAULT = 10_000;
const TTL_MS_MIN = 2_000;
/** Number of renewal attempts per TTL. It is more than one so that the lease survives a failed renewal. */
const RENEWALS = 3;

/** Lease that this process renews until it is revoked or lost. */
export class HeldLease implements Lease {
  private readonly lost = new AbortController();
  private timer: NodeJS.Timeout | undefined;
  /** Earliest time at which the lease can expire, on the `performance.now` clock. */
  private validUntilMs: number;

  private constructor(
    private readonly coordination: Coordination,
    readonly id: bigint,
    private readonly ttlMs: number,
    askedMs: number,
  ) {
    this.validUntilMs = askedMs + ttlMs;
    this.renewLater();
  }

  static async grant(coordination: Coordination, options: LeaseOptions): Promise<HeldLease> {
    const { ttlMs = TTL_MS_DEFAULT } = options;
    if (!(ttlMs >= TTL_MS_MIN)) {
      throw new SynodError('invalid-argument', `ttlMs is ${ttlMs}: at least ${TTL_MS_MIN}`);
    }
    const askedMs = performance.now();
    const seconds = Math.ceil(ttlMs / 1_000);
    const id = await bounded(options, 'outcome-unknown', () => coordination.grantLease(seconds));
    return new HeldLease(coordination, id, seconds * 1_000, askedMs);
  }

  get signal(): AbortSignal {
    return this.lost.signal;
  }

  async revoke(): Promise<void> {
    if (this.signal.aborted) return;
    this.end('the lease was revoked');
    await this.coordination.revokeLease(this.id).catch((error: unknown) => {
      if (!(error instanceof SynodError) || error.kind !== 'not-found') throw error;
    });
  }

  /** Revokes the lease at the end of an `await using` block. If the cluster is unreachable, the lease is left to expire. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.revoke().catch((error: unknown) => {
      if (!(error instanceof SynodError)) throw error;
    });
  }

  private renewLater(): void {
    const nextMs = Math.min(this.ttlMs / RENEWALS, this.validUntilMs - performance.now());
    this.timer = setTimeout(() => void this.renew(), Math.max(0, nextMs));
  }

  private async renew(): Promise<void> {
    const askedMs = performance.now();
    if (askedMs >= this.validUntilMs) return this.end('the cluster was not reachable for the lifetime of the lease');
    // The lease may end while the request waits for an answer.
    const expiry = setTimeout(
      () => this.end('the cluster was not reachable for the lifetime of the lease'),
      this.validUntilMs - askedMs,
    );
    try {
      const leftSeconds = await this.coordination.keepLeaseAlive(this.id);
      if (leftSeconds <= 0) this.end('the lease has expired');
      else this.validUntilMs = askedMs + this.ttlMs;
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      // Try again until the lease may have ended.
    } finally {
      clearTimeout(expiry);
    }
    if (!this.signal.aborted) this.renewLater();
  }

  private end(reason: string): void {
    clearTimeout(this.timer);
    this.lost.abort(new SynodError('failed-precondition', reason));
  }
}
