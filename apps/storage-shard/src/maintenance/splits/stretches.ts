import { withMaintenanceSnapshot } from '@synod/runtime';
import { sampleKeys } from '@synod/table-engine';
import { keyText } from '../../state/rows/key-text';
import type { Stretch } from './cuts';
import type { LedShard } from './led-shard';

/** Number of samples in data of the split size. The estimate of that size then has a standard error of at most 1.6 %. */
const SAMPLES = 4_096;
/** Number of samples in a shard whose files are far larger than the split size. */
const SAMPLES_MAX = 8 * SAMPLES;
/** Number of samples between two rests. Each may read a few blocks from the disk. */
const STEP_SAMPLES = 64;

/**
 * Returns the live keys of a shard as stretches, in order. Each is estimated from one sampled key.
 * @param storedBytes size of the shard with all its garbage
 */
export function stretchesOf(led: LedShard, splitBytes: number, storedBytes: number): Promise<Stretch[]> {
  const { store, keys } = led.host.stateMachine.rows;
  const strideBytes = Math.max(splitBytes / SAMPLES, storedBytes / SAMPLES_MAX);
  return withMaintenanceSnapshot(store, keys.whole, async (snapshot) => {
    const stretches: Stretch[] = [];
    let count = 0;
    for await (const sample of sampleKeys(keys.versions, snapshot, strideBytes)) {
      if (++count % STEP_SAMPLES === 0) await led.rest();
      if (sample !== undefined)
        stretches.push({ start: keyText(sample.key), bytes: sample.bytes, writtenTs: sample.version });
    }
    return stretches.sort((a, b) => (a.start < b.start ? -1 : 1));
  });
}
