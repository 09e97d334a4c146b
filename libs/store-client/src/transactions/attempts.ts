import { invariant } from '@synod/invariant';
import { checkTransaction, type Footprint } from '@synod/messages';
import { rowText } from '@synod/records';
import { divide, type SnapshotHold } from '@synod/routing';
import {
  Backoff,
  type Call,
  type Cancel,
  orWithin,
  pipelineDepth,
  SynodError,
  UNLIMITED,
  waitFor,
  type WaitPorts,
} from '@synod/runtime';
import type { Timestamp, TxnAttempt, TxnHandle } from '@synod/two-phase-commit';
import { type Abort, afterAbort, isLastRun, type NextAttempt } from './after-abort';
import type { AttemptOutcome } from './committer';
import { newHandle } from './handle';
import { commitAtAnchor } from './one-shard-commit';
import { OutcomeUnknownError } from './outcome-unknown-error';
import { awaitDeletion, checkNotOutdated, OutdatedRun } from './outdated-run';
import type { ReadKeys } from './shortcuts/early-reads';
import type { Habit } from './shortcuts/habits';
import { type Beginning, Shortcuts } from './shortcuts/shortcuts';
import type { TimeUse } from './time-use';
import type { Pace } from './traffic';
import { BufferedTransaction } from './transaction';
import { TransactionClaims, unlessBug } from './transaction-claims';
import type { Committed, SharedParts, TransactionOptions } from './parts';

