import type { StoreNode } from '../store-records';
import { Roster } from './roster';
import type { StoreState } from './store-state';

/**
 * Measures how long each storage node has been down. A new planner restarts the measurement from zero, so it may mark a node as `gone`
 * late, but never early.
 */
export class Absences {
  private downSinceUs = new Map<string, number>();

  /**
   * Marks a node as `gone` once it has been down for longer than the grace period.
   * @returns all nodes, and the time until the next grace period ends (Infinity if there is none)
   */
  observe(state: StoreState, nowUs: number): { nodes: StoreNode[]; nextInUs: number } {
    const roster = new Roster(state);
    const expected = state.nodes.filter((node) => !roster.isLost(node));
    const down = expected.filter((node) => !roster.isUp(node));
    // If most nodes seem down, the network is the likely cause. Rebuilding their replicas would flood the few other nodes.
    const counted = 2 * down.length > expected.length ? [] : down;
    this.downSinceUs = new Map(counted.map(({ nodeId }) => [nodeId, this.downSinceUs.get(nodeId) ?? nowUs]));
    const leftUs = ({ nodeId }: StoreNode): number =>
      (this.downSinceUs.get(nodeId) ?? Infinity) + state.settings.graceMs * 1_000 - nowUs;
    return {
      nodes: state.nodes.map((node) => (leftUs(node) <= 0 ? { ...node, gone: true } : node)),
      nextInUs: Math.min(...counted.map(leftUs).filter((us) => us > 0)),
    };
  }
}
