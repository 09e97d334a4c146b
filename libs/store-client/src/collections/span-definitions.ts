import { collectionPrefix, type Span } from '@synod/messages';
import { boundAt, decodeDefinition, type Definition } from '@synod/records';
import { callWithin, type Clock, SynodError } from '@synod/runtime';
import type { StoreClient } from '../store-client';

/** Time limit for the reads. Operators look at the shards most when some are down. */
const READ_US = 2_000_000;

/** Reads the definitions that name the indexes at the ends of spans. Leaves out those that the caller may not read, or that come too late. */
export async function definitionsAt(
  store: Pick<StoreClient, 'firstPage'>,
  spans: readonly Span[],
  clock: Clock,
): Promise<Map<string, Definition>> {
  const bounds = spans.flatMap(({ start, end }) => [boundAt(start), boundAt(end)]);
  const names = new Set(bounds.flatMap((bound) => (bound?.index?.startsWith('#') === true ? bound.collection : [])));
  const call = callWithin(clock, READ_US);
  const definitions = new Map<string, Definition>();
  const read = async (name: string): Promise<void> => {
    const start = collectionPrefix(name);
    try {
      const range = { start, end: Buffer.concat([start, Buffer.alloc(1)]) };
      const [row] = (await store.firstPage(range, { limit: 1, nextCall: () => call })).rows;
      if (row !== undefined) definitions.set(name, decodeDefinition(name, row.value));
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
    }
  };
  await Promise.all([...names].map(read));
  return definitions;
}
