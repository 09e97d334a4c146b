import type { PointReader, PointSnapshot, SampledEntry } from '@synod/runtime';
import { TAG, tagOf } from '../version-row';
import type { Versions } from '../versions';
import { picksOf } from './pieces';

/** Live key that stands for others in an estimate. */
export interface SampledKey {
  readonly key: Buffer;
  readonly version: bigint;
  /** Estimated size of the keys and newest values for which it stands. */
  readonly bytes: number;
}

/**
 * Yields about one live key for each `strideBytes` of keys and newest values, in any order, and each at most once. Yields undefined for a
 * pick that does not count, such as an old version, a deletion, or a key outside the window.
 */
export async function* sampleKeys(
  versions: Versions,
  snapshot: PointSnapshot,
  strideBytes: number,
): AsyncGenerator<SampledKey | undefined> {
  // A row does not tell the size of its large value, so such keys are picked by their values.
  for (const range of [versions.shownRange(Buffer.alloc(0), undefined), versions.keys.valuesRange()])
    for await (const entry of picksOf(snapshot, range, strideBytes))
      yield entry && liveKeyOf(versions, snapshot, entry);
}

/** Returns undefined if the picked row holds no newest value. */
export function liveKeyOf(
  versions: Versions,
  reader: PointReader,
  { key: stored, valueBytes, weight }: SampledEntry,
): SampledKey | undefined {
  const place = versions.keys.parse(stored);
  if (place === undefined || !versions.shows(place.key)) return undefined;
  const { table, key } = place;
  const row = versions.newestRow(reader, key);
  if (row === undefined) return undefined;
  const version = row.readBigInt64BE();
  if (table === 'values' ? version !== place.version : tagOf(row) !== TAG.inline) return undefined;
  const size = table === 'values' ? valueBytes : (versions.decode(reader, key, row).value as Buffer).length;
  return { key, version, bytes: weight * (key.length + size) };
}
