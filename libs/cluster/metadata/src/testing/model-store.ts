import type { NodeRegistration } from '../metadata';
import { initialPlacements } from '../planner';
import { type MoveStep, nextStep } from '../store/move';
import { planTargets } from '../store/plan-targets';
import { DEFAULT_SETTINGS, initialReport, type ShardReport, STORE_VERSION, type StoreNode } from '../store-records';
import { Roster, votersOf } from '../store/roster';
import type { ShardState, StoreState } from '../store/store-state';

/** Returns the registration of the storage node `nodeId`. */
export function aStorageNode(nodeId: string, more: Partial<NodeRegistration> = {}): NodeRegistration {
  return {
    service: 'storage-shard',
    nodeId,
    incarnation: 'first',
    address: `${nodeId}:2500`,
    storeVersion: STORE_VERSION,
    ...more,
  };
}

/** Model of the sharded store for planner tests. It has no data or network, and carries out the planned moves step by step. */
export class ModelStore implements StoreState {
  settings = { ...DEFAULT_SETTINGS, storeVersion: STORE_VERSION };
  nodes: StoreNode[] = [];
  running: NodeRegistration[] = [];
  shards: ShardState[];
  /** Number of learners added so far. */
  copies = 0;

  constructor(shardCount: number, initialNodes: readonly NodeRegistration[]) {
    for (const node of initialNodes) this.start(node);
    const placements = initialPlacements(shardCount, initialNodes.length >= 3 ? 3 : 1, initialNodes);
    this.shards = placements.map((placement) => ({ report: initialReport(placement), target: undefined }));
  }

  start(node: NodeRegistration): void {
    const { nodeId, incarnation, weight = 1, zone } = node;
    this.stop(nodeId);
    this.running.push(node);
    this.nodes = [
      ...this.nodes.filter((other) => other.nodeId !== nodeId),
      { nodeId, incarnation, weight, zone, state: 'active' },
    ];
  }

  stop(nodeId: string): void {
    this.running = this.running.filter((node) => node.nodeId !== nodeId);
  }

  mark(nodeId: string, change: Partial<StoreNode>): void {
    this.nodes = this.nodes.map((node) => (node.nodeId === nodeId ? { ...node, ...change } : node));
  }

  plan(): void {
    const targets = planTargets(this);
    this.shards = this.shards.map(({ report }, shard) => ({ report, target: targets[shard] }));
  }

  /**
   * Runs the planner, then advances the replica move of each selected shard by one step. Skips shards that have no quorum.
   * @returns whether the members of any shard changed
   */
  step(chosen: (shard: number) => boolean = () => true): boolean {
    this.plan();
    const roster = new Roster(this);
    let changed = false;
    this.shards = this.shards.map(({ report, target }) => {
      if (!chosen(report.shard) || !roster.hasMajority(votersOf(report))) return { report, target };
      const step = nextStep(report, target?.move);
      changed ||= step !== undefined;
      if (step?.kind === 'add') this.copies++;
      return {
        report: { ...(step ? afterStep(report, step) : report), leader: target?.leader ?? report.leader },
        target,
      };
    });
    return changed;
  }

  /** Runs the model until shard membership stops changing. Calls `check` after each step. */
  settle(check?: () => void): void {
    for (let steps = 0; this.step(); steps++) {
      if (steps > 2_000) throw new Error('the store does not settle');
      check?.();
    }
  }
}

function afterStep(report: ShardReport, step: MoveStep): ShardReport {
  const { members } = report;
  const next = { ...report, version: report.version + 1 };
  switch (step.kind) {
    case 'add': {
      const { nodeId, incarnation } = step;
      const replicaId = report.highestId + 1;
      return {
        ...next,
        highestId: replicaId,
        members: [...members, { replicaId, nodeId, incarnation, learner: true }],
      };
    }
    case 'promote':
      return {
        ...next,
        // A replacement takes two versions. No report shows the joint configuration between them.
        version: next.version + Number(step.replaces !== undefined),
        members: members.map((each) => ({ ...each, learner: each.replicaId === step.replaces })),
      };
    case 'remove':
      return { ...next, members: members.filter(({ replicaId }) => replicaId !== step.replicaId) };
  }
}
