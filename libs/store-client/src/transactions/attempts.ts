import { invariant } from '@synod/invariant';
import { checkTransaction, type Footprint, hasSurplusRows, TRANSACTION_RANGES_MAX } from '@synod/messages';
import { rowText } from '@synod/records';
import type { ShardRequestOptions, SnapshotHold } from '@synod/routing';
import {
  Backoff,
  type Call,
  type Cancel,
  orWithin,
  SynodError,
  UNLIMITED,
  waitFor,
  type WaitPorts,
} from '@synod/runtime';
import type { Timestamp, TxnAttempt, TxnHandle } from '@synod/two-phase-commit';
import { type Abort, afterAbort, isLastRun, type NextAttempt } from './after-abort';
import { commitAttempt, SETTLE_US } from './commit-attempt';
import type { AttemptOutcome } from './committer';
import { newHandle } from './handle';
import { checkRowsSupported, scanRights } from './large-commit';
import { awaitDeletion, checkNotOutdated, OutdatedRun } from './outdated-run';
import type { Member } from './sharing/member';
import { MemberTransaction } from './sharing/member-transaction';
import { queueTogether, suitsSharing } from './sharing/queue-together';
import type { SnapshotReader } from './snapshot-reader';
import type { TimeUse } from './time-use';
import type { Pace } from './traffic';
import { BufferedTransaction } from './transaction';
import { TransactionClaims } from './transaction-claims';
import type { Committed, SharedParts, TransactionOptions } from './parts';

/** Number of shared commits with a conflict after which a transaction goes on alone. The cause may be another member's keys. */
const SHARED_CONFLICTS_MAX = 3;

/** Time after the end of a call in which a request with the same time limit still reports its own failure. Timers are not exact. */
const GRACE_US = 5_000;

/** Result of one run of a transaction's function. */
interface Run<T> {
  readonly value: T;
  readonly transaction: BufferedTransaction;
  readonly footprint: Footprint;
  /** Time that the function took. */
  readonly workUs: number;
}

/** Attempts of one transaction. Each runs the function and commits. A further one begins only if the last is known to have aborted. */
export class Attempts<T> {
  private readonly call: Call;
  /** First snapshot. Its timestamp is the priority of all attempts, and the lower one wins a conflict. */
  private readonly hold: SnapshotHold;
  private readonly claims: TransactionClaims;
  private readonly backoff: Backoff;
  /** Id and anchor. The first attempt with writes chooses them, and later attempts keep them (invariant `one-record-per-transaction`). */
  private txn: TxnHandle | undefined;
  private runs = 0;
  /** Number of aborted attempts. The number of an attempt can be higher, because giving claims back uses one up. */
  private abortCount = 0;
  /** Number of commits whose answer was lost. */
  private settled = 0;
  private leaveTurnstile: Cancel | undefined;
  /** Number of further shared commits that may fail before the transaction goes on alone. */
  private sharesLeft: number;
  /** Membership of the shared commit in which the function runs next, and the footprint of the run before. */
  private shared: { readonly member: Member; readonly last: Footprint } | undefined;

  constructor(
    private readonly parts: SharedParts,
    private readonly work: (transaction: BufferedTransaction) => Promise<T>,
    private readonly options: TransactionOptions,
    private readonly time: TimeUse,
    private readonly pace: Pace,
    /** Timestamp that was requested after the transaction's call began. */
    beginTs: Timestamp,
  ) {
    const { ports, routing, router, timestamps, traffic, holds } = parts;
    const beginWait = (): Call => {
      traffic.leave(pace);
      return time.limit;
    };
    const claimParts = { clock: ports.clock, routing, router, timestamps, turns: traffic.turns };
    this.call = options.call ?? UNLIMITED;
    this.sharesLeft = options.mayShare === true && options.owner === undefined ? SHARED_CONFLICTS_MAX : 0;
    this.backoff = new Backoff(router.waits);
    this.claims = new TransactionClaims(claimParts, beginTs, beginWait, options.mayClaim);
    this.hold = holds.hold(beginTs);
  }

