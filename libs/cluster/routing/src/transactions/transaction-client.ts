import { ownedTxnId } from '@synod/access';
import { invariant } from '@synod/invariant';
import { checkTransaction, type Claim, expires, type Footprint, type Write } from '@synod/messages';
import { rowText } from '@synod/records';
import {
  Backoff,
  type Call,
  callWithin,
  type Cancel,
  orWithin,
  SynodError,
  Turnstiles,
  UNLIMITED,
  waitFor,
} from '@synod/runtime';
import { datedTxnId, type ShardId, type Timestamp, type TxnAttempt, type TxnHandle } from '@synod/two-phase-commit';
import type { AttemptOutcome, Committer } from './committer';
import { divide } from '../pipeline/divide/footprint-parts';
import { awaitDeletion, checkNotOutdated, OutdatedRun } from './outdated-run';
import type { DirectClient } from '../key-value/direct-client';
import { LocalTurns } from './local-turns';
import { commitAtAnchor } from './one-shard-commit';
import { OutcomeUnknownError } from './outcome-unknown-error';
import type { ClientPorts } from '../ports';
import { readTimestamp } from '../read-timestamp';
import type { Routing } from '../routing/routing';
import type { ShardRouter } from '../pipeline/shard-router';
import type { SnapshotHold, SnapshotHolds } from '../snapshot-holds';
import type { SnapshotReader } from './snapshot-reader';
import type { TimestampClient } from '../timestamp-client';
import { TimeUse } from './time-use';
import { BufferedTransaction } from './transaction';
import { TransactionClaims } from './transaction-claims';
import { contains } from '../key-value/scan-range';
import { type Cost, Waves } from '../pipeline/batch/waves';
import { isWithinOneTag } from '../routing/shard-map';

export interface TransactionOptions {
  /** Maximum number of runs of the function; 100 by default. */
  readonly maxAttempts?: number | undefined;
  /** Call that runs the transaction. Its time limit replaces `timeoutUs` and `settleUs`, and also ends the wait for the function. */
  readonly call?: Call;
  /** Time limit for all attempts, up to the last commit request; 30 s by default. */
  readonly timeoutUs?: number;
  /** Timeout for querying a transaction's outcome after a lost commit response; 30 s by default. */
  readonly settleUs?: number;
  /** User for whom a coordinator runs the transaction. By default, the transaction belongs to the client's own user. */
  readonly owner?: string | undefined;
  /** Reports whether `owner` has the right to a claim. */
  readonly mayClaim?: (claim: Claim) => boolean;
}

/** Result of a committed transaction. */
export interface Committed<T> {
  /** Return value of the caller's transaction function. */
  readonly value: T;
  /** Timestamp at which the transaction took effect. A transaction without writes takes effect at its read timestamp. */
  readonly ts: Timestamp;
  readonly attempts: number;
  /** Number of commits whose answer was lost. */
  readonly settled: number;
  /** Handle of the transaction; absent if nothing was written. */
  readonly txn?: TxnHandle;
}

const DEFAULTS = { maxAttempts: 100, timeoutUs: 30_000_000, settleUs: 30_000_000 } as const;

/** Maximum backoff before the first retry of an aborted transaction. Doubles with each further retry. */
const CONFLICT_PAUSE_MIN_US = 4_000;
const CONFLICT_PAUSE_MAX_US = 256_000;

/** Number of running transactions at which the client starts to batch their requests (see `Waves`). */
const BUSY_TRANSACTIONS = 16;
/** Number of transactions that wait for a local turn at which the client batches the requests of those that have one. */
const BUSY_WAITERS = 8;

/** State shared by all attempts of one transaction. */
interface Lineage {
  readonly id: string;
  readonly owner: string | undefined;
  /** Conflict priority of the transaction; the lower value wins. It is the first attempt's read timestamp, and retries keep it. */
  readonly priority: Timestamp;
  /**
   * Anchor shard, which stores the transaction's decision record. The first attempt with writes chooses the shard, and later attempts keep
   * it (invariant `one-record-per-transaction`).
   */
  anchor: number | undefined;
  /** Number of commits whose answer was lost. */
  settled: number;
}

