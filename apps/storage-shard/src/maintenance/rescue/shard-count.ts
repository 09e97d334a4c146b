import { SLOT_COUNT, shardOf } from '@synod/consistent-hashing';
import { SynodError } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import type { ShardCopy } from './shard-copy';

/** Number of keys to examine in each shard. One key decides, except in shard 0, where each key halves the chance of an open question. */
const SAMPLED_KEYS = 64;
const SHARD_COUNTS = Array.from({ length: Math.log2(SLOT_COUNT) + 1 }, (_, exponent) => 2 ** exponent);

/**
 * Returns the number of shards of the lost cluster. Folders do not record the number, but a key's shard depends on it.
 * @param highestShard highest shard that is known to exist
 * @param given number that the operator has named
 * @throws {SynodError} `failed-precondition` if the keys allow several numbers, or contradict `given`
 */
export async function shardCountOf(
  copies: readonly ShardCopy[],
  highestShard: ShardId,
  given: number | undefined,
): Promise<number> {
  let counts = SHARD_COUNTS.filter((count) => count > highestShard);
  for (const copy of copies) {
    let sampled = 0;
    for await (const key of copy.keysChangedAfter(0n)) {
      counts = counts.filter((count) => shardOf(key, count) === copy.shard);
      if (counts.length <= 1 || ++sampled === SAMPLED_KEYS) break;
    }
    if (counts.length <= 1) break;
  }
  const [fewest] = counts;
  if (fewest === undefined) throw new SynodError('corrupt', 'the keys in the folders fit no number of shards');
  if (given === undefined ? counts.length === 1 : counts.includes(given)) return given ?? fewest;
  const possible = counts.length === 1 ? `${fewest}` : `a power of two from ${fewest} to ${counts.at(-1)}`;
  throw new SynodError(
    'failed-precondition',
    given === undefined
      ? `the folders have too few keys to show the number of shards, which is ${possible}; name it with --shards (a cluster has 16 by default)`
      : `--shards is ${given}, but the number of shards in these folders is ${possible}`,
  );
}
