import { invariant } from '@synod/invariant';
import { checkTransaction, type Footprint, hasSurplusRows, TRANSACTION_RANGES_MAX } from '@synod/messages';
import { rowText } from '@synod/records';
import { divide, type SnapshotHold } from '@synod/routing';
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
import type { AttemptOutcome } from './committer';
import { newHandle } from './handle';
import { checkRowsSupported, scanRights } from './large-commit';
import { commitAtAnchor } from './one-shard-commit';
import { OutcomeUnknownError } from './outcome-unknown-error';
import { awaitDeletion, checkNotOutdated, OutdatedRun } from './outdated-run';
import type { TimeUse } from './time-use';
import type { Pace } from './traffic';
import { BufferedTransaction } from './transaction';
import { TransactionClaims } from './transaction-claims';
import type { Committed, SharedParts, TransactionOptions } from './parts';

/** Default time limit for asking for an outcome. */
export const SETTLE_US = 30_000_000;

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
    this.backoff = new Backoff(router.waits);
    this.claims = new TransactionClaims(claimParts, beginTs, beginWait, options.mayClaim);
    this.hold = holds.hold(beginTs);
  }

  async untilCommitted(): Promise<Committed<T>> {
    let committed: Footprint | undefined;
    try {
      for (let run: Run<T> | undefined; ;) {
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
      this.claims.release(committed);
      this.hold.release();
      this.leaveTurnstile?.();
    }
  }

  /**
   * Runs the function once, and makes its footprint fit a commit.
   * @throws {OutdatedRun} in place of the function's result or error, if it needs a newer snapshot
   */
  private async runFunction(): Promise<Run<T>> {
    const { ports, router, direct, traffic, timestamps } = this.parts;
    const readTs =
      this.claims.attempt === 1 ? this.hold.ts : await traffic.send(this.pace, () => timestamps.nextFor(this.call));
    const transaction = this.open(readTs);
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

  private open(readTs: Timestamp): BufferedTransaction {
    const { call, time, claims } = this;
    const { ports, reader, traffic } = this.parts;
    return new BufferedTransaction(
      {
        read: (...args) => time.waitingFor(traffic.send(this.pace, () => reader.read(...args))),
        scan: (...args) => time.waitingFor(reader.scan(...args)),
      },
      readTs,
      { call, timeoutUs: time.limit.deadlineUs - ports.clock.monotonicUs() },
      { lock: (keys) => time.waitingFor(claims.lock(keys)), holds: (key) => claims.holds(key) },
    );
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
    const contended = mayWithdraw ? transaction.contendedKey() : undefined;
    if (contended !== undefined) return withdrawn(attempt.attempt, contended);
    return this.parts.traffic.send(this.pace, () => this.commit(attempt, footprint), 'costly');
  }

  /** @throws {OutcomeUnknownError} if the answer is lost, and the outcome cannot be found in time */
  private async commit(attempt: TxnAttempt, footprint: Footprint): Promise<AttemptOutcome> {
    const { router, committer, ports } = this.parts;
    try {
      const parts = divide(router.routing.map, footprint);
      const atAnchor = parts.size === 1 ? parts.get(attempt.txn.anchor) : undefined;
      if (atAnchor !== undefined) return await commitAtAnchor(router, attempt, atAnchor, this.time.limit);
      return await committer.commit(attempt, footprint, this.time.limit);
    } catch (error) {
      // Invariant `unknown-is-never-reported-as-aborted`: if the transaction may have committed, ask for its outcome instead of running it
      // again.
      if (!(error instanceof SynodError) || error.kind !== 'outcome-unknown') throw error;
      this.settled++;
      ports.log.debug('the answer to a commit was lost; asking for its outcome', { txn: attempt.txn.id });
      const call = orWithin(this.call, ports.clock, this.options.settleUs ?? SETTLE_US);
      return await committer.outcome(attempt.txn, attempt.attempt, call).catch((failure: unknown) => {
        throw failure instanceof SynodError ? new OutcomeUnknownError(attempt.txn, attempt.attempt, error) : failure;
      });
    }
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
    if (action === 'give-up') throw aborted(ended, this.abortCount);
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
        throw this.call.signal?.aborted === true || router.closed.aborted ? error : aborted(ended, this.abortCount);
      }
    }
    await claims.queue();
    if (ports.clock.monotonicUs() >= time.limit.deadlineUs) throw aborted(ended, this.abortCount);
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

function aborted({ conflict, reason }: AttemptOutcome, attempts: number): SynodError {
  const times = attempts === 1 ? 'once' : `${attempts} times`;
  return new SynodError(
    conflict ? 'conflict' : 'unavailable',
    `the transaction was tried ${times} and aborted: ${reason}`,
  );
}
