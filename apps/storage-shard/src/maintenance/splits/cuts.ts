import type { Key, Timestamp } from '@synod/two-phase-commit';
import type { Extent } from '../../leader/shard-load';

/** Run of neighbouring keys in a shard. */
export interface Stretch {
  readonly start: Key;
  /** Size of the keys and their newest values. */
  bytes: number;
  newestTs: Timestamp;
}

/** Share of the split size that a shard keeps if its keys only grow. The rest is room for updates. */
const FULL_SHARE = 0.9;
const SAMPLES_MIN = 64;
/** Share of the operations that each side of a cut must get. */
const SIDE_SHARE_MIN = 0.25;
/** Share of the operations that may have keys on both sides. Each of them then needs two-phase commit, which costs several times as much. */
const CROSSING_SHARE_MAX = 0.05;

/**
 * Returns the key at which to cut a shard for its size; undefined if the shard is small enough, or has a single stretch. The cut lies in the
 * middle. But if the upper half was written in the order of its keys, the lower part will not grow any more, and stays nearly full.
 */
export function cutBySize(stretches: readonly Stretch[], splitBytes: number): Key | undefined {
  const total = stretches.reduce((sum, { bytes }) => sum + bytes, 0);
  if (total <= splitBytes) return undefined;
  const upper = stretches.slice(stretches.length >> 1);
  const growsAtEnd = upper.every(({ newestTs }, at) => newestTs >= (upper[at - 1]?.newestTs ?? 0n));
  let room = Math.max(total / 2, growsAtEnd ? FULL_SHARE * splitBytes : 0);
  return stretches[
    Math.max(
      1,
      stretches.findIndex(({ bytes }) => (room -= bytes) < 0),
    )
  ]?.start;
}

/**
 * Returns the key that divides sampled operations most evenly; undefined if no cut would divide them, as with one hot key.
 * Source: the load-based splitter of CockroachDB.
 * @param samples oldest first
 */
export function cutByLoad(samples: readonly Extent[]): Key | undefined {
  if (samples.length < SAMPLES_MIN) return undefined;
  // A load that wanders through the keys, such as that of growing keys, is divided in hindsight only. So the newest samples must agree.
  const newest = samples.slice(-samples.length / 4);
  let best: { cut: Key; share: number } | undefined;
  for (const { first: cut } of samples) {
    const share = Math.min(smallerSide(samples, cut), smallerSide(newest, cut));
    if (share >= (best?.share ?? SIDE_SHARE_MIN)) best = { cut, share };
  }
  return best?.cut;
}

/** Returns the share of the operations on the quieter side of a cut; 0 if too many cross it. */
function smallerSide(samples: readonly Extent[], cut: Key): number {
  const below = samples.filter(({ last }) => last < cut).length / samples.length;
  const above = samples.filter(({ first }) => first >= cut).length / samples.length;
  return 1 - below - above > CROSSING_SHARE_MAX ? 0 : Math.min(below, above);
}