/** Result of one run of a transaction's function. */
interface Run<T> {
  readonly value: T;
  readonly transaction: BufferedTransaction;
  readonly footprint: Footprint;
  /** Time that the function took. */
  readonly workUs: number;
}

/** Parts of an attempt that a read-only transaction lacks. */
interface Writer {
  readonly claims: TransactionClaims;
  readonly time: TimeUse;
  /** Timestamp up to which expired keys count as missing; undefined if the function must see them. */
  readonly beginTs: Timestamp | undefined;
}

/** Whether a transaction has met contention. Others then wait for it, so it leaves the waves (but see `BUSY_WAITERS`). */
interface Pace {
  isQueued: boolean;
}

/** Runs functions as transactions. Retries only if the previous attempt is known to have aborted. */
export class TransactionClient {
  private readonly waves: Waves;
  private readonly turns: LocalTurns;
  /** Queues of the transactions that have met a conflict, by its key. They hold calls back only while calls on that key time out. */
  private readonly contended: Turnstiles;
  /** Number of transactions that have met no contention. */
  private running = 0;
  /** Name of this client's user in a secure cluster. The client fetches the name from a storage node at its first commit. */
  private user: string | undefined;

  constructor(
    private readonly ports: ClientPorts,
    private readonly parts: {
      readonly routing: Routing;
      readonly router: ShardRouter;
      readonly reader: SnapshotReader;
      readonly holds: SnapshotHolds;
      readonly timestamps: TimestampClient;
      readonly committer: Pick<Committer, 'commit' | 'outcome'>;
      /** Absent if the transactions must see expired keys, in order to delete them. */
      readonly direct?: Pick<DirectClient, 'get'>;
    },
  ) {
    this.waves = new Waves(ports, parts.router.roundTripUs, ports.tracer);
    const waits = { clock: ports.clock, timers: ports.timers, closed: parts.router.closed };
    this.turns = new LocalTurns(waits);
    this.contended = new Turnstiles(waits);
  }

  /**
   * Runs `work` as a transaction. Runs `work` again after a conflict, so `work` must have no side effects outside the transaction.
   * @throws the error of `work`; nothing was written in this case
   * @throws {OutcomeUnknownError} if the transaction may have committed
   * @throws {SynodError} `conflict`, `unavailable`, `overloaded`, `expired` or `invalid-argument`; nothing was written in these cases
   */
  async run<T>(
    work: (transaction: BufferedTransaction) => Promise<T>,
    options: TransactionOptions = {},
  ): Promise<Committed<T>> {
    const pace: Pace = { isQueued: false };
    const { call = UNLIMITED, timeoutUs = DEFAULTS.timeoutUs } = options;
    const time = new TimeUse(this.ports.clock, orWithin(call, this.ports.clock, timeoutUs));
    this.running++;
    try {
      const beginTs = await this.paced(pace, () => this.parts.timestamps.nextFor(call));
      return await this.parts.holds.during(beginTs, (hold) => this.runAttempts(work, options, hold, time, pace));
    } catch (error) {
      throw time.explain(error);
    } finally {
      this.leaveWaves(pace);
    }
  }

