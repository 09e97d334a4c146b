import { SLOT_COUNT } from '@synod/consistent-hashing';
import { placeOfSlot } from '@synod/messages';
import { storeSupports } from '@synod/runtime';
import type { StoreSettings } from '../store-records';
import { Roster } from './roster';
import { outlineShards, type SpannedState } from './shard-outlines';
import type { StoreState } from './store-state';

/** Fewest hashed shards for each node. With only one, the shard of the collections could take a node's whole share. */
const SHARDS_PER_NODE = 1.5;

export interface DueSplit {
  readonly shard: number;
  /** First place of the child. An order that names it has no effect once the shard has split there. */
  readonly cut: string;
}

/** Reports whether hashed shards may split without an operator's order. */
export function splitsUnasked({ autoSplits, storeVersion }: StoreSettings): boolean {
  return autoSplits === true && storeSupports(storeVersion, 'splits');
}

/**
 * Returns the splits that give each storage node a share of the hashed keys. There are none while every node is needed for the replicas
 * of a single shard. Each half of a split may be due again.
 * @param leavingCount number of nodes that may be about to leave
 */
export function splitsForNodes(state: SpannedState, leavingCount = 0): DueSplit[] {
  if (!splitsUnasked(state.settings)) return [];
  const nodeCount = receiverCount(state) - leavingCount;
  if (nodeCount <= state.settings.replicas) return [];
  const widthMax = Math.max(1, SLOT_COUNT / (SHARDS_PER_NODE * nodeCount));
  const outlines = outlineShards(state);
  const parents = new Set(outlines.map(({ splitsFrom }) => splitsFrom));
  return outlines.flatMap(({ shard, slots: [first, end] = [0, 0], splitsFrom }) =>
    end - first > widthMax && splitsFrom === undefined && !parents.has(shard)
      ? { shard, cut: placeOfSlot((first + end) >> 1) }
      : [],
  );
}

/**
 * Decides when hashed shards split for new nodes. An operator replaces a node by adding one and draining another, and shards never merge.
 * So the last node counts only after the grace time.
 */
export class Growth {
  private nodeCount = 0;
  private grewAtUs = 0;

  /** Returns the splits to order now, and the time until more may be due (Infinity if only a change can cause that). */
  observe(state: SpannedState, nowUs: number): { splits: DueSplit[]; nextInUs: number } {
    const { settings } = state;
    if (!splitsUnasked(settings)) return { splits: [], nextInUs: Infinity };
    const nodeCount = receiverCount(state);
    if (nodeCount > this.nodeCount) this.grewAtUs = nowUs;
    this.nodeCount = nodeCount;
    const leftUs = this.grewAtUs + 1_000 * settings.graceMs - nowUs;
    return {
      splits: settings.paused ? [] : splitsForNodes(state, leftUs > 0 ? 1 : 0),
      nextInUs: leftUs > 0 ? leftUs : Infinity,
    };
  }
}

function receiverCount(state: StoreState): number {
  const roster = new Roster(state);
  return state.nodes.filter((node) => roster.canReceive(node)).length;
}