  async untilCommitted(): Promise<Committed<T>> {
    let committed: Footprint | undefined;
    try {
      for (let run: Run<T> | undefined; ;) {
        while (this.shared !== undefined) {
          const result = await this.runShared(this.shared.member, this.shared.last);
          if (result !== undefined) return result;
        }
        run ??= await this.runFunction().catch((error: unknown) => this.afterOutdatedRun(error));
        if (run === undefined) continue;
        const { value, footprint, transaction } = run;
        const { attempt } = this.claims;
        const attempts = this.abortCount + 1;
        // All reads come from one snapshot, so a transaction without writes is already serializable and needs no commit.
        if (footprint.writes.length === 0) return { value, attempts, ts: transaction.readTs, settled: this.settled };
        if (this.hold.lost) throw outlived();
        const txn = (this.txn ??= await this.chooseHandle(footprint));
        const ended = await this.tryCommit({ txn, attempt, priority: this.hold.ts }, run);
        if (ended.outcome.state === 'aborted') {
          run = await this.afterRefusal(run, ended);
          continue;
        }
        // The owner may commit under the same id, so a foreign attempt is bad input and must not stop a coordinator.
        if (this.options.owner !== undefined && ended.outcome.attempt !== attempt) throw idReused();
        invariant(ended.outcome.attempt === attempt, 'one-attempt-commits', () => `${txn.id}: ${attempt}`);
        committed = footprint;
        this.parts.ports.onWrites?.(footprint.writes);
        return { value, attempts, ts: ended.outcome.commitTs, settled: this.settled, txn };
      }
    } finally {
      this.shared?.member.leave();
      this.claims.release(committed);
      this.hold.release();
      this.leaveTurnstile?.();
    }
  }

  /**
   * Runs the function once, and makes its footprint fit a commit.
   * @throws {OutdatedRun} in place of the function's result or error, if it needs a newer snapshot
   */
  private async runFunction(given?: BufferedTransaction): Promise<Run<T>> {
    const { ports, router, direct, traffic, timestamps } = this.parts;
    const transaction =
      given ??
      this.open(
        this.claims.attempt === 1 ? this.hold.ts : await traffic.send(this.pace, () => timestamps.nextFor(this.call)),
      );
    const startUs = ports.clock.monotonicUs();
    let run: Run<T> | undefined;
    let failure: unknown;
    this.time.addRuns(1);
    try {
      const value = await callFunction(router.waits, this.work, transaction, () => this.time.isWaiting);
      if (transaction.beforeCommit !== undefined)
        await callFunction(router.waits, transaction.beforeCommit, transaction, () => this.time.isWaiting);
      run = { value, transaction, footprint: transaction.footprint(), workUs: ports.clock.monotonicUs() - startUs };
    } catch (error) {
      failure = error;
    }
    this.time.addRuns(-1);
    transaction.end();
    if (direct !== undefined) checkNotOutdated(transaction, this.hold.ts);
    if (run === undefined) throw failure;
    const { ranges, writes } = run.footprint;
    if (writes.length > 0) this.time.checkTimeIsLeft();
    if (hasSurplusRows(run.footprint) && writes.length > 0) await checkRowsSupported(router, { call: this.time.limit });
    if (ranges.length <= TRANSACTION_RANGES_MAX || writes.length === 0) return run;
    transaction.mergeRanges(await scanRights(this.parts, ranges, this.time.limit));
    return { ...run, footprint: transaction.footprint() };
  }

  /**
   * Runs the function within a shared commit, and waits for that commit.
   * @returns undefined if the function must run again; the transaction has then waited for its next turn
   */
  private async runShared(member: Member, last: Footprint): Promise<Committed<T> | undefined> {
    const snapshot = await member.awaitSnapshot().catch((error: unknown) => {
      this.time.retryAfterConflict('other transactions had their turns first');
      throw error;
    });
    const transaction = snapshot && new MemberTransaction(this.reader(), snapshot, this.limits());
    const [ran] = transaction === undefined ? [] : await Promise.allSettled([this.runFunction(transaction)]);
    const failure: unknown = ran?.status === 'rejected' ? ran.reason : undefined;
    const run = ran?.status === 'fulfilled' ? ran.value : undefined;
    if (transaction !== undefined) {
      const counts = !transaction.needsOwnCommit && !(failure instanceof OutdatedRun);
      // A function that has thrown writes nothing. Its error rests on its reads, so the commit validates them.
      member.offer.resolve(counts ? (run?.footprint ?? { ...transaction.footprint(), writes: [] }) : undefined);
    }
    const verdict = await member.awaitVerdict(() => this.settling());
    this.shared = undefined;
    if (verdict.kind === 'failed') throw verdict.error;
    if (verdict.kind === 'committed') {
      if (run === undefined) throw failure;
      const { ts, txn, settled } = verdict;
      this.parts.ports.onWrites?.(run.footprint.writes);
      return {
        value: run.value,
        attempts: this.abortCount + 1,
        ts,
        settled: this.settled + settled,
        ...(txn && { txn }),
      };
    }
    if (verdict.kind === 'alone') this.sharesLeft = 0;
    if (transaction !== undefined) {
      this.runs++;
      this.abortCount++;
    }
    if (verdict.kind === 'conflict' && transaction !== undefined) {
      const { key, reason } = verdict.ended;
      const footprint = transaction.footprint();
      this.sharesLeft--;
      this.time.retryAfterConflict(reason);
      if (key !== undefined)
        this.claims.learn({ footprint, scanned: transaction.scanned, key, anchor: this.txn?.anchor, workUs: 0 });
    }
    await this.queue(run?.footprint ?? last);
    return undefined;
  }

