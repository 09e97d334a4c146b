import { type Clock, RoundTrip } from '@synod/runtime';
import type { NodeId } from '../api';
import type { Echo } from '../links/peer-messages';
import { PeerClocks } from './peer-clocks';

interface Measured {
  readonly roundTrip: RoundTrip;
  /** The peer's clock minus ours, as its latest heartbeat shows it; undefined before the first one on a connection. */
  offsetUs: number | undefined;
}

/**
 * Measures the round trip to each peer with the heartbeats that flow anyway. The clocks need not agree.
 * Source: RFC 3550, §6.4.1 (the delay since the last sender report).
 */
export class PeerRoundTrips {
  /** Round trip within which half of the peers answer; 0 while it is unknown. */
  quorumUs = 0;
  readonly clocks: PeerClocks;
  private readonly peers = new Map<NodeId, Measured>();

  constructor(private readonly clock: Clock) {
    this.clocks = new PeerClocks(clock);
  }

  /** Returns the readings for a heartbeat to a peer. */
  echoFor(nodeId: NodeId): Echo {
    const sentUs = this.clock.monotonicUs();
    const offsetUs = this.peers.get(nodeId)?.offsetUs;
    // On the wire, 0 stands for no reading, and a reading has no sign.
    const wallMs = Math.max(1, this.clock.wallMs());
    return { sentUs, echoUs: offsetUs === undefined ? undefined : sentUs + offsetUs, wallMs };
  }

  /** Forgets a peer's clock, which a restart may have set back. */
  connected(nodeId: NodeId): void {
    this.peers.set(nodeId, { roundTrip: this.peers.get(nodeId)?.roundTrip ?? new RoundTrip(), offsetUs: undefined });
    this.clocks.forget(nodeId);
  }

  received(nodeId: NodeId, { sentUs, echoUs, wallMs }: Echo): void {
    this.clocks.received(nodeId, wallMs);
    const peer = this.peers.get(nodeId);
    if (peer === undefined || sentUs === undefined) return;
    const nowUs = this.clock.monotonicUs();
    peer.offsetUs = sentUs - nowUs;
    if (echoUs !== undefined) peer.roundTrip.record(echoUs, nowUs);
  }

  /** Computes `quorumUs` anew, from the peers that are connected. */
  update(connected: readonly NodeId[]): void {
    const times = connected.map((nodeId) => this.peers.get(nodeId)?.roundTrip.us ?? 0).sort((a, b) => a - b);
    this.quorumUs = times[(times.length - 1) >> 1] ?? this.quorumUs;
  }
}
