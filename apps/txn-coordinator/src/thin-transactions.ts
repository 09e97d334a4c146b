import { ownedTxnId, type Permit } from '@synod/access';
import { type Expiry, type Footprint, Namespace, NAMESPACE_HEADER, namespaceNameOf } from '@synod/messages';
import type { Routing, ShardRouter, SnapshotHold, SnapshotHolds, TimestampClient } from '@synod/routing';
import {
  type Call,
  callWithin,
  type Cancel,
  type Clock,
  type Random,
  SynodError,
  type Timers,
  UNLIMITED,
} from '@synod/runtime';
import {
  anchorKeyOf,
  type AttemptOutcome,
  BufferedTransaction,
  formatHandle,
  parseHandle,
  FutureTimes,
  type SnapshotReader,
  TransactionClaims,
  type TransactionRow,
} from '@synod/store-client';
import { datedTxnId, type Timestamp, type TxnHandle } from '@synod/two-phase-commit';
import type { Commits } from './commits';
import type { CoordinatorOptions } from './options';
import { authorizeIncrement, authorizeOutcome } from './request-access';
import { Shares } from './shares';

/** Result of a commit for a thin client such as grpcurl. */
export interface ThinCommit {
  /** Timestamp at which the transaction took effect. */
  readonly commitTs: Timestamp;
  /** Handle of the transaction; undefined if nothing was written. */
  readonly txn: TxnHandle | undefined;
}

interface Session {
  anchor?: number;
  readonly id: string;
  /** User who began the transaction; undefined in a cluster without users. */
  readonly owner: string | undefined;
  readonly origin: string | undefined;
  /** Name of the namespace in which the transaction began. */
  readonly namespace: string;
  /** Buffered reads and writes; undefined from the first commit request on. */
  transaction: BufferedTransaction | undefined;
  /** Timestamp of the snapshot, as of the first commit request. */
  readTs: Timestamp;
  readBytes: number;
  /** Part of the sessions' budget that this one has. It only grows. */
  heldBytes: number;
  readonly hold: SnapshotHold;
  readonly claims: TransactionClaims;
  usedUs: number;
  /**
   * Read and write sets, frozen at the first commit request. Retries of the commit reuse these sets, and ignore reads that finished later.
   */
  sealed: Footprint;
  /** Promise of the commit's result. Repeated commit requests receive the same result. */
  commit: Promise<ThinCommit> | undefined;
  /** Error from an earlier commit request whose outcome is unknown. That commit may have taken effect. */
  unknown?: SynodError;
}

const READ_TIMEOUT_US = 10_000_000;
/** Size of the data that all sessions have read or buffered, and the memory for each of their keys. */
export const SESSIONS_BYTES_MAX = 48 << 20;
const KEY_BYTES = 1 << 10;
const NO_FOOTPRINT: Footprint = { reads: [], ranges: [], writes: [] };

/** Server-side transaction sessions, for clients such as grpcurl. The coordinator buffers each session's writes in memory until the commit. */
export class ThinTransactions {
  private readonly sessions = new Map<string, Session>();
  private readonly budget = new Shares(SESSIONS_BYTES_MAX, 'bytes in open transactions');
  readonly futureTimes: FutureTimes;
  private cancelSweep: Cancel | undefined;

  constructor(
    private readonly nodeId: string,
    private readonly parts: {
      readonly clock: Clock;
      readonly timers: Timers;
      readonly random: Random;
      readonly routing: Routing;
      readonly router: ShardRouter;
      readonly reader: SnapshotReader;
      readonly holds: SnapshotHolds;
      readonly timestamps: TimestampClient;
      readonly commits: Commits;
    },
    private readonly options: CoordinatorOptions,
  ) {
    this.futureTimes = new FutureTimes({ ...parts, actsForOthers: true }, parts.timestamps);
  }

  get size(): number {
    return this.sessions.size;
  }

  /**
   * Begins a transaction.
   * @returns the transaction's read timestamp and its name (`coordinator/txn_id`). All later calls need this name.
   */
  async begin(
    permit: Permit,
    origin?: string,
    namespace = Namespace.DEFAULT,
  ): Promise<{ name: string; readTs: Timestamp }> {
    const owner = permit.user?.name;
    const readTs = await this.parts.timestamps.next();
    // Check after the wait, or concurrent calls would all find room.
    this.checkRoom(owner);
    const id = ownedTxnId(datedTxnId(readTs, this.parts.random.bytes(4).toString('hex')), owner);
    const waitLimits = (): Call => callWithin(this.parts.clock, READ_TIMEOUT_US, undefined, origin);
    const claims = new TransactionClaims(this.parts, readTs, waitLimits);
    const transaction = new BufferedTransaction(
      this.parts.reader,
      readTs,
      { call: { ...UNLIMITED, origin }, timeoutUs: READ_TIMEOUT_US },
      claims,
    );
    const session: Session = {
      id,
      owner,
      origin,
      namespace: namespace.name,
      transaction,
      readTs,
      readBytes: 0,
      heldBytes: 0,
      claims,
      hold: this.parts.holds.hold(readTs),
      usedUs: this.parts.clock.monotonicUs(),
      sealed: NO_FOOTPRINT,
      commit: undefined,
    };
    transaction.admitBytes = (bytes) => {
      this.makeRoom(session, bytes - session.readBytes);
      session.readBytes = bytes;
    };
    this.sessions.set(id, session);
    this.cancelSweep ??= this.sweepLater();
    return { name: `${this.nodeId}/${id}`, readTs };
  }