  private async runAttempts<T>(
    work: (transaction: BufferedTransaction) => Promise<T>,
    options: TransactionOptions,
    hold: SnapshotHold,
    time: TimeUse,
    pace: Pace,
  ): Promise<Committed<T>> {
    const limited = time.limit;
    const { call = UNLIMITED, maxAttempts = DEFAULTS.maxAttempts, settleUs = DEFAULTS.settleUs } = options;
    const { routing, router, timestamps, direct } = this.parts;
    const { clock, timers, random } = this.ports;
    const lineage: Lineage = {
      id: datedTxnId(hold.ts, random.bytes(4).toString('hex')),
      owner: options.owner,
      priority: hold.ts,
      anchor: undefined,
      settled: 0,
    };
    const waitLimits = (): Call => {
      this.leaveWaves(pace);
      return limited;
    };
    const claims = new TransactionClaims(
      { clock, routing, router, timestamps, turns: this.turns },
      hold.ts,
      waitLimits,
      options.mayClaim,
    );
    const backoff = new Backoff(
      { clock, timers, random, closed: router.closed },
      CONFLICT_PAUSE_MIN_US,
      CONFLICT_PAUSE_MAX_US,
    );
    const settling = (): Call => orWithin(call, clock, settleUs);
    let run: Run<T> | undefined;
    let committed: Footprint | undefined;
    let leave: Cancel | undefined;
    try {
      for (let attempt = 1, runs = 0; ; attempt++) {
        if (run === undefined) {
          const readTs =
            attempt === 1 ? hold.ts : (claims.readTs ?? (await this.paced(pace, () => timestamps.nextFor(call))));
          try {
            const leftUs = limited.deadlineUs - clock.monotonicUs();
            run = await this.attempt(work, readTs, call, leftUs, pace, { claims, time, beginTs: direct && hold.ts });
            runs++;
          } catch (error) {
            if (!(error instanceof OutdatedRun) || direct === undefined) throw error;
            // The deletion may be a transaction, which would wait for these claims.
            claims.release();
            await awaitDeletion(direct, error.expiredKeys, hold.ts, backoff, limited);
            // A run that removes keys makes progress, so only a limit that the caller has chosen counts it.
            const isCounted = options.maxAttempts !== undefined || error.expiredKeys.length === 0;
            if (isCounted && ++runs >= maxAttempts) throw new SynodError('conflict', error.message);
            continue;
          }
        }
        const { value, footprint, transaction } = run;
        const done = { value, attempts: attempt };
        // All reads come from one snapshot, so a transaction without writes is already serializable and needs no commit.
        if (footprint.writes.length === 0) return { ...done, ts: transaction.readTs, settled: lineage.settled };
        if (hold.lost) throw outlived();
        const named = await this.name(lineage, attempt, footprint, limited);
        checkTransaction({ attempt: named, ...footprint });
        // A hopeless commit would cost log entries, and its locks would delay the holders of the claims.
        const contended = runs === 1 && runs < maxAttempts ? transaction.contendedKey() : undefined;
        const ended = contended
          ? withdrawn(attempt, contended)
          : await this.paced(pace, () => this.commit(lineage, named, footprint, limited, settling), 'costly');
        if (ended.outcome.state === 'committed') {
          // The owner may commit under the same id, so a foreign attempt is bad input and must not stop a coordinator.
          if (lineage.owner !== undefined && ended.outcome.attempt !== attempt) throw idReused();
          invariant(ended.outcome.attempt === attempt, 'one-attempt-commits', () => `${lineage.id}: ${attempt}`);
          committed = footprint;
          this.ports.onWrites?.(footprint.writes);
          return { ...done, ts: ended.outcome.commitTs, settled: lineage.settled, txn: named.txn };
        }
        const { key } = ended;
        const queues = key !== undefined && claims.areSupported;
        if (queues) claims.learn({ ...run, scanned: transaction.scanned, key, anchor: lineage.anchor });
        if (!mayCommitAgain(footprint, key)) run = undefined;
        if (run === undefined && runs >= maxAttempts) throw aborted(ended, attempt);
        claims.release();
        this.leaveWaves(pace);
        // After the first conflict, the queue takes the place of a pause.
        if (!queues || attempt > 1) await backoff.pause(limited);
        if (queues) leave ??= await this.awaitRoom(key, limited, () => aborted(ended, attempt));
        // A shard ends claims by the number of their attempt, so claims that are given back use up a number.
        for (; !(await claims.queue()); attempt++) claims.release();
        if (clock.monotonicUs() >= limited.deadlineUs) throw aborted(ended, attempt);
        if (ended.conflict) time.retryAfterConflict(ended.reason);
      }
    } finally {
      claims.release(committed);
      leave?.();
    }
  }

