import { SLOT_COUNT } from '@synod/consistent-hashing';
import { placeOfSlot } from '@synod/messages';
import { Roster } from './roster';
import { outlineShards, type SpannedState } from './shard-outlines';
import { delayedShards } from './split-limits';
import type { StoreState } from './store-state';

/** Fewest hashed shards for each node. With only one, the shard of the collections could take a node's whole share. */
const SHARDS_PER_NODE = 1.5;

export interface DueSplit {
  readonly shard: number;
  /** First place of the child. An order that names it has no effect once the shard has split there. */
  readonly cut: string;
}

/**
 * Returns the splits that give each storage node a share of the hashed keys. There are none while every node is needed for the replicas
 * of a single shard. Each half of a split may be due again.
 * @param leavingCount number of nodes that may be about to leave
 */
export function splitsForNodes(state: SpannedState, leavingCount = 0): DueSplit[] {
  if (state.settings.autoSplits !== true) return [];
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
 * Counts the nodes for which shards may split. An operator replaces a node by adding one and draining another, and shards never merge.
 * So the last node counts only after the grace time. The count is stored, and falls only when a node leaves or is gone. A new planner
 * restarts an unfinished wait, so it may count a node late, but never early.
 */
export class Growth {
  private holderCount = 0;
  private grewAtUs = 0;

  /**
   * Returns the value for `StoreSettings.lastingNodes`, the splits to order now, and the time until these may change by themselves
   * (Infinity if they cannot).
   */
  observe(
    state: SpannedState,
    nowUs: number,
  ): { lastingNodes: number | undefined; splits: DueSplit[]; nextInUs: number } {
    const { graceMs, replicas, paused, lastingNodes = 0 } = state.settings;
    const holderCount = state.nodes.filter((node) => node.state === 'active' && node.gone !== true).length;
    if (holderCount > this.holderCount) this.grewAtUs = nowUs;
    this.holderCount = holderCount;
    if (holderCount <= replicas) return { lastingNodes: undefined, splits: [], nextInUs: Infinity };
    const leftUs = this.grewAtUs + 1_000 * graceMs - nowUs;
    const receivers = receiverCount(state);
    const count = Math.max(Math.min(lastingNodes, holderCount), receivers - (leftUs > 0 ? 1 : 0));
    const isWaiting = count < receivers;
    const settings = { ...state.settings, lastingNodes: count > replicas ? count : undefined };
    const delayed = delayedShards({ ...state, settings });
    const due = paused ? [] : splitsForNodes(state, isWaiting ? 1 : 0);
    return {
      lastingNodes: settings.lastingNodes,
      splits: due.filter(({ shard }) => !delayed.includes(shard)),
      nextInUs: isWaiting ? leftUs : Infinity,
    };
  }
}

function receiverCount(state: StoreState): number {
  const roster = new Roster(state);
  return state.nodes.filter((node) => roster.canReceive(node)).length;
}
