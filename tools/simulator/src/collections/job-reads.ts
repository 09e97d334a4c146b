import type { QueryOrder } from '@synod/engine';
import { type Fields, recordOf, recordsPrefix } from '@synod/records';
import type { StoreClient } from '@synod/store-client';
import { InputSurvey } from '../../../../apps/mapreduce-master/src/store/input-survey';
import { queryOrder } from '../../../../apps/mapreduce-worker/src/orders-from-master';
import { queryPages } from '../../../../apps/mapreduce-worker/src/store/split-pages';

export interface JobRead {
  readonly collection: string;
  readonly condition: string;
  readonly readTs: bigint;
  readonly splitBytes: number;
}

/** Plans a query as a master does, and reads it as the workers do. Returns the records of each split. */
export async function readAsJob(store: StoreClient, read: JobRead): Promise<Fields[][]> {
  const { collection, condition, readTs, splitBytes } = read;
  const rows = { prefix: Buffer.from(recordsPrefix(collection)), readTs, token: undefined, condition };
  const bytesOf = (text: unknown): Buffer => Buffer.from(text as string, 'base64');
  const records: Fields[][] = [];
  for (const { split } of await new InputSurvey(store.router, store.routing, rows).splits(() => splitBytes)) {
    const { choice = [], after, through } = split.store?.query ?? {};
    const received = { collection, choice, after: bytesOf(after), through: bytesOf(through) };
    records.push(await recordsOf(store, readTs, queryOrder(received, condition)));
  }
  return records;
}

async function recordsOf({ reader }: StoreClient, readTs: bigint, order: QueryOrder): Promise<Fields[]> {
  const records: Fields[] = [];
  for await (const { bytes, bounds } of queryPages(reader, readTs, order)) {
    const slice = (at: number): Buffer => bytes.subarray(bounds[at], bounds[at + 1]);
    for (let at = 0; at < bounds.length; at += 4) records.push(recordOf({ key: slice(at), value: slice(at + 2) }));
  }
  return records;
}
