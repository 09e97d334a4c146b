import type { StorePort } from '@synod/engine';
import { Namespace } from '@synod/messages';
import { rangeOf } from '@synod/routing';
import { systemClock, SynodError, systemTimers } from '@synod/runtime';
import { readInParts, type StoreClient } from '@synod/store-client';
import { CollectionSink } from './collection-sink';
import { FencedSink } from './fenced-sink';
import { READ_LIMIT } from './rewrite';
import { queryPages, splitPages } from './split-pages';

const LOOKUP_PAGE_ROWS = 1_000;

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
      const { reader, router } = await connected();
      yield* split.query ? queryPages(reader, split.readTs, split.query) : splitPages(router, systemTimers, split);
    },
    async read(keys, readTs) {
      const { reader } = await connected();
      return (await readInParts(keys, (some) => reader.read(some, readTs, READ_LIMIT))).map(({ value }) => value);
    },
    async scan(prefix, after, readTs) {
      const range = rangeOf({ prefix, ...(after && { after }) });
      const { hidden } = Namespace.ofKey(prefix).keys;
      return (await connected()).reader.scan(range, LOOKUP_PAGE_ROWS, readTs, { ...READ_LIMIT, hidden });
    },
    openSink: async ({ attempt, recordKey, settings: { outputCollection, rewrite, replace } }, { prefix }) =>
      outputCollection === undefined
        ? FencedSink.open(await connected(), systemClock, attempt, prefix, rewrite, recordKey)
        : CollectionSink.open(
            await connected(),
            systemClock,
            attempt,
            { ...outputCollection, replace },
            rewrite,
            recordKey,
          ),
  };
}