  /** Waits until a transaction may queue for a contended key at its shard. @param late returns the error if the time does not suffice */
  private async awaitRoom(key: Buffer, call: Call, late: () => SynodError): Promise<Cancel> {
    try {
      return await this.contended.of(key.toString('latin1')).enter(call);
    } catch (error) {
      throw call.signal?.aborted === true || this.parts.router.closed.aborted ? error : late();
    }
  }

  /**
   * Runs `work` once, as a read-only transaction. Such a transaction takes no locks and never conflicts.
   * @param at past timestamp at which to read; by default the present
   * @throws {SynodError} `invalid-argument` if `at` lies in the future; `expired` if `at` is too old; `failed-precondition` if `work` writes
   */
  async read<T>(
    work: (transaction: BufferedTransaction) => Promise<T>,
    at?: Timestamp,
    { call = UNLIMITED, timeoutUs = DEFAULTS.timeoutUs }: Pick<TransactionOptions, 'call' | 'timeoutUs'> = {},
  ): Promise<Committed<T>> {
    const ts = await readTimestamp(this.parts.timestamps, at, 'the read timestamp', call);
    const { value, footprint } = await this.parts.holds.during(ts, () =>
      this.attempt(work, ts, call, timeoutUs, { isQueued: false }),
    );
    if (footprint.writes.length === 0) return { value, ts, attempts: 1, settled: 0 };
    throw new SynodError('failed-precondition', 'a read-only transaction cannot write; nothing was written');
  }

  /**
   * Returns the final outcome of a transaction after an `OutcomeUnknownError`. Aborts the transaction if it has no decision yet.
   * @throws {SynodError} `expired` if the store has forgotten the outcome; another kind if no coordinator returned the outcome in time
   */
  outcome(txn: TxnHandle, attempt: number, timeoutUs: number = DEFAULTS.settleUs): Promise<AttemptOutcome> {
    return this.parts.committer.outcome(txn, attempt, callWithin(this.ports.clock, timeoutUs));
  }

  /**
   * @param timeoutUs time limit for each read, if the call has no limit
   * @throws {OutdatedRun} in place of the function's result or error, if it needs a newer snapshot
   */
  private async attempt<T>(
    work: (transaction: BufferedTransaction) => Promise<T>,
    readTs: Timestamp,
    call: Call,
    timeoutUs: number,
    pace: Pace,
    { claims, time, beginTs }: Partial<Writer> = {},
  ): Promise<Run<T>> {
    const timed = <R>(request: Promise<R>): Promise<R> => time?.waitingFor(request) ?? request;
    const reader: Pick<SnapshotReader, 'read' | 'scan'> = {
      read: (...args) => timed(this.paced(pace, () => this.parts.reader.read(...args))),
      scan: (...args) => timed(this.parts.reader.scan(...args)),
    };
    const locks: Pick<TransactionClaims, 'lock' | 'holds'> | undefined = claims && {
      lock: (keys) => timed(claims.lock(keys)),
      holds: (key) => claims.holds(key),
    };
    const transaction = new BufferedTransaction(reader, readTs, { call, timeoutUs }, locks);
    time?.addRuns(1);
    try {
      call.signal?.throwIfAborted();
      const { clock, timers } = this.ports;
      const ports = { clock, timers, closed: this.parts.router.closed };
      const startUs = clock.monotonicUs();
      const value = await waitFor(ports, call, Promise.resolve(work(transaction)), "the transaction's function");
      return { value, transaction, footprint: transaction.footprint(), workUs: clock.monotonicUs() - startUs };
    } finally {
      time?.addRuns(-1);
      transaction.end();
      if (beginTs !== undefined) checkNotOutdated(transaction, beginTs);
    }
  }

  private leaveWaves(pace: Pace): void {
    if (!pace.isQueued) this.running--;
    pace.isQueued = true;
  }

