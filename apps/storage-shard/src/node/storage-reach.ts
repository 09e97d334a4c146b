import type { NodeId, Probe, ReplicaHost, ServiceReach } from '@synod/groups';
import { isCordoned, LinkReport, type UnreachableNode } from '@synod/metadata';
import type { Routing, TimestampClient } from '@synod/routing';
import { type Clock, SynodError } from '@synod/runtime';

/** Wait for a timestamp after which this node tells its peers. Most elections of an oracle end sooner. */
const TIMESTAMP_US = 1_500_000;
/** Time after which redirects to one leader count as lasting, and longest pause between two of them. An election causes only a burst. */
const REDIRECTS = { lastingUs: 1_500_000, pauseUsMax: 6_000_000 } as const;

interface Parts {
  readonly nodeId: NodeId;
  readonly advertised: { readonly address: string };
  readonly routing: Routing;
  readonly timestamps: TimestampClient;
  /** Returns undefined until the replicas have started. */
  peers(): Pick<ReplicaHost, 'silentPeers' | 'sickPeers' | 'suspect'> | undefined;
}

/** Knows what a storage node cannot reach: the oracle, the members, and other nodes. */
export class StorageReach implements ServiceReach {
  readonly links: LinkReport;
  /** Times of the first and the latest redirect in a row, by the leader's address. */
  private readonly redirects = new Map<string, { readonly firstUs: number; readonly latestUs: number }>();

  constructor(
    private readonly ports: { readonly clock: Clock },
    private readonly parts: Parts,
  ) {
    this.links = new LinkReport(
      ports.clock,
      () => this.silentNodes(),
      () => parts.peers()?.sickPeers() ?? [],
    );
  }

  /** Notes a refusal that sends a client to a leader. The client may have come from there, so the leader must learn if nobody can call it. */
  refused(error: unknown): void {
    const address = error instanceof SynodError ? error.details.hint : undefined;
    if (address === undefined) return;
    const { routing } = this.parts;
    const latestUs = this.ports.clock.monotonicUs();
    const before = this.redirects.get(address);
    const firstUs =
      before !== undefined && latestUs - before.latestUs < REDIRECTS.pauseUsMax ? before.firstUs : latestUs;
    const isLasting = latestUs - firstUs >= REDIRECTS.lastingUs;
    this.redirects.set(address, { firstUs: isLasting ? latestUs : firstUs, latestUs });
    routing.routes.suspect(address);
    const leader = isLasting ? routing.routes.registeredAt(address) : undefined;
    if (leader !== undefined) this.parts.peers()?.suspect(leader.nodeId);
  }

  lacks(): string | undefined {
    return this.lacksTimestamps ? 'timestamps' : undefined;
  }

  isCordoned(): boolean {
    const { nodeId, advertised, routing } = this.parts;
    return isCordoned(routing.store.settings.cordoned, { nodeId, address: advertised.address });
  }

  hasRoute(nodeId: NodeId): boolean {
    return !this.parts.routing.routes.isBroken('storage-shard', nodeId);
  }

  doubts(): Probe[] {
    const probes: Probe[] = [];
    // A node that has handed over needs no timestamps, and would never learn that the oracle is back.
    if (this.lacksTimestamps) probes.push({ kind: 'oracle' });
    // Small requests for timestamps may pass, although this node can neither use a relay nor stay registered for one.
    if (this.parts.routing.routes.lacksRoute || this.silentRegisteredPeers().length > 0)
      probes.push({ kind: 'members' });
    return probes;
  }

  async probe(probe: Probe): Promise<boolean> {
    const { routing } = this.parts;
    switch (probe.kind) {
      case 'oracle':
        return this.getsTimestamp();
      case 'members':
        return !(await routing.routes.isCutOffFromMembers());
      case 'peer': {
        // `hasRoute` covers this node's own link. A client needs a member that can relay it to the peer.
        const node = routing.find('storage-shard', probe.nodeId);
        return node === undefined || !(await routing.routes.isHiddenFromMembers(node));
      }
    }
  }

  private get lacksTimestamps(): boolean {
    return this.parts.timestamps.waitUs >= TIMESTAMP_US;
  }

  private async getsTimestamp(): Promise<boolean> {
    try {
      await this.parts.timestamps.next();
      return true;
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      return false;
    }
  }

  private silentNodes(): UnreachableNode[] {
    const { routing } = this.parts;
    if (routing.cluster === undefined) return [];
    const peers = this.silentRegisteredPeers().map((nodeId) => ({ service: 'storage-shard' as const, nodeId }));
    return [...routing.routes.broken(), ...peers];
  }

  private silentRegisteredPeers(): NodeId[] {
    const { routing } = this.parts;
    if (routing.cluster === undefined) return [];
    const silent = this.parts.peers()?.silentPeers() ?? [];
    return silent.filter((nodeId) => routing.find('storage-shard', nodeId) !== undefined);
  }
}
