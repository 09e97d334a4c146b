import { slotOf } from '@synod/consistent-hashing';
import { placeOfSlot } from '@synod/messages';
import { hasSpareNodes, Roster, type StoreState } from '@synod/metadata';
import type { Key, ShardId } from '@synod/two-phase-commit';
import { keyBytes } from '../../state/rows/key-text';
import type { Stretch } from './cuts';

/** Share of the bytes that each side must get: for a cut at the middle slot, which keeps shards equally wide, and for any other. */
const SIDE_SHARE_MIN = { middle: 0.4, other: 0.2 } as const;
/** Factor by which a shard must exceed a node's even share of the load. A reported load can be off by a quarter. */
const LOAD_EXCESS = 1.25;

/**
 * Returns the place at which to cut a hashed shard for its size. Returns undefined if the shard is small enough, or if no cut divides its
 * bytes, as when one hash tag or one queue has nearly all of them.
 */
export function hashedCutBySize(
  stretches: readonly Pick<Stretch, 'start' | 'bytes'>[],
  [first, end]: readonly [number, number],
  splitBytes: number,
): Key | undefined {
  const total = stretches.reduce((sum, { bytes }) => sum + bytes, 0);
  if (total <= splitBytes) return undefined;
  const bySlot = new Map<number, number>();
  for (const { start, bytes } of stretches) {
    const slot = slotOf(keyBytes(start));
    bySlot.set(slot, (bySlot.get(slot) ?? 0) + bytes);
  }
  let best: { slot: number; share: number } | undefined;
  for (let slot = first + 1, below = 0; slot < end; slot++) {
    below += bySlot.get(slot - 1) ?? 0;
    const share = Math.min(below, total - below) / total;
    if (slot === (first + end) >> 1 && share >= SIDE_SHARE_MIN.middle) return placeOfSlot(slot);
    if (share > (best?.share ?? SIDE_SHARE_MIN.other)) best = { slot, share };
  }
  return best && placeOfSlot(best.slot);
}

/**
 * Reports whether other nodes could take over a part of a hashed shard's load. While every node holds every shard, each applies every write
 * whoever leads, and a split only makes the batches smaller. Reads can still gain, so an operator's own `--split-load` counts there too.
 * @param rate operations a second of the shard
 */
export function canSpreadLoad(state: StoreState, shard: ShardId, rate: number): boolean {
  const { replicas, splitLoad, leaderZone } = state.settings;
  const roster = new Roster(state);
  const nodes = state.nodes.filter((node) => roster.canReceive(node));
  if (splitLoad === undefined && !(hasSpareNodes(state.settings) && nodes.length > replicas)) return false;
  const leaderCount = nodes.filter(({ zone }) => (leaderZone ?? zone) === zone).length;
  const total = state.shards.reduce((sum, { report }) => sum + (report.shard === shard ? 0 : (report.load ?? 0)), rate);
  return rate * leaderCount > LOAD_EXCESS * total;
}
