import { invariant } from '@synod/invariant';
import type { BatchResult } from '@synod/messages';
import type { Timestamp } from '@synod/two-phase-commit';

/**
 * Identity of a session. Ids are scoped to their user, so guessing an id gives no access to another user's session (invariant
 * `ids-belong-to-their-owner`).
 */
export interface SessionName {
  readonly id: Timestamp;
  /** Hash of the owning user's name. Undefined if the owner is a node, or if the cluster has no users. */
  readonly owner: bigint | undefined;
}

/** Latest batch of a client session, with its results. */
export interface Session extends SessionName, BatchResult {
  readonly sequence: number;
  /** Checksum of the batch's mutations. Detects reuse of a sequence number for a different batch. */
  readonly checksum: number;
}

/** Reason why a shard's session check rejects a batch. */
export type SessionRefusal = 'expired' | 'superseded' | 'other-content' | 'table-full';

/** Estimated memory per session and per stored result. These values affect the replicated state, so they must be the same on all replicas. */
const SESSION_BYTES = 256;
const RESULT_BYTES = 48;
const TABLE_BYTES_MAX = 32 << 20;
/**
 * Maximum space that one user may take in the session table, in bytes. Prevents a user from filling the table and blocking other users'
 * writes.
 */
const OWNER_BYTES_MAX = TABLE_BYTES_MAX / 2;
/** Maximum number of expired sessions that are removed while one batch of mutations is applied. */
const COLLECTED_MAX = 16;

/**
 * Table of client sessions, which makes it safe to repeat a batch of mutations. Invariant `one-effect-per-sequence`: a batch runs at most
 * once, and every repeat receives the stored results.
 * Source: Ongaro, "Consensus: Bridging Theory and Practice", 2014, §6.3.
 */
export class Sessions {
  /** Client sessions, least recently used first. `keyOf` computes the map's keys. */
  private readonly sessions = new Map<bigint, Session>();
  private readonly bytesByOwner = new Map<bigint, number>();
  private bytes = 0;

  constructor(
    stored: readonly Session[] = [],
    /** Expiry threshold. The shard may remove any session that was last used before this timestamp. */
    public expiryTs: Timestamp = 0n,
  ) {
    for (const session of stored.toSorted((a, b) => Number(a.firstTs - b.firstTs))) this.record(session);
  }

  /** Time at which the least recently used session ran its last batch; undefined if there are no sessions. */
  get oldestTs(): Timestamp | undefined {
    const [oldest] = this.sessions.values();
    return oldest?.firstTs;
  }

  get(name: SessionName): Session | undefined {
    return this.sessions.get(keyOf(name));
  }

  all(): Session[] {
    return [...this.sessions.values()];
  }

  /**
   * Checks a batch against the session table to detect retries.
   * @param count number of mutations in the batch
   * @returns `new` if the batch must run; the stored session for a retry; otherwise the reason for rejection
   */
  admit(name: SessionName, sequence: number, checksum: number, count: number): 'new' | Session | SessionRefusal {
    const { id, owner } = name;
    const known = this.sessions.get(keyOf(name));
    // Invariant `old-and-unknown-is-rejected`: the shard may have run this batch and then removed the session.
    if (known === undefined && id < this.expiryTs) return 'expired';
    if (known !== undefined && sequence < known.sequence) return 'superseded';
    if (known?.sequence === sequence) return known.checksum === checksum ? known : 'other-content';
    const growth = bytesOf(count) - (known === undefined ? 0 : bytesOf(known.results.length));
    if (owner !== undefined && (this.bytesByOwner.get(owner) ?? 0) + growth > OWNER_BYTES_MAX) return 'table-full';
    return this.bytes + growth > TABLE_BYTES_MAX ? 'table-full' : 'new';
  }

  /** Stores the results of a session's latest batch, replacing the previous results. */
  record(session: Session): void {
    const previous = this.sessions.get(keyOf(session));
    invariant(previous === undefined || previous.sequence < session.sequence, 'one-effect-per-sequence');
    if (previous !== undefined) this.remove(previous);
    this.sessions.set(keyOf(session), session);
    this.account(session, bytesOf(session.results.length));
  }

  /**
   * Expires the sessions that were last used before `expiryTs`, and removes up to `countMax` of them.
   * @returns the removed sessions
   */
  collect(expiryTs: Timestamp, countMax = COLLECTED_MAX): SessionName[] {
    if (expiryTs > this.expiryTs) this.expiryTs = expiryTs;
    const collected: SessionName[] = [];
    for (const session of this.sessions.values()) {
      if (session.firstTs >= this.expiryTs || collected.length === countMax) break;
      this.remove(session);
      collected.push(session);
    }
    return collected;
  }

  private remove(session: Session): void {
    this.sessions.delete(keyOf(session));
    this.account(session, -bytesOf(session.results.length));
  }

  private account({ owner }: SessionName, growth: number): void {
    this.bytes += growth;
    if (owner === undefined) return;
    const bytes = (this.bytesByOwner.get(owner) ?? 0) + growth;
    if (bytes === 0) this.bytesByOwner.delete(owner);
    else this.bytesByOwner.set(owner, bytes);
  }
}

function keyOf({ id, owner }: SessionName): bigint {
  return owner === undefined ? id : (owner << 64n) | id;
}

function bytesOf(resultCount: number): number {
  return SESSION_BYTES + resultCount * RESULT_BYTES;
}
