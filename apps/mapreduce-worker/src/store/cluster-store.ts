import type { StoreClient } from '@synod/routing';
import type { StorePort } from '@synod/engine';
import { systemClock, SynodError, systemTimers } from '@synod/runtime';
import { FencedSink } from './fenced-sink';
import { splitPages } from './split-pages';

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
    openSink: async ({ attempt }, { prefix }) => FencedSink.open(await connected(), systemClock, attempt, prefix),
  };
}
