import { encodeDraft, type PlannedWrite, plannedWrite } from '@synod/records';
import { SynodError, UNLIMITED } from '@synod/runtime';
import { type BatchTask, BatchWriter } from '@synod/store-client';
import { expiryOf } from '../../store/values';
import type { Context } from '../context';
import { beginSteps } from '../options';

/** Record to import. */
export interface NewRecord {
  readonly record: unknown;
  readonly expiresAt?: Date | undefined;
  /** Size of its text. */
  readonly bytes: number;
}

/** Functions that learn the outcome of each batch. `retry` gets the batches in which a record exists, or breaks a rule. */
export type InsertTask<Item> = Pick<BatchTask<Item>, 'written' | 'retry'>;

/** Writes any number of records in batches that assume their absence. Await each call before the next. */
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

  private planOf({ record, expiresAt }: Item): PlannedWrite | undefined {
    const { context } = this;
    // The application's code runs in `retry`. The commands that import have none.
    if (context.schema !== undefined || context.derive !== undefined) return undefined;
    try {
      const expiry = expiresAt === undefined ? {} : expiryOf({ expiresAt });
      if (expiry.deadline !== undefined) context.store.futureTimes.checkDeadline(expiry.deadline);
      const draft = encodeDraft(context.layout, context.declared, record);
      return plannedWrite(context, draft.place, undefined, { draft, expiry });
    } catch (error) {
      // `retry` meets the error again, and knows which record to blame.
      if (error instanceof SynodError) return undefined;
      throw error;
    }
  }
}
