import type { ConditionalWrite, MutationResult } from '@synod/messages';
import { type Call, SynodError, UNLIMITED } from '@synod/runtime';
import type { DirectClient } from '../key-value/direct-client';
import type { TransactionClient } from './transaction-client';

/** Runs a conditional write wherever its keys lie: as one mutation, or as a transaction if splits have spread the keys. */
export async function writeConditionally(
  { direct, transactions }: { readonly direct: DirectClient; readonly transactions: TransactionClient },
  write: ConditionalWrite,
  call: Call = UNLIMITED,
): Promise<MutationResult> {
  try {
    if (!direct.isSpread(write)) return await direct.mutate(write, call);
  } catch (error) {
    if (!(error instanceof SynodError) || error.kind !== 'wrong-shard') throw error;
  }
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
