import { callWithin, type Clock, type Log, pause, SynodError, type Timers, UNLIMITED } from '@synod/runtime';
import { addCursorSecrets, type StoreClient } from '@synod/store-client';

const STEP_US = 30_000_000;
const RETRY_US = { first: 1_000_000, max: 60_000_000 } as const;

/**
 * Old data: waits until the upgrade from release 0.5.0 is finalized, and then gives each collection the secret of its cursors. Every
 * coordinator does so after each start, so that no crash leaves a collection out.
 * @returns promise that resolves when all collections have a secret, or when `stopping` has aborted
 */
export async function sealOlderCollections(
  store: StoreClient,
  ports: { readonly clock: Clock; readonly timers: Timers; readonly log: Log },
  stopping: AbortSignal,
): Promise<void> {
  const wait = (us: number): Promise<void> => pause(ports, { ...UNLIMITED, signal: stopping }, us);
  while (!stopping.aborted && !store.routing.store.supports('sealed-cursors')) await wait(RETRY_US.first);
  for (let retryUs: number = RETRY_US.first; !stopping.aborted; retryUs = Math.min(2 * retryUs, RETRY_US.max)) {
    try {
      return await addCursorSecrets(store, () => callWithin(ports.clock, STEP_US, stopping));
    } catch (error) {
      if (stopping.aborted) return;
      if (!(error instanceof SynodError)) throw error;
      ports.log.info('some collections may still lack the secret of their cursors', { error: error.message });
      await wait(retryUs);
    }
  }
}
