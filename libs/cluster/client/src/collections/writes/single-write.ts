import type { Row } from '@synod/messages';
import { type Edit, joinMutations, mutationOf, type Replacement } from '@synod/records';
import { TransactionRows } from '@synod/routing';
import type { Call } from '@synod/runtime';
import type { ClientParts, Context } from '../context';

/** Edit that adds a record, and throws if the record exists. */
export interface Insert extends Edit {
  decide(row: Row | undefined): Replacement;
}

/**
 * Writes one record outside a transaction. The first try is one conditional mutation, which costs as much as a put: it assumes that the
 * definition is the known one, that the record has not changed, and that its unique values are free. If any of this is wrong, a transaction
 * takes its turn at the record, and finds out. A transaction is also needed if the record and its entries lie on several shards.
 */
export async function writeAlone(context: Context, edit: Edit, call: Call): Promise<Replacement | undefined> {
  const { store, layout } = context;
  const key = layout.keyAt(edit.place);
  const row = edit.isInsert === true ? undefined : await newestRow(context, key, call);
  const replacement = await edit.decide(row);
  if (replacement === undefined) return undefined;
  const mutation = mutationOf(context, edit.place, row, replacement);
  const outcome = mutation && (await store.direct.mutate(mutation, call)).outcome;
  if (outcome === 'written') return replacement;
  const committed = await store.transactions.run(
    async (tx) => {
      if (edit.isInsert !== true && outcome !== 'spread') await tx.getRow(key, { lock: true });
      return new TransactionRows(context, tx).edit(edit);
    },
    { call },
  );
  return committed.value;
}

/** Inserts different records, all or none. As in `writeAlone`, the first try is one conditional mutation. */
export async function insertTogether(context: Context, edits: readonly Insert[], call: Call): Promise<void> {
  const { direct, transactions } = context.store;
  const mutation = joinMutations(
    edits.map((edit) => mutationOf(context, edit.place, undefined, edit.decide(undefined))),
  );
  if (mutation !== undefined && (await direct.mutate(mutation, call)).outcome === 'written') return;
  await transactions.run((tx) => new TransactionRows(context, tx).editAll(edits), { call });
}

export async function newestRow({ store }: ClientParts, key: Buffer, call: Call): Promise<Row | undefined> {
  const { value, version, deadline } = await store.direct.get(key, call);
  return value && { key, value, version, deadline };
}
