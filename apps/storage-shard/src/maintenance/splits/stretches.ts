import { TIMESTAMP_MAX } from '@synod/messages';
import { crc32, type PointReader, withSnapshotOf } from '@synod/runtime';
import { keyText } from '../../state/rows/key-text';
import type { Stretch } from './cuts';
import { type LedShard, STEP_BYTES } from './led-shard';

/**
 * Returns the keys of a shard as stretches of about `stretchBytes`. Reads all keys, but only one step's amount of the large values in each
 * stretch. The others count as much as the last one that was read.
 */
export function stretchesOf(led: LedShard, stretchBytes: number): Promise<Stretch[]> {
  const { stateMachine, options } = led.host;
  const { store, keys } = stateMachine.rows;
  const valuesPerSample = Math.ceil(stretchBytes / STEP_BYTES);
  return withSnapshotOf(store, keys.whole, async (snapshot) => {
    const stretches: Stretch[] = [];
    let step = { rows: 0, bytes: 0 };
    let sample: Buffer | undefined;
    const sampled: PointReader = {
      get: (row) => {
        if (sample !== undefined && crc32(row) % valuesPerSample > 0) return sample;
        sample = snapshot.get(row);
        step.bytes += sample?.length ?? 0;
        return sample;
      },
    };
    const all = { start: Buffer.alloc(0), end: undefined, timestamp: TIMESTAMP_MAX };
    for await (const row of keys.versions.newestRows(snapshot, all)) {
      if (++step.rows > options.collectRows || step.bytes >= STEP_BYTES) {
        await led.rest();
        step = { rows: 0, bytes: 0 };
      }
      const key = keys.versions.keyOf(row);
      const { value, version } = keys.versions.versionIn(sampled, { table: 'newest', key }, row.value);
      if (value === undefined) continue;
      let last = stretches.at(-1);
      if (last === undefined || last.bytes >= stretchBytes)
        stretches.push((last = { start: keyText(key), bytes: 0, newestTs: 0n }));
      last.bytes += key.length + value.length;
      if (version > last.newestTs) last.newestTs = version;
    }
    return stretches;
  });
}
