import type { Row } from '@synod/messages';
import type { Edit, Fields, Replacement, RowView } from '@synod/records';
import { type Call, SynodError, UNLIMITED, waitFor } from '@synod/runtime';
import { type BufferedTransaction, LateView, readNewest, SnapshotView, TransactionRows } from '@synod/store-client';
import type { ReadOptions } from '../api/transactions';
import { OpenTransaction } from '../store/transactions';
import { type Context, hasKind } from './context';
import { type Increment, incrementAlone } from './writes/increment';
import { type Insert, insertTogether, newestRow, writeAlone } from './writes/single-write';

/** Place where the calls of a collection run: each by itself, or all in one transaction. */
export interface Scope {
  /** Runs one call of the application. */
  run<T>(work: () => Promise<T>): Promise<T>;
  get(key: Buffer, call: Call, options: ReadOptions): Promise<Row | undefined>;
  /** Reads rows from one snapshot. */
  getMany(keys: readonly Buffer[], call: Call, options: ReadOptions): Promise<(Row | undefined)[]>;
  /** Refuses a deadline of the caller that would come early. Returns a promise only if it must ask for the time. */
  checkDeadline(deadline: bigint, call: Call): Promise<void> | undefined;
  edit(edit: Edit, call: Call): Promise<Replacement | undefined>;
  insertMany(edits: readonly Insert[], call: Call): Promise<unknown>;
  increment(increment: Increment, call: Call): Promise<Fields>;
  /** Runs a query that has one result. `read` may run twice. */
  query<T>(nextCall: () => Call, read: (view: RowView) => Promise<T>): Promise<T>;
  /** Returns the rows for a loop. */
  open(nextCall: () => Call): Promise<{ readonly view: RowView; readonly close?: () => void }>;
  /** Reads another collection from the snapshot of a view that `open` has returned. */
  beside<T>(other: Context, view: RowView, read: (view: RowView) => Promise<T>): Promise<T>;
}

export interface TransactionScope extends Scope {
  /** Edits different records, all or none. */
  editAll(edits: readonly Edit[], call: Call): Promise<(Replacement | undefined)[]>;
}

export function ownScope(context: Context): Scope {
  const { store } = context;
  const refuseLock = ({ lock }: ReadOptions): void => {
    if (lock === true) throw context.layout.error('invalid-argument', 'lock needs a transaction; use in(tx)');
  };
  return {
    run: (work) => work(),
    get(key, call, options) {
      refuseLock(options);
      return newestRow(context, key, call);
    },
    async getMany(keys, call, options) {
      refuseLock(options);
      const { view, close } = await this.open(() => call);
      return (await view.read(keys).finally(close)).map((row) => (row && view.hides?.(row) === true ? undefined : row));
    },
    checkDeadline(deadline, call) {
      const { futureTimes } = store;
      if (!futureTimes.isRecent) return futureTimes.refresh(call).then(() => futureTimes.checkDeadline(deadline));
      futureTimes.checkDeadline(deadline);
      return undefined;
    },
    edit: (edit, call) => writeAlone(context, edit, call),
    insertMany: (edits, call) => insertTogether(context, edits, call),
    increment: (increment, call) => incrementAlone(context, increment, call),
    async query(nextCall, read) {
      const newest = await readNewest(store, context.layout, nextCall, read);
      if (newest !== undefined) return newest.result;
      const { view, close } = await this.open(nextCall);
      return read(view).finally(close);
    },
    open(nextCall) {
      const view = new LateView(store, nextCall);
      return Promise.resolve({ view, close: view.close });
    },
    beside: (_other, view, read) => read(view),
  };
}

export function transactionScope(context: Context, tx: unknown): TransactionScope {
  const { layout, store, calls, reader } = context;
  if (!(tx instanceof OpenTransaction) || tx.calls !== calls)
    throw layout.error(
      'invalid-argument',
      'in takes a transaction or a snapshot of the connection that opened the collection',
    );
  const { buffered } = tx;
  const rows = new TransactionRows(context, buffered);
  const rowsFor = (call: Call): TransactionRows =>
    call === UNLIMITED ? rows : rowsWithin(context, buffered, () => call);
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
          ...error.details,
          cause: error,
        });
      } finally {
        tx.reading--;
      }
    },
    async get(key, call, options) {
      return (await rowsFor(call).read([key], options))[0];
    },
    getMany(keys, call, options) {
      return rowsFor(call).read(keys, options);
    },
    checkDeadline(deadline) {
      store.futureTimes.checkDeadline(deadline, buffered);
      return undefined;
    },
    insertMany(edits, call) {
      return rowsFor(call).editAll(edits);
    },
    async increment(increment, call) {
      return (await this.edit(increment, call))?.draft?.record as Fields;
    },
    edit(edit, call) {
      return rowsFor(call).edit(edit);
    },
    async query(nextCall, read) {
      return read((await this.open(nextCall)).view);
    },
    open(nextCall) {
      const isLimited = nextCall() !== UNLIMITED;
      return Promise.resolve({
        view: buffered.isReadOnly
          ? new SnapshotView(store.reader, buffered.readTs, () => earlierOf(buffered.call, nextCall()))
          : (isLimited ? rowsWithin(context, buffered, nextCall) : rows).view(),
      });
    },
    beside(other, _view, read) {
      const scope = transactionScope(other, tx);
      return scope.run(() => scope.query(() => UNLIMITED, read));
    },
    editAll: (edits, call) => rowsFor(call).editAll(edits),
  };
}

/** Returns the rows of a transaction, whose reads also keep the limits of one call. */
function rowsWithin(context: Context, buffered: BufferedTransaction, nextCall: () => Call): TransactionRows {
  return new TransactionRows(context, buffered, (reading) =>
    waitFor(context.waits, nextCall(), reading, 'a read of the transaction'),
  );
}

/** Returns the limits of a snapshot, with the deadline of a call if that is earlier. */
function earlierOf(snapshot: Call, { deadlineUs, timeoutUs }: Call): Call {
  return deadlineUs < snapshot.deadlineUs ? { ...snapshot, deadlineUs, timeoutUs } : snapshot;
}