/** Default time limit for asking for an outcome. */
export const SETTLE_US = 30_000_000;
/** Errors of a commit that has had no effect, and whose content is the cause. */
const INVALID_COMMIT: readonly SynodError['kind'][] = ['invalid-argument', 'failed-precondition', 'permission-denied'];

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
  /** Absent if the transaction takes no shortcuts. */
  private readonly habit: Habit | undefined;
  /** Parts that need the first timestamp. */
  private begun: { readonly hold: SnapshotHold; readonly claims: TransactionClaims } | undefined;
  private readonly backoff: Backoff;
  /** Id and anchor. The first attempt with writes chooses them, and later attempts keep them (invariant `one-record-per-transaction`). */
  private txn: TxnHandle | undefined;
  private runs = 0;
  /** Number of commits whose answer was lost. */
  private settled = 0;
  private leaveTurnstile: Cancel | undefined;

  constructor(
    private readonly parts: SharedParts,
    private readonly work: (transaction: BufferedTransaction) => Promise<T>,
    private readonly options: TransactionOptions,
    private readonly time: TimeUse,
    private readonly pace: Pace,
  ) {
    const { source, maxAttempts = Infinity } = options;
    // A failed shortcut costs a run, and a caller who limits the runs would notice that.
    const isAllowed = source !== undefined && maxAttempts === Infinity && parts.routing.store.supports('live-checks');
    this.habit = isAllowed ? parts.habits.of(source) : undefined;
    this.call = options.call ?? UNLIMITED;
    this.backoff = new Backoff(parts.router.waits);
  }

  /** First snapshot. Its timestamp is the priority of all attempts, and the lower one wins a conflict. */
  private get hold(): SnapshotHold {
    invariant(this.begun !== undefined, 'timestamp-before-commit');
    return this.begun.hold;
  }

  private get claims(): TransactionClaims {
    invariant(this.begun !== undefined, 'timestamp-before-commit');
    return this.begun.claims;
  }

  async untilCommitted(): Promise<Committed<T>> {
    const beginning = { knownTs: this.parts.knownTs, arrival: this.begin(), ts: () => this.begun?.hold.ts };
    let committed: Footprint | undefined;
    try {
      await this.untilStart(beginning);
      for (let run: Run<T> | undefined; ;) {
        run ??= await this.runFunction(beginning).catch((error: unknown) => this.afterOutdatedRun(error));
        if (run === undefined) continue;
        const { value, footprint, transaction } = run;
        const attempts = this.claims.attempt;
        // All reads come from one snapshot, so a transaction without writes is already serializable and needs no commit.
        if (footprint.writes.length === 0) return { value, attempts, ts: transaction.nowTs, settled: this.settled };
        if (this.hold.lost) throw outlived();
        const txn = (this.txn ??= await this.chooseHandle(footprint));
        let ended: AttemptOutcome | undefined;
        try {
          ended = await this.tryCommit({ txn, attempt: attempts, priority: this.hold.ts }, run);
        } catch (error) {
          await this.afterFailedCommit(run, error);
        }
        if (ended === undefined || ended.outcome.state === 'aborted') {
          run = ended && (await this.afterRefusal(run, ended));
          continue;
        }
        // The owner may commit under the same id, so a foreign attempt is bad input and must not stop a coordinator.
        if (this.options.owner !== undefined && ended.outcome.attempt !== attempts) throw idReused();
        invariant(ended.outcome.attempt === attempts, 'one-attempt-commits', () => `${txn.id}: ${attempts}`);
        committed = footprint;
        this.noteTimestamp(ended.outcome.commitTs);
        this.parts.ports.onWrites?.(footprint.writes);
        return { value, attempts, ts: ended.outcome.commitTs, settled: this.settled, txn };
      }
    } finally {
      this.begun?.claims.release(committed);
      this.begun?.hold.release();
      this.leaveTurnstile?.();
    }
  }

  private async begin(): Promise<Timestamp> {
    const { pace, time } = this;
    const { ports, routing, router, timestamps, traffic, holds } = this.parts;
    const ts = await this.nextTimestamp();
    const beginWait = (): Call => {
      traffic.leave(pace);
      return time.limit;
    };
    const claimParts = { clock: ports.clock, routing, router, timestamps, turns: traffic.turns };
    this.begun = {
      hold: holds.hold(ts),
      claims: new TransactionClaims(claimParts, ts, beginWait, this.options.mayClaim),
    };
    this.noteTimestamp(ts);
    return ts;
  }

  /** Waits until the first run may start. Even an early one lets the caller's code go on first. */
  private untilStart({ arrival }: Beginning): Promise<unknown> {
    // Near the shards, the wait for the timestamp is too short to risk a second read.
    const isEarly = pipelineDepth(this.parts.router.roundTripUs()) > 1 && this.habit?.beginsEarly === true;
    return isEarly ? Promise.race([arrival, Promise.resolve()]) : arrival;
  }

  private nextTimestamp(): Promise<Timestamp> {
    return this.parts.traffic.send(this.pace, () => this.parts.timestamps.nextFor(this.call));
  }

  private noteTimestamp(ts: Timestamp): void {
    if (ts > this.parts.knownTs) this.parts.knownTs = ts;
  }

  /**
   * Runs the function once. Returns undefined if a shortcut has failed.
   * @throws {OutdatedRun} in place of the function's result or error, if it needs a newer snapshot
   */
  private async runFunction(beginning: Beginning): Promise<Run<T> | undefined> {
    const isFirst = this.begun === undefined || this.claims.attempt === 1;
    const transaction = this.open(isFirst ? beginning : (this.claims.readTs ?? (await this.nextTimestamp())));
    const { shortcuts } = transaction;
    const { ports, router, direct } = this.parts;
    const startUs = ports.clock.monotonicUs();
    let run: Run<T> | undefined;
    let failure: unknown;
    this.time.addRuns(1);
    try {
      const value = await callFunction(router.waits, this.work, transaction);
      run = { value, transaction, footprint: transaction.footprint(), workUs: ports.clock.monotonicUs() - startUs };
    } catch (error) {
      failure = error;
    }
    this.time.addRuns(-1);
    transaction.end();
    if (this.begun === undefined) await beginning.arrival;
    if (shortcuts?.areTaken === true) {
      const commits = run !== undefined && run.footprint.writes.length > 0;
      if (!(await (commits ? shortcuts.mayCommit() : shortcuts.holdsWithoutCommit())))
        return this.afterFailedShortcut();
    }
    if (direct !== undefined) checkNotOutdated(transaction, this.hold.ts);
    if (run === undefined) throw failure;
    this.habit?.noteReturn();
    return run;
  }

  private open(start: Beginning | Timestamp): BufferedTransaction {
    const { call, time, habit } = this;
    const { ports, reader, traffic } = this.parts;
    const limits = { call, timeoutUs: time.limit.deadlineUs - ports.clock.monotonicUs() };
    const read: ReadKeys = (keys, ts, newest) =>
      time.waitingFor(traffic.send(this.pace, () => reader.read(keys, ts, limits, newest)));
    // An early function that waits for the timestamp is not slow.
    if (typeof start !== 'bigint' && this.begun === undefined) void time.waitingFor(start.arrival);
    return new BufferedTransaction(
      { read: (keys, ts) => read(keys, ts), scan: (...args) => time.waitingFor(reader.scan(...args)) },
      typeof start === 'bigint' ? start : habit === undefined ? this.hold.ts : new Shortcuts(read, habit, start),
      limits,
      {
        lock: (keys) => time.waitingFor(this.claims.lock(keys)),
        holds: (key) => this.begun?.claims.holds(key) === true,
      },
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
    const next = afterAbort(
      { attempt: claims.attempt, runs, runsMax: options.maxAttempts, hasClaims: claims.areSupported },
      abort,
    );
    this.runs = next.runs;
    claims.release();
    return next;
  }

  /** Ends the attempt. Only the first takes shortcuts, so its run need not count against the limit. */
  private afterFailedShortcut(): undefined {
    this.claims.release();
  }

  /** @throws `error` unless an invalid commit has followed a wrong guess. The function would then have ended at its insert. */
  private async afterFailedCommit({ transaction, footprint }: Run<T>, error: unknown): Promise<void> {
    // A coordinator of 0.3.0 rejects live checks, even those of a right guess.
    if (error instanceof SynodError && error.kind === 'invalid-argument' && footprint.reads.some(({ live }) => live))
      return this.afterFailedShortcut();
    const isInvalid = error instanceof SynodError && INVALID_COMMIT.includes(error.kind);
    if (!isInvalid || (await transaction.shortcuts?.holdsWithoutCommit()) !== false) throw error;
    this.afterFailedShortcut();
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
    const { attempt } = claims;
    const { action, pauses, queuesAt } = this.abort({ kind: 'refused', footprint: run.footprint, key: ended.key });
    if (action === 'give-up') throw aborted(ended, attempt);
    this.habit?.pauseEarlyReads();
    run.transaction.shortcuts?.noteRefusal(ended.key);
    traffic.leave(this.pace);
    if (pauses) await this.backoff.pause(time.limit);
    if (queuesAt !== undefined) {
      claims.learn({ ...run, scanned: run.transaction.scanned, key: queuesAt, anchor: this.txn?.anchor });
      try {
        this.leaveTurnstile ??= await traffic.contended.of(queuesAt.toString('latin1')).enter(time.limit);
      } catch (error) {
        throw this.call.signal?.aborted === true || router.closed.aborted ? error : aborted(ended, attempt);
      }
    }
    await claims.queue();
    if (ports.clock.monotonicUs() >= time.limit.deadlineUs) throw aborted(ended, attempt);
    if (ended.conflict) time.retryAfterConflict(ended.reason);
    if (action === 'commit-again' && (await this.wasOvertaken(run))) {
      this.runs++;
      return undefined;
    }
    return action === 'commit-again' ? run : undefined;
  }

  /**
   * Reports whether the earlier holders of its claims have changed what a run has read. The commit would find that too, but end the turn,
   * and far from the shards a second turn is costly.
   */
  private async wasOvertaken({ footprint }: Run<T>): Promise<boolean> {
    const { claims, runs, options, time } = this;
    const reads = footprint.reads.filter(({ key, version }) => version > 0n && claims.holds(key));
    if (reads.length === 0 || !claims.isFar || isLastRun({ runs, runsMax: options.maxAttempts })) return false;
    // Nodes read the newest versions only since that feature.
    if (!this.parts.routing.store.supports('live-checks')) return false;
    const keys = reads.map(({ key }) => key);
    const [newest, readTs] = await Promise.all([
      this.parts.reader.read(keys, this.hold.ts, { call: time.limit }, true).catch(unlessBug),
      this.nextTimestamp(),
    ]);
    claims.readTs = readTs;
    return newest?.some(({ version }, at) => reads[at]?.version !== version) === true;
  }
}

/** Calls the function of a transaction, and waits for it no longer than the transaction's call allows. */
export function callFunction<T>(
  ports: WaitPorts,
  work: (transaction: BufferedTransaction) => Promise<T>,
  transaction: BufferedTransaction,
): Promise<T> {
  transaction.call.signal?.throwIfAborted();
  return waitFor(ports, transaction.call, Promise.resolve(work(transaction)), "the transaction's function");
}

/** Returns the outcome of an attempt that was not sent to any shard. */
function withdrawn(attempt: number, key: Buffer): AttemptOutcome {
  const reason = `another transaction has claimed ${rowText(key) ?? `key ${JSON.stringify(key.toString())}`}`;
  return { outcome: { state: 'aborted', attempt }, conflict: true, reason, key };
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
