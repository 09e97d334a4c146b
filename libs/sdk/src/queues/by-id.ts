import { decodePlace, type Place, type QueueKeys, type Row } from '@synod/queues';
import type { CallOptions } from '../api/options';
import type { Snapshot } from '../api/transactions';
import { ALL_RANGES, type Found, readAt, remove, scan } from './found';
import { ID_BYTES_MAX } from './names';
import type { Store, StoreTransaction } from './ports';

/** Shapes of the ids that a producer or a schedule makes up. Their messages have no place, because that would cost a transaction. */
const MADE_UP = /^0[\da-z]{8}[\w-]{12}$|@\d{4}-\d\d-\d\dT[\d:.]{12}Z$/;

/** Finds and cancels the latest message with an id. It reads the whole queue only for a message that the index does not track. */
export class ById {
  /** @param limits returns the signal and the time that the call has left */
  constructor(
    private readonly store: Store,
    private readonly keys: QueueKeys,
    private readonly limits: () => CallOptions,
  ) {}

  async find(now: Snapshot, id: string): Promise<Found | undefined> {
    const [place, memory] = await Promise.all([readPlace(now, this.keys, id), now.get(this.keys.id(id))]);
    const isUnindexed = memory === '' || (memory === undefined && place === undefined && MADE_UP.test(id));
    return isUnindexed ? this.search(now, (row) => row.id === id) : this.follow(now, place);
  }

  /** Returns the message of a place. Old data: a worker of 0.2.1 may have moved the message, and left the place. */
  async follow(now: Snapshot, { name, key = '' }: Partial<Place> = {}): Promise<Found | undefined> {
    if (name === undefined) return undefined;
    return (await readAt(now, this.keys, this.keys.prefix + key, name)) ?? this.search(now, (row) => row.name === name);
  }

  /** Deletes the message unless it runs or is a dead letter, and frees its id. Returns whether it did. */
  async cancel(tx: StoreTransaction, id: string): Promise<boolean> {
    const found = await this.find(tx, id);
    if (found?.state !== 'waiting' && found?.state !== 'delayed') return false;
    await remove(tx, this.keys, found);
    return true;
  }

  /** Scans in a snapshot of its own, because a transaction that writes may scan only one hash tag. `now` then reads the row itself. */
  private async search(now: Snapshot, matches: (row: Row) => boolean): Promise<Found | undefined> {
    const { keys } = this;
    const findLatest = async (all: Snapshot) => {
      let latest: { readonly key: string; readonly row: Row } | undefined;
      for await (const { entry, row } of scan(all, keys, ALL_RANGES))
        if (row !== undefined && matches(row) && row.enqueuedAtMs >= (latest?.row.enqueuedAtMs ?? 0))
          latest = { key: entry.key, row };
      return latest;
    };
    const latest = await this.store.snapshot(findLatest, { ...this.limits(), at: now.timestamp });
    if (latest === undefined) return undefined;
    const { name, dueAtMs = 0 } = latest.row;
    // The transaction itself may have made the message the head of its group.
    return (await readAt(now, keys, latest.key, name)) ?? readAt(now, keys, keys.dueAt(dueAtMs, name), name);
  }
}

/** Returns a message if the index shows that it is the only one with its id. Otherwise the caller must scan. */
export async function findOnly(now: Snapshot, keys: QueueKeys, id: string | undefined): Promise<Found | undefined> {
  if (id === undefined || Buffer.byteLength(id) > ID_BYTES_MAX) return undefined;
  const [place, memory] = await Promise.all([readPlace(now, keys, id), now.get(keys.id(id))]);
  if (place?.name === undefined || place.older > 0 || memory === '') return undefined;
  return readAt(now, keys, keys.prefix + (place.key ?? ''), place.name);
}

export async function readPlace(now: Snapshot, keys: QueueKeys, id: string): Promise<Place | undefined> {
  return decodePlace(await now.get(keys.place(id)));
}