  /** Reports whether a run may share its commit. The last run never does, because it may fail for another member's sake. */
  private mayShare(runs: number, last: Footprint): boolean {
    return (
      this.sharesLeft > 0 && !isLastRun({ runs, runsMax: this.options.maxAttempts }) && suitsSharing(last, this.time)
    );
  }

  /** Waits for the turn of the next run, alone or in a shared commit. */
  private async queue(last: Footprint): Promise<void> {
    const { parts, claims, time } = this;
    if (!this.mayShare(this.runs, last)) return claims.queue();
    const member = await queueTogether(parts, { priority: this.hold.ts, claims, time, last });
    this.shared = member && { member, last };
  }

  private open(readTs: Timestamp): BufferedTransaction {
    const { time, claims } = this;
    return new BufferedTransaction(this.reader(), readTs, this.limits(), {
      lock: (keys) => time.waitingFor(claims.lock(keys)),
      holds: (key) => claims.holds(key),
    });
  }

  private reader(): Pick<SnapshotReader, 'read' | 'scan'> {
    const { time } = this;
    const { reader, traffic } = this.parts;
    return {
      read: (...args) => time.waitingFor(traffic.send(this.pace, () => reader.read(...args))),
      scan: (...args) => time.waitingFor(reader.scan(...args)),
    };
  }

  private limits(): ShardRequestOptions {
    return { call: this.call, timeoutUs: this.time.limit.deadlineUs - this.parts.ports.clock.monotonicUs() };
  }

  private chooseHandle({ writes }: Footprint): Promise<TxnHandle> {
    const name = {
      writes,
      beginTs: this.hold.ts,
      owner: this.options.owner,
    };
    return newHandle(this.parts, name, this.time.limit);
  }

  private tryCommit(attempt: TxnAttempt, { footprint, transaction }: Run<T>): AttemptOutcome | Promise<AttemptOutcome> {
    checkTransaction({ attempt, ...footprint });
    // A hopeless commit would cost log entries, and its locks would delay the holders of the claims.
    const mayWithdraw = this.runs === 0 && !isLastRun({ runs: 0, runsMax: this.options.maxAttempts });
    const contended = mayWithdraw ? (transaction.contendedKey() ?? this.popularKey(footprint)) : undefined;
    if (contended !== undefined) return withdrawn(attempt.attempt, contended);
    return this.parts.traffic.send(
      this.pace,
      () => commitAttempt(this.parts, attempt, footprint, this.time.limit, this),
      'costly',
    );
  }

  /** Returns a key at which the transaction should join others of its client, instead of competing with them. */
  private popularKey(footprint: Footprint): Buffer | undefined {
    const key = this.parts.traffic.popular.among(footprint);
    return key !== undefined && !this.claims.holds(key) && this.mayShare(1, footprint) ? key : undefined;
  }

  /** Notes that the answer to a commit is lost or late, and returns the limits for learning its outcome. */
  settling(): Call {
    this.settled++;
    return orWithin(this.call, this.parts.ports.clock, this.options.settleUs ?? SETTLE_US);
  }

  /** Ends the present attempt with its claims, and returns the decision about the next one. */
  private abort(abort: Abort): NextAttempt {
    const { claims, runs, options } = this;
    const next = afterAbort({ attempt: claims.attempt, runs, runsMax: options.maxAttempts }, abort);
    this.runs = next.runs;
    this.abortCount++;
    claims.release();
    return next;
  }

