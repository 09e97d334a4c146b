import type { NodeId } from './api';

/**
 * Question that heartbeats cannot answer:
 * - `peer`: whether calls reach a peer whose heartbeats arrive. They do not behind a firewall that blocks one direction.
 * - `members`: whether this node can call most consensus members, and so can count on a relay
 * - `oracle`: whether this node gets timestamps
 */
export type Probe = { readonly kind: 'peer'; readonly nodeId: NodeId } | { readonly kind: 'members' | 'oracle' };

/** Facts about a node's service, which each heartbeat asks for. Only `probe` has effects. */
export interface ServiceReach {
  /** Returns the name of something that every leader needs, and that this node cannot get at present. */
  lacks?(): string | undefined;
  isCordoned?(): boolean;
  /** Reports whether the service knows a direct way for its calls to a peer. Default: true. */
  hasRoute?(nodeId: NodeId): boolean;
  /** Returns the probes that the service's own failures call for. */
  doubts?(): readonly Probe[];
  /** Runs a probe, and reports whether it has passed. */
  probe(probe: Probe): Promise<boolean>;
  /** Called when `ReplicaHost.hasHungDisk` has changed, or `ReplicaHost.cannotCall` has become true for a peer. */
  changed?(): void;
}
