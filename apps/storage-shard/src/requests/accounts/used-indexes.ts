import { clipped } from '@synod/accounts';
import { definitionKeyOf, ORDERED_PREFIX, type ScanRange } from '@synod/messages';
import { indexPlace, type Plan, recordsOrIndexOf } from '@synod/records';
import { prefixEnd } from '@synod/runtime';

/** Number of collections whose used indexes a node remembers. */
const COLLECTIONS_MAX = 10_000;
/** Number of entries for each collection, which has at most 64 indexes at a time. */
const IDS_MAX = 256;

/** Indexes that queries have read at this node since its start. */
export class UsedIndexes {
  /**
   * Indexes by the stored name of their collection, each as its id and its name with a space between. A collection that is dropped and
   * declared again reuses the ids. A list does not tell the name, which is then empty.
   */
  private readonly ids = new Map<string, Set<string>>();
  /** Whether some were left out for lack of room. */
  isIncomplete = false;

  constructor(readonly sinceUs: number) {}

  addPlan(collection: string, { sources }: Plan): void {
    for (const { index } of sources)
      if (index !== undefined) this.add(collection, `${index.id} ${clipped(index.name)}`);
  }

  /** Notes a list that stays within one index, as a query in a transaction does. A backup or a check goes beyond it. */
  addRange({ start, end }: ScanRange): void {
    const length = definitionKeyOf(start)?.length;
    const id = length === undefined ? undefined : recordsOrIndexOf(Buffer.concat([start, Buffer.alloc(1)]), length);
    if (length === undefined || typeof id !== 'number' || end.length === 0) return;
    if (end.compare(prefixEnd(start.subarray(0, length + indexPlace(id).length)) as Buffer) <= 0)
      this.add(start.toString('utf8', ORDERED_PREFIX.length, length - 1), `${id} `);
  }

  list(): { readonly collection: string; readonly id: number; readonly name: string }[] {
    return [...this.ids].flatMap(([collection, ids]) =>
      [...ids].map((id) => ({ collection, id: parseInt(id), name: id.slice(id.indexOf(' ') + 1) })),
    );
  }

  private add(collection: string, id: string): void {
    const ids = this.ids.get(collection);
    if (ids?.has(id) === true) return;
    if ((ids?.size ?? 0) >= IDS_MAX || (ids === undefined && this.ids.size >= COLLECTIONS_MAX))
      this.isIncomplete = true;
    // The copy is needed, because a slice keeps its whole request in memory.
    else if (ids === undefined) this.ids.set(Buffer.from(collection).toString(), new Set([id]));
    else ids.add(id);
  }
}
