import { SAFE_POINT_SHARD } from '@synod/messages';
import type { StoreView } from '@synod/metadata';
import { type Cancel, SynodError } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import type { ClientPorts } from './ports';
import type { ShardRouter } from './pipeline/shard-router';

/** Protection of one snapshot against garbage collection. */
export interface SnapshotHold {
  readonly ts: Timestamp;
  /** Whether the store has refused to protect the snapshot from garbage collection, because the snapshot is too old. */
  readonly lost: boolean;
  release(): void;
}

interface OpenHold extends SnapshotHold {
  lost: boolean;
  /** Whether this snapshot has been open since the previous periodic check, or longer. */
  lasting: boolean;
}

const CHECK_INTERVAL_MAX_MS = 1_000;
const CHECKS_PER_RETENTION = 5;
const RENEWALS_PER_LEASE = 4;

/**
 * Protects a client's open snapshots from garbage collection. The client takes one lease, on the oldest snapshot, and this lease also
 * protects all newer snapshots. Short reads need no lease, because they finish while the store still retains old versions.
 */
export class SnapshotHolds {
  private readonly open = new Set<OpenHold>();
  private lease = { ts: 0n, renewAtUs: -Infinity };
  private cancelCheck: Cancel | undefined;
  private closed = false;

  constructor(
    private readonly ports: Pick<ClientPorts, 'clock' | 'timers' | 'log'>,
    private readonly store: Pick<StoreView, 'settings'>,
    private readonly router: Pick<ShardRouter, 'send'>,
  ) {}

  /**
   * Protects the snapshot at `ts` from garbage collection until `release`. The protection is a lease: if the client cannot renew it in
   * time, reads may fail with `expired`.
   */
  hold(ts: Timestamp): SnapshotHold {
    const hold: OpenHold = { ts, lost: false, lasting: false, release: () => void this.open.delete(hold) };
    this.open.add(hold);
    this.cancelCheck ??= this.checkLater();
    return hold;
  }

  /** Protects the snapshot at `ts` from garbage collection while `read` runs. */
  async during<T>(ts: Timestamp, read: (hold: SnapshotHold) => Promise<T>): Promise<T> {
    const hold = this.hold(ts);
    try {
      return await read(hold);
    } finally {
      hold.release();
    }
  }

  close(): void {
    this.closed = true;
    this.cancelCheck?.();
  }

  private checkLater(): Cancel | undefined {
    if (this.closed || this.open.size === 0) return undefined;
    const delayMs = Math.min(CHECK_INTERVAL_MAX_MS, Math.ceil(this.store.settings.retentionMs / CHECKS_PER_RETENTION));
    return this.ports.timers.after(delayMs * 1_000, () => void this.check());
  }

  private async check(): Promise<void> {
    const lasting = [...this.open].filter((hold) => hold.lasting).sort((a, b) => Number(a.ts - b.ts));
    for (const hold of this.open) hold.lasting = true;
    for (const hold of lasting) {
      await this.renew(hold);
      if (!hold.lost) break;
      hold.release();
    }
    this.cancelCheck = this.checkLater();
  }

  private async renew(hold: OpenHold): Promise<void> {
    const { ts } = hold;
    const nowUs = this.ports.clock.monotonicUs();
    if (this.lease.ts <= ts && nowUs < this.lease.renewAtUs) return;
    try {
      const answer = await this.router.send({ kind: 'hold', shard: SAFE_POINT_SHARD, readTs: ts });
      this.lease = { ts, renewAtUs: nowUs + (answer.leaseMs * 1_000) / RENEWALS_PER_LEASE };
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      hold.lost = error.kind === 'expired';
      this.ports.log.debug('the hold on a snapshot was not renewed', { reason: error.message });
    }
  }
}
