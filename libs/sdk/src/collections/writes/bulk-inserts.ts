import type { Expiry, Row } from '@synod/messages';
import { type Draft, type Edit, type Place, type PlannedWrite, plannedWrite } from '@synod/records';
import { SynodError, UNLIMITED } from '@synod/runtime';
import { type BatchTask, BatchWriter, type BufferedTransaction, TransactionRows } from '@synod/store-client';
import { expiryOf } from '../../store/values';
import type { Context } from '../context';
import { beginSteps } from '../options';

/** Record to import. */
export interface NewRecord {
  readonly draft: Draft;
  readonly expiresAt?: Date | undefined;
  /** Size of its text. */
  readonly bytes: number;
}

/** Functions that learn the outcome of each batch. `retry` gets the batches in which a record exists, or breaks a rule. */
export type InsertTask<Item> = Pick<BatchTask<Item>, 'written' | 'retry' | 'explain' | 'isOrdered' | 'endsInOrder'>;

/** Writes any number of records in batches that assume their absence. Runs neither a schema nor `derive`. Await each call before the next. */
export class BulkInserts<Item extends NewRecord> extends BatchWriter<Item> {
  constructor(
    private readonly context: Context,
    task: InsertTask<Item>,
  ) {
    super(context.store.writes, { ...task, nextCall: beginSteps(context, undefined) });
  }

  /** Adds a record. Returns a promise only if the caller must wait. */
  insert(item: Item): Promise<void> | undefined {
    const { futureTimes } = this.context.store;
    const add = (): Promise<void> | undefined => this.add(item, this.planOf(item), item.bytes);
    return item.expiresAt === undefined || futureTimes.isRecent ? add() : futureTimes.refresh(UNLIMITED).then(add);
  }

  /**
   * Runs one transaction that judges different records by their stored rows, and writes those whose outcome is `written`. A record may
   * take a unique value that an earlier one gives up.
   * @returns the outcome of each record
   */
  async transact<Outcome>(
    items: readonly Item[],
    judge: (item: Item, row: Row | undefined) => Outcome | 'written',
  ): Promise<(Outcome | 'written')[]> {
    const { context } = this;
    const work = async (tx: BufferedTransaction): Promise<(Outcome | 'written')[]> => {
      const outcomes: (Outcome | 'written')[] = [];
      const edits = items.map((item, at): Edit => ({
        place: item.draft.place,
        decide: (row) => {
          outcomes[at] = judge(item, row);
          return outcomes[at] === 'written' ? { draft: item.draft, expiry: this.expiryOf(item, tx) } : undefined;
        },
      }));
      const rows = new TransactionRows(context, tx);
      await rows.editAll(edits).catch(async (error: unknown) => {
        if (!(error instanceof SynodError) || error.details.reason !== 'unique-violation') throw error;
        // Nothing is buffered yet, and the transaction has kept the rows that these edits read.
        for (const edit of edits) await rows.edit(edit);
      });
      return outcomes;
    };
    return (await context.store.transactions.run(work)).value;
  }

  /** Returns those of some places that have no record now. */
  async missing(places: readonly Place[]): Promise<Place[]> {
    const { layout, store } = this.context;
    const rows = await Promise.all(places.map((place) => store.direct.get(layout.keyAt(place))));
    return places.filter((_, at) => rows[at]?.value === undefined);
  }

  private planOf(item: Item): PlannedWrite | undefined {
    const { draft } = item;
    try {
      return plannedWrite(this.context, draft.place, undefined, { draft, expiry: this.expiryOf(item) });
    } catch (error) {
      // `retry` meets the error again, and knows which record to blame.
      if (error instanceof SynodError) return undefined;
      throw error;
    }
  }

  private expiryOf({ expiresAt }: Item, tx?: BufferedTransaction): Expiry {
    if (expiresAt === undefined) return {};
    const expiry = expiryOf({ expiresAt });
    this.context.store.futureTimes.checkDeadline(expiry.deadline, tx);
    return expiry;
  }
}
