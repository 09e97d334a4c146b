import type { ConditionalWrite, MutationResult } from '@synod/messages';
import type { DirectClient } from '@synod/routing';
import { type Call, UNLIMITED } from '@synod/runtime';
import type { TransactionClient } from '../transactions/transaction-client';
import type { SpreadWrites } from './spread-writes';

/** Runs a conditional write wherever its keys lie: as one mutation, or as a transaction if they lie on several shards. */
export async function writeConditionally(
  {
    direct,
    spread,
    transactions,
  }: { readonly direct: DirectClient; readonly spread: SpreadWrites; readonly transactions: TransactionClient },
  write: ConditionalWrite,
  call: Call = UNLIMITED,
): Promise<MutationResult> {
  const { outcome, number } = await direct.mutate(write, call);
  if (outcome !== 'spread') return { outcome, number };
  if ((await spread.commit(write, call)) === 'written') return { outcome: 'written', number: 0 };
  const committed = await transactions.run(
    async (tx): Promise<MutationResult> => {
      const rows = await Promise.all(write.checks.map(({ key }) => tx.getRow(key)));
      const failed = write.checks.findIndex(({ version }, at) => (rows[at]?.version ?? 0n) !== version);
      if (failed >= 0) return { outcome: 'mismatch', number: failed };
      tx.writeAll(write.writes);
      return { outcome: 'written', number: 0 };
    },
    { call },
  );
  return committed.value;
}
