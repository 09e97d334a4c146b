// Every write of a record, a message or a restore takes the same three steps:
//   1. plan    the caller computes the write from the rows that it knows, with a check of each row's version
//   2. send    to the write's shard, or in a group across shards. Only this step knows about shards.
//   3. retry   if a check has failed, the caller's code runs in a transaction, which finds the real rows or the real error
import type { ConditionalWrite, Mutation, MutationResult } from '@synod/messages';
import { type DirectClient, isSuccessor, type Routing, shardOfMutation, type VersionedValue } from '@synod/routing';
import { type Call, UNLIMITED } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import type { SpreadWrites } from './spread/spread-writes';
import type { BufferedTransaction } from './transactions/transaction';
import type { TransactionClient } from './transactions/transaction-client';

/** Write in its two forms: planned from known rows, and as a transaction. Both must have the same effect. */
export interface Change<T> {
  /** Undefined if the known rows do not suffice. */
  readonly plan: Mutation | undefined;
  /** Returns the result after the plan was written. A group across shards reports no version. */
  readonly written: (version: Timestamp | undefined) => T;
  /** Returns the result after a shard has named the check that fails. Absent if that answer does not decide the change. */
  readonly mismatched?: ((check: number) => T) | undefined;
  readonly retry: (tx: BufferedTransaction) => Promise<T>;
}

/** Outcome of sending a plan. Only `written` has had an effect, and `refused` says nothing about the rows. */
export type Sent =
  | { readonly outcome: 'written'; readonly version: Timestamp | undefined }
  | { readonly outcome: 'mismatch'; readonly check: number }
  | { readonly outcome: 'refused' };

interface Parts {
  readonly routing: Routing;
  readonly direct: Pick<DirectClient, 'get' | 'mutate'>;
  readonly groups: Pick<SpreadWrites, 'commit' | 'announce'>;
  readonly transactions: Pick<TransactionClient, 'run'>;
}

const REFUSED: Sent = { outcome: 'refused' };

/** Commits changes in the cheapest way that is right. */
export class Writes {
  constructor(private readonly parts: Parts) {}

  /** Reads the row from which the caller will plan a write. A group that is about to leave waits briefly for that write. */
  read(key: Buffer, call: Call): Promise<VersionedValue> {
    const reading = this.parts.direct.get(key, call);
    this.parts.groups.announce(reading);
    return reading;
  }

  /**
   * Sends the plan of a change, and runs its transaction if that decides nothing.
   * @throws {SynodError} `outcome-unknown` if the change may have taken effect; any other error means that it had no effect
   */
  async commit<T>({ plan, written, mismatched, retry }: Change<T>, call: Call): Promise<T> {
    const sent = plan === undefined ? REFUSED : await this.send(plan, call);
    if (sent.outcome === 'written') return written(sent.version);
    if (sent.outcome === 'mismatch' && mismatched !== undefined) return mismatched(sent.check);
    return (await this.parts.transactions.run(retry, { call })).value;
  }

  /** Sends a plan. It joins its shard's batch before this function returns, so a successor can follow it. Throws as `commit` does. */
  async send(plan: Mutation, call: Call): Promise<Sent> {
    const { direct, groups } = this.parts;
    const { outcome, number, ts } = await direct.mutate(plan, call);
    if (outcome === 'written') return { outcome, version: ts };
    if (outcome === 'mismatch') return { outcome, check: number };
    // A successor lacks the check of its record, so it is safe only behind its predecessor in one shard's batch.
    if (plan.kind !== 'conditional' || isSuccessor(plan)) return REFUSED;
    return (await groups.commit(plan, call)) === 'written' ? { outcome: 'written', version: undefined } : REFUSED;
  }

  /** Reports whether `send` can put a successor behind a plan. A commit across shards has only one timestamp, so it takes none. */
  takesSuccessor(plan: ConditionalWrite): boolean {
    return shardOfMutation(this.parts.routing.map, plan) !== undefined;
  }
}

/** Commits a write that has nothing to compute. After a mismatch, `number` is the position of the check that has failed. */
export function writeConditionally(
  { writes }: { readonly writes: Writes },
  plan: ConditionalWrite,
  call: Call = UNLIMITED,
): Promise<MutationResult> {
  const written = (): MutationResult => ({ outcome: 'written', number: 0 });
  const mismatched = (check: number): MutationResult => ({ outcome: 'mismatch', number: check });
  const retry = async (tx: BufferedTransaction): Promise<MutationResult> => {
    const rows = await Promise.all(plan.checks.map(({ key }) => tx.getRow(key)));
    const failed = plan.checks.findIndex(({ version }, at) => (rows[at]?.version ?? 0n) !== version);
    if (failed >= 0) return mismatched(failed);
    tx.writeAll(plan.writes);
    return written();
  };
  return writes.commit({ plan, written, mismatched, retry }, call);
}
