import { ownedTxnId } from '@synod/access';
import { invariant } from '@synod/invariant';
import { checkTransaction, type Footprint, type Write } from '@synod/messages';
import { Backoff, type Call, callWithin, orWithin, SynodError, UNLIMITED, waitFor } from '@synod/runtime';
import { datedTxnId, type ShardId, type Timestamp, type TxnAttempt, type TxnHandle } from '@synod/two-phase-commit';
import type { AttemptOutcome, Committer } from './committer';
import { commitAtAnchor } from './one-shard-commit';
import { OutcomeUnknownError } from './outcome-unknown-error';
import type { ClientPorts } from '../ports';
import { readTimestamp } from '../read-timestamp';
import type { Routing } from '../routing/routing';
import type { ShardRouter } from '../routing/shard-router';
import type { SnapshotHold, SnapshotHolds } from '../snapshot-holds';
import type { SnapshotReader } from './snapshot-reader';
import type { TimestampClient } from '../timestamp-client';
import { BufferedTransaction } from './transaction';
import { type Cost, Waves } from '../routing/waves';

export interface TransactionOptions {
  /** Maximum number of attempts; 100 by default. */
  readonly maxAttempts?: number | undefined;
  /** Call that runs the transaction. Its time limit replaces `timeoutUs` and `settleUs`, and also ends the wait for the function. */
  readonly call?: Call;
  /** Time limit for all attempts, up to the last commit request; 30 s by default. */
  readonly timeoutUs?: number;
  /** Timeout for querying a transaction's outcome after a lost commit response; 30 s by default. */
  readonly settleUs?: number;
  /** User for whom a coordinator runs the transaction. By default, the transaction belongs to the client's own user. */
  readonly owner?: string | undefined;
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

/** Runs functions as transactions. Retries only if the previous attempt is known to have aborted. */
export class TransactionClient {
  private readonly waves: Waves;
  private readonly reader: Pick<SnapshotReader, 'read' | 'scan'> = {
    read: (...args) => this.paced(() => this.parts.reader.read(...args)),
    scan: (...args) => this.parts.reader.scan(...args),
  };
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
    },
  ) {
    this.waves = new Waves(ports.timers, ports.tracer);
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
    this.running++;
    try {
      const { call = UNLIMITED, timeoutUs = DEFAULTS.timeoutUs } = options;
      const limited = orWithin(call, this.ports.clock, timeoutUs);
      const beginTs = await this.nextTimestamp(call);
      return await this.parts.holds.during(beginTs, (hold) => this.runAttempts(work, options, hold, limited));
    } finally {
      this.running--;
    }
  }

  private async runAttempts<T>(
    work: (transaction: BufferedTransaction) => Promise<T>,
    options: TransactionOptions,
    hold: SnapshotHold,
    limited: Call,
  ): Promise<Committed<T>> {
    const { call = UNLIMITED, maxAttempts = DEFAULTS.maxAttempts, settleUs = DEFAULTS.settleUs } = options;
    const { closed } = this.parts.router;
    const { clock, timers, random } = this.ports;
    const lineage: Lineage = {
      id: datedTxnId(hold.ts, random.bytes(4).toString('hex')),
      owner: options.owner,
      priority: hold.ts,
      anchor: undefined,
      settled: 0,
    };
    const backoff = new Backoff({ clock, timers, random, closed }, CONFLICT_PAUSE_MIN_US, CONFLICT_PAUSE_MAX_US);
    for (let attempt = 1; ; attempt++) {
      const readTs = attempt === 1 ? hold.ts : await this.nextTimestamp(call);
      const { value, footprint } = await this.attempt(work, readTs, call, limited.deadlineUs - clock.monotonicUs());
      const { writes } = footprint;
      // All reads come from one snapshot, so a transaction without writes is already serializable and needs no commit.
      if (writes.length === 0) return { value, ts: readTs, attempts: attempt, settled: lineage.settled };

      if (hold.lost)
        throw new SynodError(
          'expired',
          'the transaction has outlived its snapshot, and nothing was written; run it again',
        );
      const named = await this.name(lineage, attempt, writes, limited);
      checkTransaction({ attempt: named, ...footprint });
      const settling = (): Call => orWithin(call, clock, settleUs);
      const ended = await this.paced(() => this.commit(lineage, named, footprint, limited, settling), 'costly');
      if (ended.outcome.state === 'committed') {
        // The owner may commit under the same id, so a foreign attempt is bad input and must not stop a coordinator.
        if (lineage.owner !== undefined && ended.outcome.attempt !== attempt) throw idReused();
        invariant(ended.outcome.attempt === attempt, 'one-attempt-commits', () => `${lineage.id}: ${attempt}`);
        return { value, ts: ended.outcome.commitTs, attempts: attempt, settled: lineage.settled, txn: named.txn };
      }
      if (attempt >= maxAttempts) throw aborted(ended, attempt);
      // Paused transactions do not make the client busy. Waves would only slow down the few that hold a contended key.
      this.running--;
      await backoff.pause(limited);
      this.running++;
      if (clock.monotonicUs() >= limited.deadlineUs) throw aborted(ended, attempt);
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
    const { value, footprint } = await this.parts.holds.during(ts, () => this.attempt(work, ts, call, timeoutUs));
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

  /** @param timeoutUs time limit for each read, if the call has no limit */
  private async attempt<T>(
    work: (transaction: BufferedTransaction) => Promise<T>,
    readTs: Timestamp,
    call: Call,
    timeoutUs: number,
  ): Promise<{ value: T; footprint: Footprint }> {
    const transaction = new BufferedTransaction(this.reader, readTs, { call, timeoutUs });
    try {
      call.signal?.throwIfAborted();
      const { clock, timers } = this.ports;
      const ports = { clock, timers, closed: this.parts.router.closed };
      const value = await waitFor(ports, call, Promise.resolve(work(transaction)), "the transaction's function");
      return { value, footprint: transaction.footprint() };
    } finally {
      transaction.end();
    }
  }

  private nextTimestamp(call: Call): Promise<Timestamp> {
    return this.paced(() => this.parts.timestamps.nextFor(call));
  }

  /** Sends a request. If many transactions are running, delays the request and sends it in a batch with others. */
  private paced<T>(send: () => Promise<T>, cost?: Cost): Promise<T> {
    return this.running >= BUSY_TRANSACTIONS ? this.waves.join(send, cost) : send();
  }

  private staysAtAnchor({ anchor }: TxnHandle, { reads, ranges, writes }: Footprint): boolean {
    const atAnchor = (key: Buffer): boolean => this.parts.routing.shardOf(key) === anchor;
    return [...writes, ...reads].every(({ key }) => atAnchor(key)) && ranges.every(({ start }) => atAnchor(start));
  }

  private async name(lineage: Lineage, attempt: number, writes: readonly Write[], call: Call): Promise<TxnAttempt> {
    await this.parts.router.ready({ call });
    const [smallest] = writes as readonly [Write];
    lineage.anchor ??= this.parts.routing.shardOf(smallest.key);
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
      if (this.staysAtAnchor(attempt.txn, footprint))
        return await commitAtAnchor(this.parts.router, attempt, footprint, call);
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
