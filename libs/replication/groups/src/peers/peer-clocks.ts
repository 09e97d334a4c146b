import type { Clock } from '@synod/runtime';
import type { NodeId } from '../api';

/** Keeps the wall clocks of the peers, as their latest heartbeats show them. */
export class PeerClocks {
  /** Called after each heartbeat. */
  changed: () => void = () => undefined;
  /** Each peer's wall clock minus our monotonic clock. */
  private readonly offsetsMs = new Map<NodeId, number | 'untold'>();

  constructor(private readonly clock: Clock) {}

  received(nodeId: NodeId, wallMs: number | undefined): void {
    this.offsetsMs.set(nodeId, wallMs === undefined ? 'untold' : wallMs - this.clock.monotonicUs() / 1_000);
    this.changed();
  }

  forget(nodeId: NodeId): void {
    this.offsetsMs.delete(nodeId);
  }

  /**
   * Returns the present time on a peer's wall clock. A heartbeat that was delayed makes it too early, and never too late.
   * @returns `untold` for a node of 0.5.0; undefined before the first heartbeat on a connection
   */
  wallMs(nodeId: NodeId): number | 'untold' | undefined {
    const offsetMs = this.offsetsMs.get(nodeId);
    return typeof offsetMs === 'number' ? offsetMs + this.clock.monotonicUs() / 1_000 : offsetMs;
  }
}
