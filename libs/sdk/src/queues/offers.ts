// What a worker does with the rows that a dispatcher offers. A row is either a message to run, or needs a chore.
import type { Offers } from '@synod/messages';
import {
  decodeRow,
  type Failure,
  type QueueKeys,
  type Row,
  type Steps,
  transitions,
  type Waiting,
} from '@synod/queues';
import { failureOf } from './retries';
import type { Shared } from './shared';
import type { WorkSettings } from './work-options';

/** Row that a dispatcher has offered. It may have changed since, so every write must check it. */
export interface Offered extends Omit<Waiting, 'row'> {
  /** Message; undefined if the row is none. */
  readonly row: Row | undefined;
}

/** Write that an offered row needs in place of a handler. */
export interface Chore {
  readonly transition: () => Steps<boolean>;
  /** Attempt that the chore fails, because its worker has fallen silent. */
  readonly lapse?: { readonly row: Row; readonly error: string; readonly failure: Failure };
}

/** Returns the rows of the offers. Reads those that came without a value, and leaves them out if they have changed. */
export async function readOffers(
  { store }: Shared,
  { offers, fence }: Offers,
  signal: AbortSignal,
): Promise<Offered[]> {
  const reads = offers.map(async ({ key, version, value }): Promise<Offered[]> => {
    const read = value === undefined ? await store.kv.getEntry(key, { signal }) : { value, version };
    if (read?.version !== version) return [];
    return [{ key, version, value: Buffer.from(read.value), row: decodeRow(read), fence }];
  });
  return (await Promise.all(reads)).flat();
}

export function isWaiting(keys: QueueKeys, offered: Offered): offered is Waiting {
  return offered.row !== undefined && offered.row.lease === undefined && !isDeadLetter(keys, offered);
}

/** Returns the chore for a row that is no waiting message. */
export function choreOf({ producer, ports }: Shared, keys: QueueKeys, offered: Offered, settings: WorkSettings): Chore {
  const { row } = offered;
  if (isDeadLetter(keys, offered)) return { transition: () => transitions.removeIfUnchanged(keys, offered) };
  if (row === undefined)
    return { transition: () => transitions.deadLetterForeignRow(keys, offered, producer.name(undefined)) };
  const error = `the worker did not renew its lease within ${row.lease?.ms} ms: its process died, was blocked or was cut off`;
  const failure = failureOf(row, error, settings, ports.random);
  return { transition: () => transitions.expire(keys, { ...offered, row }, failure), lapse: { row, error, failure } };
}

function isDeadLetter(keys: QueueKeys, { key }: Offered): boolean {
  return key.indexOf(keys.dead) === 0;
}
