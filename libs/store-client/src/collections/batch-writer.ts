// Many records take the three steps of writes.ts in batches:
//   1. plan    the caller plans each record from its row as listed, or as an insert that assumes its absence
//   2. send    a full batch is one conditional write. The caller plans the next batches meanwhile.
//   3. retry   if a check has failed, the caller's code writes that batch by what it finds, in transactions
import type { PlannedWrite } from '@synod/records';
import type { Call } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import type { Writes } from '../writes';
import { WriteBatch } from './write-batch';

/** Work of a `BatchWriter`. An item is whatever the caller needs to count a record, or to write it again. */
export interface BatchTask<Item> {
  /** Starts the call of one batch. */
  readonly nextCall: () => Call;
  /** Whether each batch is sent only after the one before it has ended. */
  readonly isOrdered?: boolean;
  /**
   * Whether batches end in their order, although several are sent at a time. `retry` then runs only after the earlier batches have been
   * written, and the error is that of the first batch that fails. At most three later batches are written besides.
   */
  readonly endsInOrder?: boolean;
  /** Returns the error to throw for a batch that could not be sent. */
  readonly explain?: (items: readonly Item[], error: unknown) => Error;
  /** Returns a last plan for a batch that is about to be sent, such as that of a progress row; undefined if it needs a transaction. */
  readonly seal?: ((items: readonly Item[]) => Promise<PlannedWrite | undefined>) | undefined;
  /** Notes that a batch was written as planned. A commit across shards reports no version. */
  readonly written: (items: readonly Item[], version: Timestamp | undefined) => void;
  /** Writes a batch whose plan has had no effect. */
  readonly retry: (items: readonly Item[]) => Promise<void>;
}

interface Batch<Item> {
  readonly items: Item[];
  readonly plan: WriteBatch;
  bytes: number;
}

/** Size at which a batch is full. A larger one keeps the shard's other callers waiting for longer. */
export const BATCH = { records: 250, bytes: 512 << 10 } as const;
/** Limits of the batches that have not ended. One batch may exceed the bytes. */
const IN_FLIGHT = { batches: 4, bytes: 2 << 20 } as const;

/**
 * Writes many records of one collection. Each batch is atomic, unless `retry` divides it. A batch waits for the earlier ones that check one of
 * its rows, other than the definition. After an error no further batch is sent, and each call throws that error once all batches have ended.
 * Await each call before the next, and end with `end`.
 */
export class BatchWriter<Item> {
  private open = newBatch<Item>();
  /** Batches in flight, with promises that resolve at their ends. */
  private readonly flying = new Map<Batch<Item>, Promise<unknown>>();
  private failure: { readonly error: unknown } | undefined;
  /** Resolves when all batches so far have ended, and reports whether they were written. Only `endsInOrder` advances it. */
  private allWritten = Promise.resolve(true);

  constructor(
    private readonly writes: Pick<Writes, 'send'>,
    private readonly task: BatchTask<Item>,
  ) {}

  /**
   * Adds a record. Returns a promise only if it has filled a batch.
   * @param plan undefined if the record needs a transaction. Its checks must include the definition.
   * @param heldBytes memory that the item holds, if that may be more than its plan
   */
  add(item: Item, plan: PlannedWrite | undefined, heldBytes = 0): Promise<void> | undefined {
    const { open } = this;
    const bytes = Math.max(heldBytes, plan === undefined ? 0 : bytesOf(plan));
    const fits = open.bytes + bytes <= BATCH.bytes && (plan === undefined || open.plan.hasRoomFor(plan));
    if (!fits && open.items.length > 0) return this.flush().then(() => this.add(item, plan, heldBytes));
    open.items.push(item);
    open.plan.add(plan);
    open.bytes += bytes;
    return open.items.length >= BATCH.records ? this.flush() : undefined;
  }

  /** Sends the records so far, as soon as there is room. Does not wait for their outcome. */
  async flush(): Promise<void> {
    const batch = this.open;
    this.open = newBatch();
    if (batch.items.length > 0) {
      for (const [earlier, ended] of this.flying)
        if (this.isFullFor(batch) || batch.plan.dependsOn(earlier.plan)) await ended;
      if (this.failure === undefined) this.start(batch);
    }
    if (this.failure !== undefined) await this.settle();
  }

  /** Sends the records so far, and waits until all are written. The writer can be used further. */
  async end(): Promise<void> {
    await this.flush();
    await this.settle();
  }

  /** Waits for the batches in flight, and throws the first error. A caller that gives up needs this for its final counts. */
  async settle(): Promise<void> {
    await Promise.all(this.flying.values());
    if (this.failure !== undefined) throw this.failure.error;
  }

  private isFullFor(next: Batch<Item>): boolean {
    const bytes = this.flying.keys().reduce((sum, batch) => sum + batch.bytes, next.bytes);
    return this.task.isOrdered === true || this.flying.size >= IN_FLIGHT.batches || bytes > IN_FLIGHT.bytes;
  }

  private start(batch: Batch<Item>): void {
    const earlier = this.allWritten;
    const ended = this.commit(batch, earlier)
      .then(
        () => earlier,
        async (error: unknown) => {
          this.failure ??= { error };
          // A later batch may have failed sooner.
          if (this.task.endsInOrder === true && (await earlier)) this.failure = { error };
          return false;
        },
      )
      .finally(() => this.flying.delete(batch));
    this.flying.set(batch, ended);
    if (this.task.endsInOrder === true) this.allWritten = ended;
  }

  private async commit({ items, plan }: Batch<Item>, earlier: Promise<boolean>): Promise<void> {
    const { task } = this;
    if (task.seal !== undefined) plan.add(await task.seal(items));
    if (plan.isEmpty) return task.written(items, undefined);
    const mutation = plan.mutation();
    const fail = (error: unknown): never => {
      throw task.explain?.(items, error) ?? error;
    };
    const sent = mutation && (await this.writes.send(mutation, task.nextCall()).catch(fail));
    if (sent?.outcome === 'written') return task.written(items, sent.version);
    if (await earlier) await task.retry(items);
  }
}

function newBatch<Item>(): Batch<Item> {
  return { items: [], plan: new WriteBatch(), bytes: 0 };
}

function bytesOf({ checks, writes }: PlannedWrite): number {
  let bytes = 0;
  for (const { key } of checks) bytes += key.length;
  for (const { key, value } of writes) bytes += key.length + (value?.length ?? 0);
  return bytes;
}
