import { CallCheck, type NodeId, type ServiceReach } from '@synod/groups';
import { LinkReport, type UnreachableNode } from '@synod/metadata';
import type { Routing, TimestampClient } from '@synod/routing';
import { type Clock, SynodError, type Timers } from '@synod/runtime';

/** Wait for a timestamp after which this node tells its peers. Most elections of an oracle end sooner. */
const TIMESTAMP_US = 1_500_000;
/** Time after which redirects to one leader count as lasting, and longest pause between two of them. An election causes only a burst. */
const REDIRECTS = { lastingUs: 1_500_000, pauseUsMax: 6_000_000 } as const;

interface Parts {
  readonly nodeId: NodeId;
  readonly routing: Routing;
  readonly timestamps: TimestampClient;
  /** Returns the storage nodes whose heartbeats do not arrive. */
  silentPeers(): readonly NodeId[];
  lacksRoom?(): string | undefined;
}

/** Knows what a storage node cannot reach: the oracle, the members, and other nodes. */
export class StorageReach implements ServiceReach {
  readonly links: LinkReport;
  private isAsking = false;
  /** Checks whether the members can relay clients to a peer. */
  private readonly relays: CallCheck;
  /** Checks whether this node can call most members. Its only subject is this node. */
  private readonly members: CallCheck;
  /** Times of the first and the latest redirect in a row, by the leader's address. */
  private readonly redirects = new Map<string, { readonly firstUs: number; readonly latestUs: number }>();

  constructor(
    private readonly ports: { readonly clock: Clock; readonly timers: Timers },
    private readonly parts: Parts,
  ) {
    this.links = new LinkReport(ports.clock, () => this.silentNodes());
    const { routing } = parts;
    this.relays = new CallCheck(ports.timers, {
      answers: async (nodeId) => {
        const node = routing.find('storage-shard', nodeId);
        return node === undefined || !(await routing.routes.isHiddenFromMembers(node));
      },
      isResponsive: (nodeId) => !parts.silentPeers().includes(nodeId),
    });
    this.members = new CallCheck(ports.timers, {
      answers: async () => !(await routing.routes.isCutOffFromMembers()),
      isResponsive: () => true,
    });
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
    if (leader !== undefined) this.relays.suspect(leader.nodeId);
  }

  stop(): void {
    this.relays.stop();
    this.members.stop();
  }

  lacks(): string | undefined {
    const room = this.parts.lacksRoom?.();
    if (room !== undefined) return room;
    const { nodeId, routing, timestamps } = this.parts;
    // Small requests for timestamps may pass, although this node can neither use a relay nor stay registered for one.
    if (routing.routes.lacksRoute || this.silentRegisteredPeers().length > 0) this.members.suspect(nodeId);
    if (timestamps.waitUs < TIMESTAMP_US) return this.members.cannotCall(nodeId) ? 'calls to most members' : undefined;
    // A node that has handed over needs no timestamps, and would never learn that the oracle is back.
    this.askOracle();
    return 'timestamps';
  }

  /** An idle node would otherwise take over without knowing that it gets no timestamps either. */
  peerBecameUnfit(): void {
    this.askOracle();
  }

  /**
   * A hand-over needs the word of a majority, which a follower that clients seldom ask would give late. An unfit leader names its
   * followers, so its possible successors are checked too.
   */
  peerBecameCutOff(from: NodeId): void {
    if (from !== this.parts.nodeId) this.relays.suspect(from);
  }

  cannotCall(nodeId: NodeId): boolean {
    return this.relays.cannotCall(nodeId) || this.parts.routing.routes.isBroken('storage-shard', nodeId);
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
    const peers = this.silentRegisteredPeers().map((nodeId) => ({ service: 'storage-shard' as const, nodeId }));
    return [...routing.routes.broken(), ...peers];
  }

  private silentRegisteredPeers(): NodeId[] {
    const { routing } = this.parts;
    if (routing.cluster === undefined) return [];
    return this.parts.silentPeers().filter((nodeId) => routing.find('storage-shard', nodeId) !== undefined);
  }
}
