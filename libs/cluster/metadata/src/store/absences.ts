import type { StoreNode } from './records';
import { Roster } from './roster';
import type { StoreState } from './store-state';

/** Measures how long storage nodes have been down. A new planner starts from zero, so a grace time may end late but never early. */
export class Absences {
  private downSinceUs = new Map<string, number>();

  /**
   * Marks the nodes whose grace time is over as gone.
   * @returns all nodes, and the time until the next grace time ends (Infinity if none is running)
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
