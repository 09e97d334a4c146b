import type { RequestOf, AnswerTo } from '@synod/messages';
import { type Clock, type Probes, SynodError } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import { keyText } from '../../state/rows/key-text';
import type { LockTable } from '../../state/rows/lock-table';
import type { GuardedRows } from '../gate/guarded-rows';
import type { Leadership } from '../leadership';
import { newestValues, prefetch } from './point-reads';
import type { ShardRouter } from '../ports';
import type { DueKeys } from '../writes/due-keys';

/**
 * Log position (read index) that covers every write completed before `askedUs`. `askedUs` is the local time at which this replica requested
 * the position from the leader.
 */
interface ReadIndex {
  readonly instance: number;
  readonly askedUs: number;
}

/** Numbers of keys that the replicas of a node have read themselves, and that they have redirected to a leader. */
export type RecentGetCounts = Record<'answered' | 'redirected', number>;

/**
 * Serves bounded-staleness reads on any replica (invariant `age-within-the-bound`). From time to time, the replica requests a read index
 * from the leader. Staleness is measured from the time of that request.
 * Source: Ongaro, "Consensus: Bridging Theory and Practice", 2014, §6.4. Unlike in the thesis, later reads reuse the same read index.
 */
export class ReplicaReads {
  /** Local time as of which this replica is up to date. The replica has applied every write that finished before this time. */
  private currentAtUs = -Infinity;
  /** Next read index that this replica must catch up to; `requested` while waiting for the leader to send it. */
  private next: ReadIndex | 'requested' | undefined;

  constructor(
    private readonly shard: ShardId,
    private readonly rows: GuardedRows,
    private readonly locks: LockTable,
    private readonly leadership: Leadership,
    private readonly router: ShardRouter,
    private readonly due: DueKeys,
    private readonly counts: RecentGetCounts,
    private readonly ports: { readonly clock: Clock; readonly probes: Probes },
  ) {}

  /**
   * Reads keys from the local state. A follower fails instead of waiting to catch up, so that the client can quickly try another replica.
   * @throws {SynodError} `not-leader` if the state of a follower may be too old
   */
  async get({ keys, maxAgeUs }: RequestOf<'get-recent'>): Promise<AnswerTo<'get-recent'>> {
    const { clock } = this.ports;
    // The age counts only after this wait. A follower that is too old already redirects at once.
    const fetching = this.leadership.leads || this.ageUs() <= maxAgeUs ? prefetch(this.rows, keys, clock) : undefined;
    const wanted = fetching === undefined ? keys : keys.slice(0, await fetching);
    let ageUs = this.ageUs();
    // Renew early, so that steady readers never find the state too old.
    if (ageUs > maxAgeUs / 2 && this.next === undefined) void this.requestReadIndex();
    if (ageUs > maxAgeUs) {
      if (!this.leadership.leads) {
        this.counts.redirected += keys.length;
        throw this.leadership.notLeader();
      }
      await this.leadership.barrier();
      ageUs = 0;
    }
    if (!this.leadership.leads) this.ports.probes.sometimes('follower-answered');
    // An intent may belong to a transaction that committed long ago. The client then asks the leader, which waits for the decision.
    const isLocked = (key: Buffer): boolean => this.locks.intent(keyText(key)) !== undefined;
    const stored = this.rows.read({ keys }, ({ rows }) => newestValues(rows, wanted, clock, isLocked));
    // Only the leader can delete an expired key.
    const values = stored.map((found) => (found !== 'locked' && this.due.seemsOver(found.deadline) ? 'locked' : found));
    this.counts.answered += values.length;
    return { kind: 'got-recent', values, ageUs };
  }

  /** Answers a replica's request for a read index, after a majority has confirmed this leader. */
  async readIndex(): Promise<AnswerTo<'read-index'>> {
    await this.leadership.barrier();
    return { kind: 'read-index', instance: this.leadership.appliedThrough };
  }

  private ageUs(): number {
    if (this.leadership.awaitsRebuild) return Infinity;
    const { next } = this;
    if (typeof next === 'object' && this.leadership.appliedThrough >= next.instance) {
      this.currentAtUs = next.askedUs;
      this.next = undefined;
    }
    return this.ports.clock.monotonicUs() - this.currentAtUs;
  }

  private async requestReadIndex(): Promise<void> {
    const { shard } = this;
    // Read the clock first: the network or a pause may delay the answer for any length of time.
    const askedUs = this.ports.clock.monotonicUs();
    this.next = 'requested';
    try {
      const answer = await this.router.send({ kind: 'read-index', shard });
      this.next = { instance: answer.instance, askedUs };
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      this.next = undefined; // The next get asks again.
    }
  }
}
