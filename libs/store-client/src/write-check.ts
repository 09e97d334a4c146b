import type { ShardRouter } from '@synod/routing';
import { callWithin, type Delivery, SynodError } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';

/** Shard that has failed the check of its writes. */
export interface UnwritableShard {
  readonly shard: ShardId;
  readonly reason: string;
}

/** Time limit for one shard. It allows for an election of the shard's leader, or of the oracle. */
const SHARD_TIMEOUT_US = 5_000_000;
/** Time after which no further shard is asked. Otherwise thousands of hanging shards would take minutes. */
const START_US_MAX = 10_000_000;
/** Number of shards that are asked at a time. */
const PARALLEL_MAX = 256;

/**
 * Has the leader of each shard take a timestamp and log a command that changes no key. Ends within 15 s.
 * @returns the shards that have failed or were not asked in time, in the order of their numbers
 */
export async function unwritableShards(
  router: Pick<ShardRouter, 'send' | 'waits'>,
  shards: readonly ShardId[],
): Promise<UnwritableShard[]> {
  const { clock } = router.waits;
  const lastStartUs = clock.monotonicUs() + START_US_MAX;
  const failed: UnwritableShard[] = [];
  const check = async (shard: ShardId): Promise<void> => {
    const isLate = clock.monotonicUs() >= lastStartUs;
    const reason = isLate
      ? `shard ${shard} was not asked, because others used up the time`
      : await probe(router, shard);
    if (reason !== undefined) failed.push({ shard, reason });
  };
  const remaining = shards.values();
  const work = async (): Promise<void> => {
    for (const shard of remaining) await check(shard);
  };
  await Promise.all(Array.from({ length: PARALLEL_MAX }, work));
  return failed.sort((a, b) => a.shard - b.shard);
}

/** Returns the reason why a shard cannot write; undefined if it can. */
async function probe(router: Pick<ShardRouter, 'send' | 'waits'>, shard: ShardId): Promise<string | undefined> {
  /** Answer in which the leader has named the step that hangs. The later answers of its followers say less. */
  let hang: SynodError | undefined;
  const delivery: Delivery = {
    inDoubt: false,
    failure: undefined,
    isWanted: () => {
      if (delivery.failure?.details.reason === 'time-limit') hang = delivery.failure;
      return true;
    },
  };
  const call = callWithin(router.waits.clock, SHARD_TIMEOUT_US);
  try {
    await router.send({ kind: 'read', shard, keys: [], readTs: 0n, probesWrite: true }, { call, delivery });
    return undefined;
  } catch (error) {
    if (!(error instanceof SynodError)) throw error;
    return (hang ?? error).message;
  }
}
