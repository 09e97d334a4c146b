import { SERVICES } from '@synod/metadata';
import type { NodeAddress } from '@synod/sdk';
import type { Health, NodeVitals } from '../api';

/** Time for which a coordinator, master or worker stays in the list after its registration has ended. */
const REMEMBERED_MS = 10 * 60_000;

export interface KnownNode extends NodeAddress {
  readonly name: string;
  address: string;
  health: Health;
  vitals: NodeVitals | undefined;
  /** Timestamp of this node's newest sample in the history, by the node's own clock. */
  sampledMs: number;
  registeredMs: number;
}

export function nameOf({ service, nodeId }: Pick<NodeAddress, 'service' | 'nodeId'>): string {
  return `${service}/${nodeId}`;
}

/** Nodes that the console shows. A dead node loses its registration within seconds, but an operator must still see the node. */
export class Roster {
  private readonly nodes = new Map<string, KnownNode>();

  /** Returns the nodes by role, and then by id. */
  list(): KnownNode[] {
    const rank = ({ service }: KnownNode): number => SERVICES.indexOf(service);
    return [...this.nodes.values()].sort(
      (a, b) => rank(a) - rank(b) || a.nodeId.localeCompare(b.nodeId, 'en', { numeric: true }),
    );
  }

  find(name: string): KnownNode | undefined {
    return this.nodes.get(name);
  }

  /** Adds nodes that should run. */
  expect(nodes: readonly NodeAddress[], nowMs: number): void {
    for (const { service, nodeId, address } of nodes) {
      const name = nameOf({ service, nodeId });
      const known = this.nodes.get(name);
      const fresh = { health: 'unknown', vitals: undefined, sampledMs: 0, registeredMs: nowMs } as const;
      if (known === undefined) this.nodes.set(name, { name, service, nodeId, address, ...fresh });
      else Object.assign(known, { address: address || known.address, registeredMs: nowMs });
    }
  }

  /** Adds the nodes of a layout, and drops the nodes that have left the cluster. */
  update(
    { members, registered }: Record<'members' | 'registered', readonly NodeAddress[]>,
    planned: readonly NodeAddress[],
    nowMs: number,
  ): void {
    const present = [...planned, ...members, ...registered];
    this.expect(present, nowMs);
    const names = new Set(present.map(nameOf));
    for (const { name, service, registeredMs } of this.nodes.values()) {
      const hasMembership = service === 'consensus' || service === 'storage-shard';
      if (!names.has(name) && (hasMembership || nowMs - registeredMs > REMEMBERED_MS)) this.nodes.delete(name);
    }
  }
}