  /** @throws `error` unless it is an `OutdatedRun` */
  private async afterOutdatedRun(error: unknown): Promise<undefined> {
    const { direct } = this.parts;
    if (!(error instanceof OutdatedRun) || direct === undefined) throw error;
    // The claims end first. The deletion may be a transaction, which would wait for them.
    const { action } = this.abort({ kind: 'outdated', expiredKeyCount: error.expiredKeys.length });
    await awaitDeletion(direct, error.expiredKeys, this.hold.ts, this.backoff, this.time.limit);
    if (action === 'give-up') throw new SynodError('conflict', error.message);
  }

  /** Waits until the next attempt may begin. Returns the run if that attempt can commit it again. */
  private async afterRefusal(run: Run<T>, ended: AttemptOutcome): Promise<Run<T> | undefined> {
    const { claims, time } = this;
    const { ports, router, traffic } = this.parts;
    const { action, pauses, queuesAt } = this.abort({ kind: 'refused', footprint: run.footprint, key: ended.key });
    if (action === 'give-up') throw aborted(ended, this.abortCount, 'aborted');
    traffic.leave(this.pace);
    if (pauses) await this.backoff.pause(time.limit);
    if (queuesAt !== undefined) {
      claims.learn({
        ...run,
        scanned: run.transaction.scanned,
        key: queuesAt,
        hasYielded: ended.hasYielded,
        anchor: this.txn?.anchor,
      });
      try {
        this.leaveTurnstile ??= await traffic.contended.of(queuesAt.toString('latin1')).enter(time.limit);
      } catch (error) {
        throw this.call.signal?.aborted === true || router.closed.aborted
          ? error
          : aborted(ended, this.abortCount, 'ran out of time');
      }
    }
    await (action === 'run-again' ? this.queue(run.footprint) : claims.queue());
    if (ports.clock.monotonicUs() >= time.limit.deadlineUs) throw aborted(ended, this.abortCount, 'ran out of time');
    if (ended.conflict) time.retryAfterConflict(ended.reason);
    return action === 'commit-again' ? run : undefined;
  }
}

/**
 * Calls the function of a transaction, and waits for it no longer than the transaction's call allows. If the function waits for the
 * cluster at that time, the error is that of its request, which names the shard and the cause.
 * @param mayWait reports whether the function may be waiting for the cluster
 */
export async function callFunction<T>(
  ports: WaitPorts,
  work: (transaction: BufferedTransaction) => Promise<T>,
  transaction: BufferedTransaction,
  mayWait: () => boolean,
): Promise<T> {
  const { call } = transaction;
  call.signal?.throwIfAborted();
  const running = Promise.resolve(work(transaction));
  try {
    return await waitFor(ports, call, running, "the transaction's function");
  } catch (error) {
    if (!isOutage(error) || ports.clock.monotonicUs() < call.deadlineUs - GRACE_US || !mayWait()) throw error;
    const grace = { ...call, deadlineUs: call.deadlineUs + GRACE_US };
    const cause = await waitFor(ports, grace, running, "the transaction's function").catch(
      (failure: unknown) => failure,
    );
    throw isOutage(cause) ? cause : error;
  }
}

function isOutage(error: unknown): boolean {
  return error instanceof SynodError && (error.kind === 'unavailable' || error.kind === 'overloaded');
}

/** Returns the outcome of an attempt that was not sent to any shard. */
function withdrawn(attempt: number, key: Buffer): AttemptOutcome {
  const reason = `another transaction has claimed ${rowText(key) ?? `key ${JSON.stringify(key.toString())}`}`;
  return { outcome: { state: 'aborted', attempt }, conflict: true, reason, key, hasYielded: true };
}

function outlived(): SynodError {
  return new SynodError('expired', 'the transaction has outlived its snapshot, and nothing was written; run it again');
}

function idReused(): SynodError {
  return new SynodError(
    'outcome-unknown',
    'another request has committed under the id of this transaction; read the keys to see the result',
  );
}

function aborted(
  { conflict, reason }: AttemptOutcome,
  attempts: number,
  end: 'aborted' | 'ran out of time',
): SynodError {
  const times = attempts === 1 ? 'once' : `${attempts} times`;
  return new SynodError(
    conflict ? 'conflict' : 'unavailable',
    `the transaction was tried ${times} and ${end}: ${reason}`,
  );
}
