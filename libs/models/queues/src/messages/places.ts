import { FORMATS } from '@synod/runtime';
import { parseRecord, type QueueKeys, type Row } from '../layout';
import { erase, put, readText, type Steps, type Stored } from './steps';

// The index from an id to the key of its message. Old data: workers of 0.2.1 moved and deleted messages without it, so a reader must
// verify the place that it gets.

/** Value that remembers the id of an indexed message. Old data: release 0.2.1 wrote an empty value, and no place. */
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

/** Returns the place that was written together with a row, at the same version, if the row is marked `sole`. */
export function knownPlace(keys: QueueKeys, { key, version, row }: Stored & { readonly row: Row }): Stored[] {
  if (row.sole !== true) return [];
  const value = encodePlace({ name: row.name, key: key.toString().slice(keys.prefix.length), older: 0 });
  return [{ key: Buffer.from(keys.place(row.id)), value: Buffer.from(value), version }];
}

export function* placeOf(keys: QueueKeys, { id }: Row): Steps<Place | undefined> {
  return decodePlace(yield* readText(keys.place(id)));
}

/** Makes a new message the latest of its id. `movePlace` then adds its key. */
export function* addPlace(keys: QueueKeys, row: Row): Steps {
  const { name, older = 0 } = (yield* placeOf(keys, row)) ?? {};
  yield put(keys.place(row.id), encodePlace({ name: row.name, older: name === undefined ? older : older + 1 }));
}

/** Records the new key of a message. */
export function* movePlace(keys: QueueKeys, row: Row, key: string): Steps {
  const place = yield* placeOf(keys, row);
  if (place?.name === row.name)
    yield put(keys.place(row.id), encodePlace({ ...place, key: key.slice(keys.prefix.length) }));
}

/** Records that a message is gone. */
export function* dropPlace(keys: QueueKeys, row: Row): Steps {
  const place = yield* placeOf(keys, row);
  if (place === undefined) return;
  const rest: Place =
    place.name === row.name ? { older: place.older } : { ...place, older: Math.max(0, place.older - 1) };
  if (rest.name === undefined && rest.older === 0) yield erase(keys.place(row.id));
  else yield put(keys.place(row.id), encodePlace(rest));
}
