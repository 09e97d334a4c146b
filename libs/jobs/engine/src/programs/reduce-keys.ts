import type { Groups } from '@synod/kernel';
import type { Results } from '../output/results';
import type { Attempt } from '../attempt/attempt';

/**
 * Calls `reduce` for each key of a cursor, and saves checkpoints between keys. Skips the keys whose results an earlier attempt has saved.
 */
export async function reduceKeys(
  groups: Groups,
  results: Results,
  attempt: Attempt,
  reduce: () => void,
): Promise<void> {
  const saved = results.resumeAfter === undefined ? undefined : Buffer.from(results.resumeAfter, 'base64');
  while (groups.nextKey()) {
    attempt.progress.report();
    if (saved !== undefined && groups.key.compare(saved) <= 0) continue;
    reduce();
    if (results.due) await results.save(groups.key.toString('base64'));
  }
  attempt.counters['reduce-groups'] = groups.keys;
  attempt.counters['reduce-input-pairs'] = groups.pairs;
}
