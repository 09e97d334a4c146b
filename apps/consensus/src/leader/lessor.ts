import { invariant } from '@synod/invariant';
import { type Clock, type StoreReader, SynodError, Ticker, type Timers } from '@synod/runtime';
import type { BackgroundTask } from '../background-task';
import type { Lease } from '../state/key-space';
import type { KeySpaces } from '../state/key-spaces';
import type { LeaseId, LeaseRemaining } from '../state/requests';
import type { Applied } from '../state/state-machine';

const SECOND_US = 1_000_000;
const SWEEP_US = 500_000;
/** Maximum number of leases to revoke in one scan for expired leases. The leader scans twice a second. */
const REVOKED_PER_SWEEP_MAX = 500;

/** Minimum interval between lease checkpoints. A checkpoint records a lease's remaining TTL in the log. */
const CHECKPOINT_MIN_US = 5_000_000;
const CHECKPOINT_MAX_US = 300_000_000;
/** Maximum number of leases whose remaining TTL is written to the log in one scan of the leases. */
const CHECKPOINTS_PER_SWEEP_MAX = 1_000;

/** Replicated log to which the lessor writes lease revocations and checkpoints. */
export interface LeaseLog {
  /** Proposes to revoke a lease. Resolves when the attempt has ended, even if it failed. Never rejects. */
  revoke(id: LeaseId): Promise<void>;
  /**
   * Checkpoints each lease's remaining TTL in the log.
   * @returns true if the write definitely succeeded
   */
  checkpoint(leases: readonly LeaseRemaining[]): Promise<boolean>;
}

interface Held {
  readonly ttlSeconds: bigint;
  expiresAtUs: number;
  checkpointAtUs: number;
  /**
   * Whether the log may contain a checkpoint of the lease's remaining TTL. If so, the next renewal must be written to the log too.
   * Otherwise a new leader would count down from the old checkpoint and expire the lease early. Invariant `renewal-outlives-its-leader`.
   */
  checkpointed: boolean;
  /** Number of renewals that wait for a majority or for the log. The lease must not expire until they finish. */
  renewals: number;
  /** Whether the leader has proposed to revoke the lease. If so, the lease can no longer be renewed. */
  revoking: boolean;
}

/**
 * Expires leases. Runs only on the leader and uses its monotonic clock.
 *
 * The leader periodically checkpoints the remaining TTLs to the log, so that its successor can resume the countdown. A lease may expire
 * late, but never early.
 *
 * Source: etcd, server/lease/lessor.go.
 */
export class Lessor implements BackgroundTask {
  private readonly held = new Map<LeaseId, Held>();
  /** Source of sweeps; undefined unless this member leads. Sweeps also reveal a pause of the process, so they never rest. */
  private ticker: Ticker | undefined;
  private sweptAtUs = 0;

  constructor(
    private readonly ports: { readonly clock: Clock; readonly timers: Timers },
    private readonly keySpaces: Pick<KeySpaces, 'leases'>,
    private readonly store: StoreReader,
    private readonly log: LeaseLog,
  ) {}

  /** Starts the countdown of all leases. Reads the remaining time of each lease from the store. */
  lead(): void {
    this.resign();
    for (const lease of this.keySpaces.leases(this.store)) this.hold(lease);
    this.sweptAtUs = this.ports.clock.monotonicUs();
    this.ticker = new Ticker(this.ports, { busyUs: SWEEP_US }, () => {
      this.sweep();
      return true;
    });
    this.ticker.wake();
  }

  resign(): void {
    this.ticker?.stop();
    this.ticker = undefined;
    this.held.clear();
  }

  applied({ leases }: Pick<Applied, 'leases'>): void {
    if (this.ticker === undefined) return;
    for (const change of leases) {
      if (change.kind === 'granted') this.hold({ ...change, remainingSeconds: change.ttlSeconds });
      else this.held.delete(change.id);
    }
  }

  /** Runs steps of a renewal, and keeps the lease from expiring meanwhile. */
  async whileRenewing<T>(id: LeaseId, steps: () => Promise<T>): Promise<T> {
    const lease = this.held.get(id);
    if (lease === undefined) return steps();
    lease.renewals++;
    try {
      return await steps();
    } finally {
      lease.renewals--;
    }
  }

