import type { Collection } from '../api/collections';
import type { AnyRecord, CollectionDeclaration } from '../api/declarations';
import { MemoryClient } from './memory-client';

/** Client with shorthands for the tests of collections. */
export class MemoryCollections extends MemoryClient {
  /** Declares the collection `things` with the key `id`, and stores records in it. */
  readonly things = async (
    declaration: Partial<CollectionDeclaration<unknown>> = {},
    records: readonly AnyRecord[] = [],
  ): Promise<Collection> => {
    const things = await this.synod.collection('things', { key: ['id'], ...declaration } as never);
    await Promise.all(records.map((record) => things.put(record)));
    return things;
  };

  readonly sleep = (ms: number): Promise<void> => new Promise((resolve) => void this.time.after(ms * 1_000, resolve));
}

/** Returns a test that runs with a new client, on simulated time. */
export function inMemory(test: (client: MemoryCollections) => Promise<void>, pageRows?: number): () => Promise<void> {
  return () => {
    const client = new MemoryCollections(pageRows);
    return client.time.until(test(client), 3_600_000_000);
  };
}

/** Returns records whose fields `id` and `n` count from 0. */
export function numbered(count: number): AnyRecord[] {
  return Array.from({ length: count }, (_, id) => ({ id, n: id }));
}
