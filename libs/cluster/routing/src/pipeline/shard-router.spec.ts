import { STORE_VERSION, STORE_VERSIONS } from '@synod/runtime';
import { MemoryNodes } from '../testing/memory-nodes';

const FEATURE = STORE_VERSIONS.at(-1)!.features[0]!;

function duringUpgrade() {
  const cluster = new MemoryNodes();
  cluster.finalizeUpgrade(STORE_VERSION - 1);
  const { router, routing } = cluster.client();
  return { cluster, routing, call: () => cluster.time.until(router.require(FEATURE, 'a new call', {})) };
}

it('a call that needs a later store version is refused until the upgrade is finalized', async () => {
  const { cluster, call } = duringUpgrade();
  await expect(call()).rejects.toMatchObject({
    kind: 'failed-precondition',
    message: 'a new call needs a finished upgrade; run "synod upgrade finalize"',
  });
  cluster.finalizeUpgrade();
  await expect(call()).resolves.toBeUndefined();
});

it('a call is not refused because the cache has missed the end of the upgrade', async () => {
  const { cluster, routing, call } = duringUpgrade();
  await cluster.time.until(routing.ready());
  routing.store.close();
  cluster.finalizeUpgrade();
  await expect(call()).resolves.toBeUndefined();
  expect(routing.store.supports(FEATURE)).toBe(false);
});
