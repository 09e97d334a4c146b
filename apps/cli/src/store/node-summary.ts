import { isCordoned, isOnAny, Roster, sickMachines, type StoreState } from '@synod/metadata';

/** State and contents of one storage node. */
export interface NodeSummary {
  readonly node: string;
  /** Address for clients; null if the node is not running. */
  readonly address: string | null;
  readonly state: 'active' | 'draining' | 'drained' | 'removed';
  readonly cordoned: boolean;
  /**
   * Health of a node. `gone` means that the node has been down for the whole grace period. `full` means that it runs but has no disk space
   * left. `sick` means that its peers keep missing its heartbeats.
   */
  readonly health: 'up' | 'full' | 'sick' | 'down' | 'gone';
  readonly zone: string | null;
  readonly weight: number;
  /** Number of replicas on the node's current disk, including those still being copied. */
  readonly replicas: number;
  readonly leaders: number;
  readonly bytes: number;
}

/** Summarizes the storage nodes. Omits a removed node once it has stopped and holds no replicas. */
export function summarizeNodes(store: StoreState): NodeSummary[] {
  const roster = new Roster(store);
  const sick = sickMachines(store.running);
  const replicas = store.shards.flatMap(({ report }) => report.members.map((member) => ({ ...member, report })));
  return store.nodes
    .map((node): NodeSummary => {
      const named = replicas.filter(({ nodeId }) => nodeId === node.nodeId);
      const held = named.filter((replica) => roster.isCurrent(replica));
      const ifWell = roster.isFull(node) ? 'full' : 'up';
      const ifUp = isOnAny(sick, { service: 'storage-shard', ...node }) ? 'sick' : ifWell;
      const ifDown = node.gone === true ? 'gone' : 'down';
      const address = store.running.find(({ nodeId }) => nodeId === node.nodeId)?.address;
      return {
        node: node.nodeId,
        address: address ?? null,
        state: node.state === 'draining' && named.length === 0 ? 'drained' : node.state,
        cordoned: isCordoned(store.settings.cordoned, { nodeId: node.nodeId, address: address ?? '' }),
        health: roster.isUp(node) ? ifUp : ifDown,
        zone: node.zone ?? null,
        weight: node.weight,
        replicas: held.length,
        leaders: roster.isUp(node) ? held.filter(({ report }) => report.leader === node.nodeId).length : 0,
        bytes: held.reduce((sum, { learner, report }) => sum + (learner ? (report.sentBytes ?? 0) : report.bytes), 0),
      };
    })
    .filter((node) => node.state !== 'removed' || node.address !== null || node.replicas > 0)
    .sort((a, b) => a.node.localeCompare(b.node, 'en', { numeric: true }));
}
