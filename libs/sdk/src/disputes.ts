import type { DisputedRow, DisputePage, Ruling } from '@synod/messages';
import type { Timers } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import type { ShardRouter } from '@synod/routing';

/** Interval between two looks at a shard that is comparing or settling. */
const POLL_US = 250_000;
/** Time limit for a ruling. The leader reads all disputed rows before it answers. */
const RULING_US = 30_000_000;

/** Returns the phase of a shard's dispute, and a page of its rows. */
export function readDispute(
  router: ShardRouter,
  shard: ShardId,
  start: Buffer = Buffer.alloc(0),
): Promise<DisputePage> {
  return router.send({ kind: 'show-dispute', shard, start });
}

/** Yields the rows of a page and of all pages that follow. */
export async function* disputedRows(
  router: ShardRouter,
  shard: ShardId,
  first: DisputePage,
): AsyncGenerator<DisputedRow> {
  for (let page = first; ; page = await readDispute(router, shard, page.resume)) {
    yield* page.rows;
    if (page.resume === undefined) return;
  }
}

/**
 * Names the right copy of a shard's disputed rows, and waits until the shard has given that copy to its replicas. A shard finishes a
 * settlement even if the caller goes away.
 * @returns the dispute that remains
 * @throws {SynodError} `failed-precondition` if the node's copy settles nothing; `unavailable` if the shard has no leader
 */
export async function settleDispute(
  { router, timers }: { readonly router: ShardRouter; readonly timers: Timers },
  shard: ShardId,
  ruling: Ruling,
): Promise<DisputePage> {
  const awaitRest = async (): Promise<DisputePage> => {
    for (;;) {
      const page = await readDispute(router, shard);
      if (page.phase === 'none' || page.phase === 'open') return page;
      await new Promise<void>((resolve) => timers.after(POLL_US, resolve));
    }
  };
  await awaitRest();
  await router.send({ kind: 'settle-dispute', shard, ...ruling }, { timeoutUs: RULING_US });
  return awaitRest();
}
