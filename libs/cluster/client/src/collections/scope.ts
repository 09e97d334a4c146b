import type { Row } from '@synod/messages';
import type { Edit, Replacement, RowView } from '@synod/records';
import { PresentView, SnapshotView } from '@synod/routing';
import { type Call, onAbort, SynodError } from '@synod/runtime';
import type { ReadOptions } from '../api/transactions';
import { OpenTransaction } from '../store/transactions';
import { type Context, hasKind, warnOnce } from './context';
import { newestRow, writeAlone } from './writes/single-write';
import { TransactionRows } from './writes/transaction-rows';

/** Place where the calls of a collection run: each by itself, or all in one transaction. */
export interface Scope {
  /** Runs one call of the application. */
  run<T>(work: () => Promise<T>): Promise<T>;
  get(key: Buffer, call: Call, options: ReadOptions): Promise<Row | undefined>;
  edit(edit: Edit, call: Call): Promise<Replacement | undefined>;
  /** Returns the rows for one query. */
  open(nextCall: () => Call): Promise<{ readonly view: RowView; readonly close?: () => void }>;
}

export function ownScope(context: Context): Scope {
  const { store } = context;
  return {
    run: (work) => work(),
    get(key, call, { lock }) {
      if (lock === true) throw context.layout.error('invalid-argument', 'lock needs a transaction; use in(tx)');
      return newestRow(context, key, call);
    },
    edit: (edit, call) => writeAlone(context, edit, call),
    async open(nextCall) {
      const call = nextCall();
      const hold = store.holds.hold(await store.timestamps.nextFor(call));
      const cancel = onAbort(call.signal, () => hold.release());
      const close = (): void => {
        cancel();
        hold.release();
      };
      return { view: new PresentView(store.reader, hold.ts, nextCall), close };
    },
  };
}

export function transactionScope(context: Context, tx: unknown): Scope {
  const { layout, store, calls, reader } = context;
  if (!(tx instanceof OpenTransaction) || tx.calls !== calls)
    throw layout.error(
      'invalid-argument',
      'in takes a transaction or a snapshot of the connection that opened the collection',
    );
  const { buffered } = tx;
  const rows = new TransactionRows(context, buffered);
  const warnIfTimed = ({ timeoutUs }: Call): void => {
    if (timeoutUs < Infinity)
      warnOnce(context, 'timeoutMs is ignored after in(tx); pass it to the transaction or snapshot');
  };
  return {
    // The count makes a transaction fail whose function has not awaited the call.
    async run(work) {
      buffered.checkOpen();
      tx.reading++;
      try {
        return await work();
      } catch (error) {
        if (!hasKind(error, 'not-found', 'failed-precondition') || reader.newestVersion <= buffered.readTs) throw error;
        buffered.needsNewerDefinition = true;
        // The calls of `toArray` lie within each other.
        if (error.cause !== undefined) throw error;
        throw new SynodError(error.kind, `${error.message}; the declaration is newer than the snapshot`, {
          cause: error,
        });
      } finally {
        tx.reading--;
      }
    },
    async get(key, call, options) {
      warnIfTimed(call);
      return (await rows.read([key], options))[0];
    },
    edit(edit, call) {
      warnIfTimed(call);
      return rows.edit(edit);
    },
    open(nextCall) {
      warnIfTimed(nextCall());
      return Promise.resolve({
        view: buffered.isReadOnly ? new SnapshotView(store.reader, buffered.readTs, () => buffered.call) : rows.view(),
      });
    },
  };
}
