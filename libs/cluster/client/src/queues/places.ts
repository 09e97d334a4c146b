import { parseRecord, type QueueKeys, type Row } from '@synod/queues';
import { FORMATS } from '@synod/runtime';
import type { Snapshot } from '../api/transactions';
import type { StoreTransaction } from '../store/transactions';

// The index from an id to the key of its message. A worker of an earlier release moves and deletes messages without it, so a reader must
// verify the place that it gets.

/** Value that remembers the id of an indexed message. Earlier releases write an empty value, and no place. */
export const INDEXED = 'indexed';

/** Row of the index. It exists while any indexed message has the id. */
export interface Place {
  /** `Row.name` of the latest message with the id; undefined if that message is gone. */
  readonly name?: string | undefined;
  /** Key of that message, without the prefix of its queue. */
  readonly key?: string | undefined;
  /** Number of earlier messages with the id that still exist. It may be too high. */
  readonly older: number;
}

export function decodePlace(value: string | undefined): Place | undefined {
  return value === undefined ? undefined : (parseRecord(value) as Place | undefined);
}

export function encodePlace({ name, key, older }: Place): string {
  return JSON.stringify({ format: FORMATS.queueRows, name, key, older });
}

export async function readPlace(now: Pick<Snapshot, 'get'>, keys: QueueKeys, id: string): Promise<Place | undefined> {
  return decodePlace(await now.get(keys.place(id)));
}

/** Makes a new message the latest of its id, and returns its row. The caller must then add the row to the queue. */
export async function withPlace(tx: StoreTransaction, keys: QueueKeys, row: Row): Promise<Row> {
  const { name, older = 0 } = (await readPlace(tx, keys, row.id)) ?? {};
  tx.put(keys.place(row.id), encodePlace({ name: row.name, older: name === undefined ? older : older + 1 }));
  return { ...row, indexed: true };
}

/** Records the new key of a message. */
export async function movePlace(tx: StoreTransaction, keys: QueueKeys, row: Row, key: string): Promise<void> {
  const place = row.indexed && (await readPlace(tx, keys, row.id));
  if (place?.name === row.name)
    tx.put(keys.place(row.id), encodePlace({ ...place, key: key.slice(keys.prefix.length) }));
}

/** Records that a message is gone. */
export async function dropPlace(tx: StoreTransaction, keys: QueueKeys, row: Row): Promise<void> {
  const place = row.indexed && (await readPlace(tx, keys, row.id));
  if (place === undefined) return;
  const rest: Place =
    place.name === row.name ? { older: place.older } : { ...place, older: Math.max(0, place.older - 1) };
  if (rest.name === undefined && rest.older === 0) tx.delete(keys.place(row.id));
  else tx.put(keys.place(row.id), encodePlace(rest));
}
