import type { NodeId, ServiceReach } from '@synod/groups';
import { LinkReport, type UnreachableNode } from '@synod/metadata';
import type { Routing, TimestampClient } from '@synod/routing';
import { type Clock, SynodError } from '@synod/runtime';

/** Wait for a timestamp after which this node tells its peers. Most elections of an oracle end sooner. */
const TIMESTAMP_US = 1_500_000;

interface Parts {
  readonly routing: Routing;
  readonly timestamps: TimestampClient;
  /** Returns the storage nodes whose heartbeats do not arrive. */
  silentPeers(): readonly NodeId[];
}

/** Knows what a storage node cannot reach: the oracle, and other nodes. */
export class StorageReach implements ServiceReach {
  readonly links: LinkReport;
  private isAsking = false;

  constructor(
    clock: Clock,
    private readonly parts: Parts,
  ) {
    this.links = new LinkReport(clock, () => this.silentNodes());
  }

  lacks(): string | undefined {
    if (this.parts.timestamps.waitUs < TIMESTAMP_US) return undefined;
    // A node that has handed over needs no timestamps, and would never learn that the oracle is back.
    this.askOracle();
    return 'timestamps';
  }

  /** An idle node would otherwise take over without knowing that it gets no timestamps either. */
  peerBecameUnfit(): void {
    this.askOracle();
  }

  cannotCall(nodeId: NodeId): boolean {
    return this.parts.routing.routes.isBroken('storage-shard', nodeId);
  }

  private askOracle(): void {
    if (this.isAsking) return;
    this.isAsking = true;
    void this.parts.timestamps
      .next()
      .catch((error: unknown) => {
        if (!(error instanceof SynodError)) throw error;
      })
      .then(() => (this.isAsking = false));
  }

  private silentNodes(): UnreachableNode[] {
    const { routing } = this.parts;
    if (routing.cluster === undefined) return [];
    const peers = this.parts.silentPeers().map((nodeId) => ({ service: 'storage-shard' as const, nodeId }));
    return [...routing.routes.broken(), ...peers.filter(({ service, nodeId }) => routing.find(service, nodeId))];
  }
}