  /** Sends a request. If many transactions are running, delays the request and sends it in a batch with others. */
  private paced<T>(pace: Pace, send: () => Promise<T>, cost?: Cost): Promise<T> {
    const isBusy = (this.running >= BUSY_TRANSACTIONS && !pace.isQueued) || this.turns.waitingCount >= BUSY_WAITERS;
    return isBusy ? this.waves.join(send, cost) : send();
  }

  private async name(
    lineage: Lineage,
    attempt: number,
    { ranges, writes }: Footprint,
    call: Call,
  ): Promise<TxnAttempt> {
    await this.parts.router.ready({ call });
    const increment = writes.find(({ by }) => by !== undefined);
    if (increment)
      await this.parts.router.require('increments-in-transactions', 'an increment in a transaction', { call });
    if (writes.some(expires))
      await this.parts.router.require('key-deadlines', 'a time to live in a transaction', { call });
    if (!ranges.every(isWithinOneTag))
      await this.parts.router.require(
        'ranges-across-shards',
        'a scan beyond one hash tag in a transaction that writes',
        { call },
      );
    lineage.anchor ??= this.parts.routing.shardOf(anchorKeyOf(writes));
    if (this.ports.tokens !== undefined) this.user ??= await this.identify(lineage.anchor, call);
    const id = ownedTxnId(lineage.id, lineage.owner ?? this.user);
    return { txn: { id, anchor: lineage.anchor }, attempt, priority: lineage.priority };
  }

  private async identify(shard: ShardId, call: Call): Promise<string | undefined> {
    const answer = await this.parts.router.request(shard, { kind: 'identify', shard }, { call });
    if (answer.kind === 'identity') return answer.user;
    throw new SynodError('corrupt', `shard ${shard} answered identify with ${answer.kind}`);
  }

  /**
   * Commits one attempt. If the answer is lost, asks for the outcome.
   * @throws {OutcomeUnknownError} if the outcome cannot be found in time
   */
  private async commit(
    lineage: Lineage,
    attempt: TxnAttempt,
    footprint: Footprint,
    call: Call,
    settling: () => Call,
  ): Promise<AttemptOutcome> {
    try {
      const parts = divide(this.parts.routing.map, footprint);
      const atAnchor = parts.size === 1 ? parts.get(attempt.txn.anchor) : undefined;
      if (atAnchor !== undefined) return await commitAtAnchor(this.parts.router, attempt, atAnchor, call);
      return await this.parts.committer.commit(attempt, footprint, call);
    } catch (error) {
      // Invariant `unknown-is-never-reported-as-aborted`: if the transaction may have committed, ask for its outcome instead of running it
      // again.
      if (!(error instanceof SynodError) || error.kind !== 'outcome-unknown') throw error;
      lineage.settled++;
      return await this.settle(attempt, settling(), error);
    }
  }

  private async settle(attempt: TxnAttempt, call: Call, lost: SynodError): Promise<AttemptOutcome> {
    this.ports.log.debug('the answer to a commit was lost; asking for its outcome', { txn: attempt.txn.id });
    try {
      return await this.parts.committer.outcome(attempt.txn, attempt.attempt, call);
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      throw new OutcomeUnknownError(attempt.txn, attempt.attempt, lost);
    }
  }
}

/**
 * Returns the key whose shard becomes the anchor. An increment comes first: the anchor takes no lock, so many transactions can add to a
 * popular counter in one log entry.
 * @param writes at least one write, in key order
 */
export function anchorKeyOf(writes: readonly Write[]): Buffer {
  const [smallest] = writes as readonly [Write];
  return (writes.find(({ by }) => by !== undefined) ?? smallest).key;
}

/**
 * Reports whether the next attempt can send the same footprint without running the function: the transaction has increments, and the
 * conflict concerns nothing that it has read. The commit validates the reads again.
 */
function mayCommitAgain({ reads, ranges, writes }: Footprint, cause: Buffer | undefined): boolean {
  if (cause === undefined || writes.every(({ by }) => by === undefined)) return false;
  return !reads.some(({ key }) => key.equals(cause)) && !ranges.some((range) => contains(range, cause));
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
