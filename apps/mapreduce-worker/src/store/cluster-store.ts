import { rangeOf, type StoreClient } from '@synod/routing';
import type { StorePort } from '@synod/engine';
import { systemClock, SynodError, systemTimers } from '@synod/runtime';
import { FencedSink } from './fenced-sink';
import { splitPages } from './split-pages';

/** Limits of one request for lookups. The time is long enough for the election of a shard's leader. */
const LOOKUP = { keysMax: 1_000, pageRows: 1_000, timeoutUs: 30_000_000 } as const;

/**
 * Returns the interface through which an executor uses the store. The interface connects on first use. If connecting fails, the next use
 * tries again.
 */
export function clusterStore(connect: () => Promise<StoreClient>): StorePort {
  let client: StoreClient | undefined;
  const connected = async (): Promise<StoreClient> =>
    (client ??= await connect().catch((cause: Error) => {
      // A wrong setting of this worker must not fail the job.
      throw new SynodError('unavailable', `cannot connect to the store: ${cause.message}`, { cause });
    }));
  return {
    async *pages(split) {
      yield* splitPages((await connected()).router, systemTimers, split);
    },
    read: async (keys, readTs) => readValues(await connected(), keys, readTs),
    async scan(prefix, after, readTs) {
      const range = rangeOf({ prefix, ...(after && { after }) });
      return (await connected()).reader.scan(range, LOOKUP.pageRows, readTs, { timeoutUs: LOOKUP.timeoutUs });
    },
    openSink: async ({ attempt }, { prefix }) => FencedSink.open(await connected(), systemClock, attempt, prefix),
  };
}

/** Reads keys in one request for each shard. Divides the keys if they are too many, or if a shard finds their values too large together. */
async function readValues(
  client: StoreClient,
  keys: readonly Buffer[],
  readTs: bigint,
): Promise<(Buffer | undefined)[]> {
  if (keys.length <= LOOKUP.keysMax) {
    try {
      return (await client.reader.read(keys, readTs, { timeoutUs: LOOKUP.timeoutUs })).map(({ value }) => value);
    } catch (error) {
      if (keys.length === 1 || !(error instanceof SynodError) || error.kind !== 'invalid-argument') throw error;
    }
  }
  const half = keys.length >> 1;
  const first = await readValues(client, keys.slice(0, half), readTs);
  return [...first, ...(await readValues(client, keys.slice(half), readTs))];
}
