import type { Write } from '@synod/messages';
import {
  asDropping,
  decodeDefinition,
  type Definition,
  encodeDefinition,
  HIGHEST,
  type Layout,
  NULL,
} from '@synod/records';
import { UNLIMITED } from '@synod/runtime';
import { BatchWriter, dropRange, type StoreClient, writeConditionally } from '@synod/store-client';
import type { Timestamp } from '@synod/two-phase-commit';

/**
 * Sole right to fill a collection. Its definition has the mark `restoring`, which keeps applications out. Each write checks the version of
 * that definition, so no delayed write lands after the end of the restore, after a drop, or after another restore has taken over.
 */
export class Reservation {
  private constructor(
    private readonly store: StoreClient,
    private readonly layout: Layout,
    private readonly version: Timestamp,
    /** Whether the name belonged to an unfinished restore. */
    readonly tookOver: boolean,
  ) {}

  /**
   * Reserves a name that is free, or that belongs to an unfinished restore. Deletes the rows of that restore: they may be of another moment.
   * @throws {SynodError} `already-exists` if a collection has the name
   */
  static async take(store: StoreClient, layout: Layout, definition: Definition): Promise<Reservation> {
    const { prefix: key } = layout;
    await store.spans.found(key);
    const { value: tookOver, ts } = await store.transactions.run(async (tx) => {
      const stored = await tx.get(key);
      checkFree(layout, stored && decodeDefinition(layout.name, stored));
      tx.write({ key, value: encodeDefinition({ ...definition, restoring: true }) });
      return stored !== undefined;
    });
    // The drop ends below the new definition, because this restore writes under it.
    if (tookOver) await dropRange(store, { start: layout.keyAt(NULL), end: layout.keyAt(HIGHEST) }, ts - 1n);
    return new Reservation(store, layout, ts, tookOver);
  }

  /**
   * Writes rows in any order.
   * @throws {SynodError} `failed-precondition` if the reservation is lost
   */
  async write(rows: readonly Write[]): Promise<void> {
    const { store, layout, version } = this;
    const checks = [{ key: layout.prefix, version }];
    const retry = async (writes: readonly Write[]): Promise<void> => {
      const { key } = writes[0] as Write;
      const { outcome } = await writeConditionally(store, { kind: 'conditional', key, checks, writes });
      if (outcome !== 'written')
        throw layout.error('failed-precondition', 'another restore has taken it over, or it was dropped meanwhile');
    };
    const batches = new BatchWriter<Write>(store.writes, {
      nextCall: () => UNLIMITED,
      written: () => undefined,
      retry,
    });
    // A batch whose rows lie on one shard needs no commit across shards.
    for (const ofShard of Map.groupBy(rows, ({ key }) => store.routing.shardOf(key)).values()) {
      for (const row of ofShard) {
        const waiting = batches.add(row, { checks, writes: [row] });
        if (waiting !== undefined) await waiting;
      }
      await batches.flush();
    }
    await batches.end();
  }

  /** Opens the collection to applications, and ends the reservation. */
  publish(definition: Definition): Promise<void> {
    return this.write([{ key: this.layout.prefix, value: encodeDefinition(definition) }]);
  }
}

export function bytesOf({ key, value }: Write): number {
  return key.length + (value?.length ?? 0);
}

/** Returns the definition that a collection has in the cluster, whatever its state. */
export async function storedDefinition(store: StoreClient, { name, prefix }: Layout): Promise<Definition | undefined> {
  if (!(await store.spans.exists())) return undefined;
  const { value } = await store.direct.get(prefix);
  return value && decodeDefinition(name, value);
}

/** @throws {SynodError} `already-exists` unless a restore may take the name */
export function checkFree(layout: Layout, stored: Definition | undefined): void {
  if (stored === undefined || stored.restoring) return;
  const problem = stored.dropping
    ? `it is being dropped; finish that with "synod collection drop ${layout.name}", or`
    : 'it exists, and a restore never overwrites a collection;';
  throw layout.error('already-exists', `${problem} choose another name with --as`);
}

/** Stops an unfinished restore, and leaves a collection that `drop()` removes. Does nothing to any other collection. */
export async function abandonRestore(store: StoreClient, { name, prefix: key }: Layout): Promise<void> {
  await store.transactions.run(async (tx) => {
    const value = await tx.get(key);
    const stored = value && decodeDefinition(name, value);
    if (stored?.restoring) tx.write({ key, value: encodeDefinition(asDropping(stored)) });
  });
}