  get(permit: Permit, name: string, key: Buffer, { lock = false } = {}): Promise<TransactionRow | undefined> {
    permit.checkKey('read', key);
    return this.open(permit, name, key).getRow(key, { lock: lock && permit.mayClaim({ key, shared: false }) });
  }

  put(permit: Permit, name: string, key: Buffer, value: Buffer, expiry?: Expiry): void {
    permit.checkKey('write', key);
    const transaction = this.open(permit, name, key, key.length + value.length);
    this.futureTimes.checkDeadline(expiry?.deadline, transaction);
    transaction.put(key, value, expiry);
  }

  delete(permit: Permit, name: string, key: Buffer): void {
    permit.checkKey('write', key);
    this.open(permit, name, key).delete(key);
  }

  increment(permit: Permit, name: string, key: Buffer, by: number, ttlMs?: number): void {
    authorizeIncrement(key, permit);
    this.open(permit, name, key).increment(key, by, ttlMs);
  }

  /**
   * Commits a transaction. Repeated calls have the same result.
   * @throws {SynodError} `conflict`: run the transaction again; `unavailable`: nothing was written; `outcome-unknown`: call `outcome` with
   * the handle in the message
   */
  commit(permit: Permit, name: string): Promise<ThinCommit> {
    const session = this.find(permit, name);
    if (session.transaction !== undefined) {
      session.sealed = session.transaction.footprint();
      session.readTs = session.transaction.readTs;
      session.transaction = undefined;
    }
    session.commit ??= this.commitNow(permit, session, session.sealed).catch((error: unknown) => {
      // Only a conflict is final. After any other error, the client may request the commit again, because it is safe to commit the same
      // attempt twice.
      if (!(error instanceof SynodError) || error.kind !== 'conflict') session.commit = undefined;
      throw error;
    });
    return session.commit;
  }

  /** Drops a transaction without writing anything. Does nothing if the transaction does not exist. */
  rollback(permit: Permit, name: string): void {
    const session = this.ownSession(permit, name);
    if (session === undefined) return;
    if (session.transaction === undefined) {
      throw new SynodError('failed-precondition', `${name} has been committed, or is being; ask Commit again`);
    }
    this.drop(session);
  }

  /**
   * Returns the final outcome of a transaction attempt.
   * @param handle transaction handle of the form `txn_id@anchor`
   */
  outcome(permit: Permit, handle: string, attempt: number): Promise<AttemptOutcome> {
    const txn = parseHandle(handle);
    authorizeOutcome(txn, permit);
    return this.parts.commits.outcome(txn, attempt);
  }

  stop(): void {
    this.cancelSweep?.();
    this.sessions.clear();
  }

  private async commitNow(permit: Permit, session: Session, footprint: Footprint): Promise<ThinCommit> {
    const { id, readTs, hold, claims } = session;
    if (footprint.writes.length === 0) {
      claims.release();
      hold.release();
      this.free(session);
      return { commitTs: readTs, txn: undefined };
    }
    // A repeat of the commit must find the same record, even if the anchor has split since.
    session.anchor ??= this.parts.routing.shardOf(anchorKeyOf(footprint.writes));
    const txn = { id, anchor: session.anchor };
    const attempt = { txn, attempt: 1, priority: hold.ts };
    const commit = async (): Promise<AttemptOutcome> => {
      // The user may have lost a right since the write was buffered.
      permit.checkFootprint(footprint);
      return this.parts.commits.commit(attempt, footprint, { origin: session.origin });
    };
    const { outcome, conflict, reason } = await commit().catch((error: unknown) => {
      if (!(error instanceof SynodError)) throw error;
      if (error.kind === 'outcome-unknown') session.unknown = error;
      // Invariant `unknown-is-never-reported-as-aborted`: a rejected repeat says nothing about the earlier request.
      throw session.unknown ?? error;
    });
    hold.release();
    claims.release(outcome.state === 'committed' ? footprint : undefined);
    if (outcome.state === 'committed' || conflict) this.free(session);
    if (outcome.state === 'committed') return { commitTs: outcome.commitTs, txn };
    const advice = conflict ? 'begin again' : 'nothing was written';
    throw new SynodError(conflict ? 'conflict' : 'unavailable', `${formatHandle(txn)} aborted: ${reason}; ${advice}`);
  }