  /**
   * Renews a lease.
   * @returns the lease's new time to live in seconds; undefined if the lease does not exist or is being revoked
   * @throws {SynodError} `not-leader` if this member does not lead, or if it could not write the renewal to the log
   */
  async renew(id: LeaseId): Promise<bigint | undefined> {
    this.mustLead();
    const lease = this.held.get(id);
    if (lease === undefined || lease.revoking) return undefined;
    if (lease.checkpointed) {
      const renewed = { id, remainingSeconds: lease.ttlSeconds };
      const logged = await this.whileRenewing(id, () => this.log.checkpoint([renewed]));
      if (!logged) throw new SynodError('not-leader', 'the renewal of a lease could not be logged');
      this.mustLead();
      if (this.held.get(id) !== lease || lease.revoking) return undefined;
      lease.checkpointed = false;
    }
    const now = this.ports.clock.monotonicUs();
    invariant(!lease.checkpointed, 'renewal-outlives-its-leader', () => `lease ${id}`);
    lease.expiresAtUs = now + Number(lease.ttlSeconds) * SECOND_US;
    lease.checkpointAtUs = nextCheckpoint(now, lease.expiresAtUs);
    return lease.ttlSeconds;
  }

  /**
   * Returns the remaining time of a lease in whole seconds, at least 0; undefined if the lease does not exist.
   * @throws {SynodError} `not-leader` if this member does not lead
   */
  remaining(id: LeaseId): { readonly grantedSeconds: bigint; readonly remainingSeconds: bigint } | undefined {
    this.mustLead();
    const lease = this.held.get(id);
    if (lease === undefined) return undefined;
    const leftUs = Math.max(0, lease.expiresAtUs - this.ports.clock.monotonicUs());
    return { grantedSeconds: lease.ttlSeconds, remainingSeconds: BigInt(Math.floor(leftUs / SECOND_US)) };
  }

  private mustLead(): void {
    if (this.ticker === undefined) throw new SynodError('not-leader', 'this member does not keep the time of leases');
  }

  private hold({ id, ttlSeconds, remainingSeconds }: Lease): void {
    const now = this.ports.clock.monotonicUs();
    const expiresAtUs = now + Number(remainingSeconds) * SECOND_US;
    const checkpointAtUs = nextCheckpoint(now, expiresAtUs);
    const checkpointed = remainingSeconds < ttlSeconds;
    this.held.set(id, { ttlSeconds, expiresAtUs, checkpointAtUs, checkpointed, renewals: 0, revoking: false });
  }

  private sweep(): void {
    const now = this.ports.clock.monotonicUs();
    const stalledUs = now - this.sweptAtUs - 2 * SWEEP_US;
    this.sweptAtUs = now;
    // The process was suspended and could not receive renewals. So extend all leases by the time of the suspension.
    if (stalledUs > 0) for (const lease of this.held.values()) lease.expiresAtUs += stalledUs;
    this.checkpointDue(now);
    let room = REVOKED_PER_SWEEP_MAX;
    for (const [id, lease] of this.held) {
      if (lease.revoking || lease.renewals > 0 || lease.expiresAtUs > now) continue;
      if (room-- === 0) return;
      lease.revoking = true;
      // If the revocation failed, the lease still exists, and the next sweep tries again.
      void this.log.revoke(id).then(() => (lease.revoking = false));
    }
  }

  private checkpointDue(now: number): void {
    const due: LeaseRemaining[] = [];
    for (const [id, lease] of this.held) {
      if (lease.checkpointAtUs > now || lease.expiresAtUs <= now || lease.revoking || lease.renewals > 0) continue;
      // Set the flag before the checkpoint is proposed. If a renewal arrives during the proposal, it sees the flag and writes its own log
      // entry after the checkpoint.
      lease.checkpointed = true;
      lease.checkpointAtUs = nextCheckpoint(now, lease.expiresAtUs);
      // Round up, so that a lease expires late rather than early.
      due.push({ id, remainingSeconds: BigInt(Math.ceil((lease.expiresAtUs - now) / SECOND_US)) });
      if (due.length === CHECKPOINTS_PER_SWEEP_MAX) break;
    }
    if (due.length > 0) void this.log.checkpoint(due);
  }
}

function nextCheckpoint(now: number, expiresAtUs: number): number {
  return now + Math.min(Math.max((expiresAtUs - now) / 2, CHECKPOINT_MIN_US), CHECKPOINT_MAX_US);
}
