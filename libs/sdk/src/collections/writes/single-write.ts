// A write outside a transaction is first tried as a conditional write, which costs as much as a put. It assumes that the definition is the
// known one, that the record has not changed, and that its unique values are free. If any of this is wrong, a transaction finds out.
//
// Concurrent calls for one record take turns (record-turns.ts). The first reads the record, and each further one builds on the write before it
// (chain.ts). If that write fails, the call takes another turn.
import type { Row } from '@synod/messages';
import { type Edit, joinMutations, mutationOf, packed, type Replacement } from '@synod/records';
import type { Mutated } from '@synod/routing';
import { type Call, waitFor } from '@synod/runtime';
import { TransactionRows } from '@synod/store-client';
import type { ClientParts, Context } from '../context';
import { Chain, type Link } from '../turns/chain';
import { RecordTurns, type Round } from '../turns/record-turns';

/** Edit that adds a record, and throws if the record exists. */
export interface Insert extends Edit {
  decide(row: Row | undefined): Replacement;
}

/** Writes one record outside a transaction. */
export async function writeAlone(context: Context, edit: Edit, call: Call): Promise<Replacement | undefined> {
  const key = context.layout.keyAt(edit.place);
  const name = packed(key);
  const { waits, roundTripUs } = context.store.router;
  const turns = context.turns.get(name) ?? new RecordTurns(waits, roundTripUs);
  const writer = turns.enter(call);
  context.turns.set(name, turns);
  try {
    for (;;) {
      const result = await takeTurn({ context, edit, key, call }, turns, await turns.next(writer));
      turns.record(result === 'again' ? 'lost' : 'won');
      if (result !== 'again') return result;
    }
  } finally {
    turns.leave(writer);
    if (turns.isEmpty) context.turns.delete(name);
  }
}

interface RecordWrite {
  readonly context: Context;
  readonly edit: Edit;
  readonly key: Buffer;
  readonly call: Call;
}

async function takeTurn(
  write: RecordWrite,
  turns: RecordTurns,
  round: Round,
): Promise<Replacement | undefined | 'again'> {
  const { context, edit, call } = write;
  const chain = round.chain ?? turns.open(round, await newChain(write));
  const before = chain.last;
  let replacement: Replacement | undefined;
  try {
    replacement = await edit.decide(chain.row);
  } catch (error) {
    turns.pass(round);
    if (!(await isConfirmed(write, before))) return 'again';
    turns.record('won');
    throw error;
  }
  const link = replacement && chain.add(context, edit.place, replacement, call);
  turns.pass(round);
  if (replacement === undefined) return (await isConfirmed(write, before)) ? undefined : 'again';
  if (before !== undefined) return (await link?.result)?.outcome === 'written' ? replacement : 'again';
  // A hopeless commit would abort its group, and its locks would delay the holder of the claim.
  if (chain.isClaimed && (await link?.result)?.outcome === 'spread') return writeInTransaction(write, { lock: true });
  const outcome = link && (await commit(context, link, call));
  return outcome === 'written' ? replacement : writeInTransaction(write, { lock: outcome !== 'spread' });
}

async function newChain({ context: { store }, key, call }: RecordWrite): Promise<Chain> {
  const read = store.direct.get(key, call);
  store.spread.announce(read);
  return new Chain(store, key, await read);
}

/** Reports whether the row that an edit has seen was stored. Invariant `refusals-are-current`: no caller hears of any other row. */
async function isConfirmed({ context, call }: RecordWrite, before: Link | undefined): Promise<boolean> {
  if (before === undefined) return true;
  const isWritten = before.result.then(
    ({ outcome }) => outcome === 'written',
    () => false,
  );
  return waitFor(context.store.router.waits, call, isWritten, 'earlier writes of the same record');
}

/** Returns the outcome of a conditional write, on one shard or across several. */
async function commit(
  { store }: Context,
  { write, result }: Link,
  call: Call,
): Promise<Mutated['outcome'] | 'refused'> {
  const { outcome } = await result;
  return outcome === 'spread' ? store.spread.commit(write, call) : outcome;
}

/** Writes in a transaction. With `lock`, it waits for its turn among all processes. */
async function writeInTransaction(
  { context, edit, key, call }: RecordWrite,
  { lock }: { readonly lock: boolean },
): Promise<Replacement | undefined> {
  const committed = await context.store.transactions.run(
    async (tx) => {
      if (lock) await tx.getRow(key, { lock });
      return new TransactionRows(context, tx).edit(edit);
    },
    { call },
  );
  return committed.value;
}

/** Inserts different records, all or none. The first try assumes that they are missing, so it needs neither a read nor a turn. */
export async function insertTogether(context: Context, edits: readonly Insert[], call: Call): Promise<void> {
  const { direct, transactions } = context.store;
  const write = joinMutations(edits.map((edit) => mutationOf(context, edit.place, undefined, edit.decide(undefined))));
  if (write !== undefined && (await commit(context, { write, result: direct.mutate(write, call) }, call)) === 'written')
    return;
  await transactions.run((tx) => new TransactionRows(context, tx).editAll(edits), { call });
}

export async function newestRow({ store }: ClientParts, key: Buffer, call: Call): Promise<Row | undefined> {
  const { value, version, deadline } = await store.direct.get(key, call);
  return value && { key, value, version, deadline };
}
