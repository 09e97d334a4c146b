import { createHash } from 'node:crypto';
import { checkHandle, type Footprint } from '@synod/messages';
import type { StoreView } from '@synod/metadata';
import { SynodError, type Call } from '@synod/runtime';
import type { AttemptOutcome } from '@synod/store-client';
import {
  beginTsOf,
  datedTxnId,
  type DecisionRecord,
  outcomeOf,
  type Timestamp,
  type TxnAttempt,
  type TxnHandle,
  txnName,
} from '@synod/two-phase-commit';
import { checkCommit, checkOutcomeRequest } from '../commit-check';
import type { Shards } from '../commit-driver';
import type { Commits } from '../commits';
import type { CoordinatorOptions } from '../options';

/** Length of a period in units of timestamps: 8.192 s. An alias lies at most two periods ahead, which shards accept. */
const PERIOD = 1n << 31n;
/** Number of periods that a query for an outcome searches: 17 minutes, which is more than the default retention time. */
const PERIODS_SEARCHED = 128;
/** Number of aliases that a query asks for at once. */
const WAVE = 8;

/**
 * Commits the transactions of the SDK of 0.1.0, whose ids are random. A shard forgets records by the timestamp in their ids, so such a
 * transaction runs under an alias with a timestamp. All other transactions pass unchanged.
 *
 * The alias depends only on the id and on the period of the first read timestamp. So every coordinator finds the record again from the id
 * alone, by trying the recent periods. See docs/internals/garbage-collection.md.
 */
export class UndatedTransactions implements Pick<Commits, 'commit' | 'outcome'> {
  constructor(
    private readonly parts: {
      readonly commits: Commits;
      readonly shards: Shards;
      readonly routing: { readonly shardCount: number; readonly store: StoreView };
      readonly timestamps: { next(): Promise<Timestamp> };
    },
    private readonly options: CoordinatorOptions,
  ) {}

  commit(attempt: TxnAttempt, footprint: Footprint, call?: Pick<Call, 'origin'>): Promise<AttemptOutcome> {
    const { commits, routing } = this.parts;
    // A coordinator of an earlier release would not find the alias, and would report a committed transaction as aborted.
    return beginTsOf(attempt.txn) === undefined && routing.store.supports('transaction-aliases')
      ? this.commitUnderAlias(attempt, footprint, call)
      : commits.commit(attempt, footprint, call);
  }

  /** @throws {SynodError} `outcome-unknown` also if an undated id has no record, because the store may have forgotten it */
  async outcome(txn: TxnHandle, attempt: number): Promise<AttemptOutcome> {
    const { commits, routing } = this.parts;
    checkHandle(txn);
    if (beginTsOf(txn) !== undefined) return commits.outcome(txn, attempt);
    checkOutcomeRequest(txn, attempt, routing.shardCount);
    if (!routing.store.supports('transaction-aliases')) {
      const told = await commits.outcome(txn, attempt).catch(unlessExpired);
      // An abort is final if no alias was in use when it was logged, because `commitUnderAlias` looks for it.
      if (told !== undefined && !(await this.aliasesAreInUse())) return told;
    }
    const decided = (await this.recordOf(txn))?.state === 'committed' ? txn : await this.findDecidedAlias(txn, attempt);
    if (decided !== undefined) return commits.outcome(decided, attempt);
    // Invariant `unknown-is-never-reported-as-aborted`: the id does not show whether its record has been collected.
    throw new SynodError(
      'outcome-unknown',
      `transaction ${txnName(txn)} comes from the SDK of 0.1.0 and has no record; ask again, or read its keys to find out`,
    );
  }

  private async commitUnderAlias(
    attempt: TxnAttempt,
    footprint: Footprint,
    call?: Pick<Call, 'origin'>,
  ): Promise<AttemptOutcome> {
    const { commits, routing } = this.parts;
    checkCommit({ attempt, ...footprint }, routing.shardCount);
    // This request may be a late copy of one that was decided under its own id, before the upgrade was finalized.
    if (decides(await this.recordOf(attempt.txn), attempt.attempt))
      return commits.outcome(attempt.txn, attempt.attempt);
    return commits.commit({ ...attempt, txn: aliasOf(attempt.txn, attempt.priority) }, footprint, call);
  }

  private async aliasesAreInUse(): Promise<boolean> {
    const { store } = this.parts.routing;
    // The first read may be shared with a call that began earlier than this one.
    return (await store.readSupports('transaction-aliases')) || store.readSupports('transaction-aliases');
  }

  /** Searches the periods from the present backwards, until the anchor has forgotten them. */
  private async findDecidedAlias(txn: TxnHandle, attempt: number): Promise<TxnHandle | undefined> {
    const nowTs = await this.parts.timestamps.next();
    const aliases = Array.from({ length: PERIODS_SEARCHED }, (_, age) => nowTs - BigInt(age) * PERIOD)
      .filter((ts) => ts >= 0n)
      .map((ts) => aliasOf(txn, ts));
    while (aliases.length > 0) {
      const wave = aliases.splice(0, WAVE);
      const records = await Promise.all(wave.map((alias) => this.recordOf(alias)));
      const found = wave.find((_, index) => decides(records[index], attempt));
      if (found !== undefined || records.includes(undefined)) return found;
    }
    return undefined;
  }

  /** Returns the decision record of a transaction; undefined if the anchor has forgotten transactions of its age. */
  private async recordOf(txn: TxnHandle): Promise<DecisionRecord | undefined> {
    const response = await this.parts.shards
      .send({ kind: 'status', shard: txn.anchor, txn }, { timeoutUs: this.options.phaseTwoUs })
      .catch(unlessExpired);
    return response?.record;
  }
}

/**
 * Returns the alias of a transaction that first read at `readTs`. Its timestamp lies in the next period, because a shard would refuse an
 * earlier one sooner than the transaction itself. A hash of the id fills the other 63 bits.
 */
function aliasOf({ id, anchor }: TxnHandle, readTs: Timestamp): TxnHandle {
  const hash = createHash('sha256').update(id).digest();
  const ts = (readTs / PERIOD + 1n) * PERIOD + (BigInt(hash.readUInt32BE()) % PERIOD);
  return { id: datedTxnId(ts, hash.toString('hex', 4, 8)), anchor };
}

function decides(record: DecisionRecord | undefined, attempt: number): boolean {
  return record !== undefined && record.state !== 'none' && outcomeOf(attempt, record) !== 'undecided';
}

function unlessExpired(error: unknown): undefined {
  if (error instanceof SynodError && error.kind === 'expired') return undefined;
  throw error;
}
