import { isDeepStrictEqual } from 'node:util';
import { checkTimestamp, SAFE_POINT_SHARD, type RequestOf, type AnswerTo } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import { beginTsOf, type Timestamp, type TxnHandle, txnName } from '@synod/two-phase-commit';
import type { Leadership } from '../leadership';
import type { TimestampSource } from '../ports';
import type { ShardStateMachine } from '../../state/shard-state-machine';
import { isProtected, raised, settledTs } from '../../state/rows/gc-limits';
import { later, spanOf } from '../../state/rows/timestamps';

/** Minimum and maximum duration of a lease that keeps a snapshot readable. Within these limits, the duration equals the retention time. */
const LEASE_MIN_MS = 3_000;
const LEASE_MAX_MS = 60_000;
/**
 * Granularity of the expiry times of protected timestamps. Expiry times are rounded up, and leases that expire together are merged. This
 * keeps the number of leases small even with many clients.
 */
const LEASE_STEP = spanOf(1_000);
/** Maximum time for which a client can keep a snapshot readable beyond the retention time: one day. */
const PROTECTION_MAX_MS = 86_400_000;
/**
 * Limit on how long a client can keep a snapshot readable after the retention time has passed, expressed as a multiple of the retention
 * time. The absolute limit `PROTECTION_MAX_MS` also applies. The relative limit lets an operator release old snapshots by lowering the retention
 * time.
 */
const PROTECTION_RETENTIONS_MAX = 600;
/**
 * Maximum amount by which the timestamp in a transaction id may be ahead of the oracle's time. The margin is large, so that most ids can be
 * checked against a cached oracle timestamp, without a request to the oracle.
 */
const ID_LEAD_MAX = spanOf(120_000);

/**
 * Handles the garbage-collection requests `hold` and `raise-floor` on a shard's leader. These requests need no read barrier, because a
 * stale answer is still safe. A protected timestamp is never removed before it expires, and the safe point never decreases.
 */
export class GcRequests {
  /** Highest timestamp that this replica has heard from the oracle. */
  private clockTs: Timestamp = 0n;

  constructor(
    private readonly state: ShardStateMachine,
    private readonly leadership: Leadership,
    private readonly timestamps: TimestampSource,
    private readonly retentionMs: () => number,
  ) {}

  /**
   * Protects the snapshot at `readTs` from garbage collection for a limited time.
   * @throws {SynodError} `expired` if the snapshot is too old
   */
  async hold({ shard, readTs }: RequestOf<'hold'>): Promise<AnswerTo<'hold'>> {
    checkTimestamp(readTs, 'readTs');
    if (shard !== SAFE_POINT_SHARD)
      throw new SynodError('invalid-argument', `shard is ${shard}: send holds to shard ${SAFE_POINT_SHARD}`);
    this.leadership.current();
    const retentionMs = this.retentionMs();
    const nowTs = await this.timestamps.next(1);
    const ageMaxMs = retentionMs + Math.min(PROTECTION_MAX_MS, PROTECTION_RETENTIONS_MAX * retentionMs);
    if (readTs < nowTs - spanOf(ageMaxMs)) throw snapshotExpired(readTs);
    const leaseMs = Math.min(Math.max(retentionMs, LEASE_MIN_MS), LEASE_MAX_MS);
    const hold = { readTs, untilTs: ((nowTs + spanOf(leaseMs)) / LEASE_STEP + 1n) * LEASE_STEP };
    const { limits } = this.state;
    if (readTs >= limits.safePoint && !isProtected(limits, hold))
      await this.leadership.propose({ kind: 'hold', ...hold });
    if (readTs < this.state.limits.safePoint) throw snapshotExpired(readTs);
    return { kind: 'held', leaseMs };
  }

  async raise(request: RequestOf<'raise-floor'>): Promise<AnswerTo<'raise-floor'>> {
    for (const field of ['safePoint', 'horizon', 'clockTs'] as const) checkTimestamp(request[field], field);
    if (request.cutoverTs !== undefined) checkTimestamp(request.cutoverTs, 'cutoverTs');
    this.leadership.current();
    this.clockTs = later(this.clockTs, request.clockTs);
    const before = this.state.limits;
    // A wrong horizon would break an invariant on every replica. A correct horizon fails only here, on a deposed leader.
    if (request.horizon > settledTs(before, this.state.locks.all())) throw this.leadership.notLeader();
    if (!isDeepStrictEqual(raised(before, request), before)) await this.leadership.propose(request);
    const { limits, locks } = this.state;
    return {
      kind: 'floor',
      safePoint: limits.safePoint,
      settledTs: settledTs(limits, locks.all()),
      cutoverTs: limits.cutoverTs,
      idle: await this.isIdle(),
    };
  }

  /** Reports whether the timestamp in a transaction's id may be too far in the future. If so, the caller must run `checkNotFromFuture`. */
  mayBeFromFuture(txn: TxnHandle): boolean {
    return (beginTsOf(txn) ?? 0n) >= this.idLimitTs;
  }

  /**
   * Rejects a transaction whose id contains a timestamp far in the future. Garbage collection would not remove the records of such a
   * transaction (invariant `every-record-expires`).
   * @throws {SynodError} `invalid-argument`
   */
  async checkNotFromFuture(txn: TxnHandle): Promise<void> {
    this.leadership.current();
    this.clockTs = later(await this.timestamps.next(1), this.clockTs);
    if (!this.mayBeFromFuture(txn)) return;
    throw new SynodError(
      'invalid-argument',
      `the id of transaction ${txnName(txn)} lies in the future; take its begin timestamp from the oracle`,
    );
  }

  private get idLimitTs(): Timestamp {
    return later(this.clockTs, this.state.highestTs) + ID_LEAD_MAX;
  }

  /**
   * Reports whether all of the shard's writes and transaction records are older than the garbage-collection horizon. Checking `highestTs`
   * is not enough, because an abort writes a record without raising `highestTs`.
   */
  private async isIdle(): Promise<boolean> {
    const { limits, highestTs, rows } = this.state;
    if (highestTs > limits.horizon) return false;
    const { done = false } = await rows.endedTxns(limits.horizon, this.idLimitTs, 1).next();
    return done;
  }
}

export function snapshotExpired(readTs: Timestamp): SynodError {
  return new SynodError(
    'expired',
    `the snapshot at ${readTs} is older than the store's retention time; read a newer snapshot, or raise \`synod settings --retention\``,
  );
}

export function outcomeExpired(txn: TxnHandle): SynodError {
  const cause =
    beginTsOf(txn) === undefined ? 'has an id without a timestamp' : "is older than the store's retention time";
  return new SynodError(
    'expired',
    `transaction ${txnName(txn)} ${cause}, and may have committed or aborted; read its keys to find out`,
  );
}