  /** @throws {SynodError} `overloaded`; the session stays open and unchanged */
  private makeRoom(session: Session, moreBytes: number): void {
    if (session.transaction === undefined) return;
    const { writtenBytes, rowCount } = session.transaction.size;
    const missing = session.readBytes + writtenBytes + rowCount * KEY_BYTES + moreBytes - session.heldBytes;
    if (missing <= 0) return;
    this.budget.enter(session.owner, missing);
    session.heldBytes += missing;
  }

  /** Frees the data of a session whose result is final. The session itself stays for repeats of its commit. */
  private free(session: Session): void {
    this.budget.leave(session.owner, session.heldBytes);
    session.heldBytes = 0;
    session.transaction = undefined;
    session.sealed = NO_FOOTPRINT;
  }

  private drop(session: Session): void {
    const { id, hold, claims } = session;
    this.free(session);
    claims.release();
    hold.release();
    this.sessions.delete(id);
  }

  private open(permit: Permit, name: string, key: Buffer, moreBytes = 0): BufferedTransaction {
    const session = this.find(permit, name);
    if (namespaceNameOf(key) !== session.namespace) {
      const advice = `send the same header ${NAMESPACE_HEADER} as with Begin`;
      throw new SynodError('invalid-argument', `${name} began in another namespace; ${advice}`);
    }
    this.makeRoom(session, moreBytes);
    if (session.transaction !== undefined) return session.transaction;
    throw new SynodError('failed-precondition', `${name} has been committed, or is being; begin another`);
  }

  private find(permit: Permit, name: string): Session {
    const session = this.ownSession(permit, name);
    if (session === undefined) {
      throw new SynodError('not-found', `${name} is not open here: it was rolled back, or had no call for 60 s`, {
        reason: 'transaction-not-found',
      });
    }
    session.usedUs = this.parts.clock.monotonicUs();
    return session;
  }

  /** Returns the caller's session. Treats another user's session as nonexistent. */
  private ownSession({ user }: Permit, name: string): Session | undefined {
    const session = this.sessions.get(this.parse(name).id);
    return session?.owner === user?.name ? session : undefined;
  }

  /** Throws if too many transactions are open. Each user may open at most half of the allowed number, which leaves room for other users. */
  private checkRoom(owner: string | undefined): void {
    const { sessionsMax } = this.options;
    if (this.sessions.size >= sessionsMax) {
      throw new SynodError('overloaded', `${sessionsMax} transactions are open here; commit or roll back`);
    }
    if (owner === undefined) return;
    const owned = [...this.sessions.values()].filter((session) => session.owner === owner).length;
    if (owned >= sessionsMax / 2) {
      throw new SynodError(
        'overloaded',
        `user ${owner} has ${owned} transactions here; roll back, or wait until they expire`,
      );
    }
  }

  /**
   * Extracts the id from a transaction name of the form `coordinator/txn_id`.
   * @throws {SynodError} `invalid-argument` if the name is invalid; `not-leader` if another coordinator began the transaction; `not-found`
   * if that other coordinator is not running
   */
  private parse(name: string): { id: string } {
    const match = /^([A-Za-z0-9._-]+)\/([0-9a-f]{32})$/.exec(name);
    if (match === null) {
      throw new SynodError(
        'invalid-argument',
        `${JSON.stringify(name)} is not what Begin returned: coordinator/txn_id`,
      );
    }
    const [, coordinator = '', id = ''] = match;
    if (coordinator === this.nodeId) return { id };
    const hint = this.parts.routing.find('txn-coordinator', coordinator)?.address;
    if (hint !== undefined) {
      throw new SynodError('not-leader', `${coordinator} at ${hint} began this transaction; ask there`, { hint });
    }
    throw new SynodError(
      'not-found',
      `${coordinator}, which began this transaction, is not running; unless Commit was sent to it, nothing happened`,
      { reason: 'transaction-not-found' },
    );
  }

  private sweepLater(): Cancel {
    return this.parts.timers.after(this.options.sessionIdleUs / 4, () => {
      const oldestUs = this.parts.clock.monotonicUs() - this.options.sessionIdleUs;
      for (const session of this.sessions.values()) if (session.usedUs < oldestUs) this.drop(session);
      this.cancelSweep = this.sessions.size > 0 ? this.sweepLater() : undefined;
    });
  }
}
