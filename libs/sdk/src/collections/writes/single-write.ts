// A write outside a transaction is planned as a conditional write, which costs as much as a put. The plan assumes that the definition is the
// known one, that the record has not changed, and that its unique values are free. If any of this is wrong, `Writes.commit` runs the edit
// in a transaction.
//
// Concurrent calls for one record take turns (record-turns.ts). The first reads the record, and each further one builds on the write before it
// (chain.ts). If that write fails, the call takes another turn.
import type { Row } from '@synod/messages';
import { type Edit, packed, plannedWrite, type Replacement } from '@synod/records';
import { type Call, waitFor } from '@synod/runtime';
import { type BufferedTransaction, TransactionRows, WriteBatch } from '@synod/store-client';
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
  const { context, edit, key, call } = write;
  const { writes } = context.store;
  const chain = round.chain ?? turns.open(round, new Chain(writes, key, await writes.read(key, call)));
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
  const link = replacement && chain.add(context, edit.place, replacement);
  turns.pass(round);
  if (replacement === undefined) return (await isConfirmed(write, before)) ? undefined : 'again';
  try {
    if (link !== undefined) await chain.started;
    if (before === undefined) return await commitFirst(write, replacement, link);
    const isStored = link !== undefined && (await writes.send(link.write, call)).outcome === 'written';
    link?.settle(isStored);
    return isStored ? replacement : 'again';
  } finally {
    link?.settle(false);
  }
}

/** Commits the first write of a chain. Its transaction waits for its turn among all processes, so every round makes progress. */
function commitFirst(
  { context, edit, key, call }: RecordWrite,
  replacement: Replacement,
  link: Link | undefined,
): Promise<Replacement | undefined> {
  const written = (): Replacement => {
    link?.settle(true);
    return replacement;
  };
  const retry = async (tx: BufferedTransaction): Promise<Replacement | undefined> => {
    link?.settle(false);
    await tx.getRow(key, { lock: true });
    return new TransactionRows(context, tx).edit(edit);
  };
  return context.store.writes.commit({ plan: link?.write, written, retry }, call);
}

/** Reports whether the row that an edit has seen was stored. Invariant `refusals-are-current`: no caller hears of any other row. */
async function isConfirmed({ context, call }: RecordWrite, before: Link | undefined): Promise<boolean> {
  if (before === undefined) return true;
  return waitFor(context.store.router.waits, call, before.isStored, 'earlier writes of the same record');
}

/** Inserts different records, all or none. The plan assumes that they are missing, so it needs neither a read nor a turn. */
export async function insertTogether(context: Context, edits: readonly Insert[], call: Call): Promise<void> {
  const batch = new WriteBatch();
  for (const edit of edits) batch.add(plannedWrite(context, edit.place, undefined, edit.decide(undefined)));
  const retry = (tx: BufferedTransaction): Promise<unknown> => new TransactionRows(context, tx).editAll(edits);
  await context.store.writes.commit({ plan: batch.mutation(), written: () => undefined, retry }, call);
}

export async function newestRow({ store }: ClientParts, key: Buffer, call: Call): Promise<Row | undefined> {
  const { value, version, deadline } = await store.direct.get(key, call);
  return value && { key, value, version, deadline };
}
