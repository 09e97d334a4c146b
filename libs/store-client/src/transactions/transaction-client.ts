import { type ClientPorts, readTimestamp } from '@synod/routing';
import { callWithin, orWithin, SynodError, UNLIMITED } from '@synod/runtime';
import type { Timestamp, TxnHandle } from '@synod/two-phase-commit';
import { Attempts, callFunction } from './attempts';
import { SETTLE_US } from './commit-attempt';
import type { AttemptOutcome } from './committer';
import type { Committed, Parts, SharedParts, TransactionOptions } from './parts';
import type { SnapshotReader } from './snapshot-reader';
import { TimeUse } from './time-use';
import { Traffic } from './traffic';
import { BufferedTransaction } from './transaction';

const TIMEOUT_US = 30_000_000;

/** Runs functions as transactions. */
export class TransactionClient {
  private readonly parts: SharedParts;

  constructor(ports: ClientPorts, parts: Parts) {
    this.parts = { ...parts, ports, traffic: new Traffic(ports, parts.router) };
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
    const { ports, traffic, timestamps } = this.parts;
    const { call = UNLIMITED, timeoutUs = TIMEOUT_US } = options;
    const time = new TimeUse(ports.clock, orWithin(call, ports.clock, timeoutUs));
    const pace = traffic.enter();
    try {
      const beginTs = await traffic.send(pace, () => timestamps.nextFor(call));
      return await new Attempts(this.parts, work, options, time, pace, beginTs).untilCommitted();
    } catch (error) {
      throw time.explain(error);
    } finally {
      traffic.leave(pace);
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
    { call = UNLIMITED, timeoutUs = TIMEOUT_US }: Pick<TransactionOptions, 'call' | 'timeoutUs'> = {},
  ): Promise<Committed<T>> {
    const { timestamps, holds, reader, router, traffic } = this.parts;
    const ts = await readTimestamp(timestamps, at, 'the read timestamp', call);
    const read: SnapshotReader['read'] = (...args) => traffic.send({ isContended: false }, () => reader.read(...args));
    const transaction = new BufferedTransaction({ read, scan: reader.scan.bind(reader) }, ts, { call, timeoutUs });
    // The queries of a snapshot bypass its transaction, so their requests cannot be counted here.
    const mayWait = (): boolean => true;
    const value = await holds
      .during(ts, () => callFunction(router.waits, work, transaction, mayWait))
      .finally(() => transaction.end());
    if (transaction.writes().length === 0) return { value, ts, attempts: 1, settled: 0 };
    throw new SynodError('failed-precondition', 'a read-only transaction cannot write; nothing was written');
  }

  /**
   * Returns the final outcome of a transaction after an `OutcomeUnknownError`. Aborts the transaction if it has no decision yet.
   * @throws {SynodError} `expired` if the store has forgotten the outcome; another kind if no coordinator returned the outcome in time
   */
  outcome(txn: TxnHandle, attempt: number, timeoutUs: number = SETTLE_US): Promise<AttemptOutcome> {
    return this.parts.committer.outcome(txn, attempt, callWithin(this.parts.ports.clock, timeoutUs));
  }
}
