import type { Cancel, Timers } from '@synod/runtime';
import type { NodeId } from '../api';

/** Pause between two checks of a peer. */
const PAUSE_US = 1_000_000;

interface Parts {
  /** Reports whether calls reach a peer. */
  answers(peer: NodeId): Promise<boolean>;
  /** Reports whether a peer's heartbeats arrive. */
  isResponsive(peer: NodeId): boolean;
  /** Called when `cannotCall` has become true for a peer. */
  failed?(): void;
}

/**
 * Finds the peers whose heartbeats arrive but that calls do not reach, as behind a firewall that blocks one direction. No election
 * replaces such a leader, so a service reports it through `ServiceReach`.
 */
export class CallCheck {
  private readonly failing = new Set<NodeId>();
  /** Peers that are being checked, with the timer of the pause after a check. */
  private readonly checks = new Map<NodeId, Cancel | undefined>();
  private isStopped = false;

  constructor(
    private readonly timers: Timers,
    private readonly parts: Parts,
  ) {}

  cannotCall(peer: NodeId): boolean {
    return this.failing.has(peer);
  }

  /** Checks a peer in the background, because a request to it got no answer. Repeats the check for as long as it fails. */
  suspect(peer: NodeId): void {
    if (this.isStopped || this.checks.has(peer)) return;
    // An election takes care of a silent leader.
    if (!this.parts.isResponsive(peer)) {
      this.failing.delete(peer);
      return;
    }
    this.checks.set(peer, undefined);
    void this.parts.answers(peer).then((answers) => this.checked(peer, answers));
  }

  stop(): void {
    this.isStopped = true;
    for (const cancel of this.checks.values()) cancel?.();
  }

  private checked(peer: NodeId, answers: boolean): void {
    if (this.isStopped) return;
    if (answers || !this.parts.isResponsive(peer)) this.failing.delete(peer);
    else if (!this.failing.has(peer)) {
      this.failing.add(peer);
      this.parts.failed?.();
    }
    const cancel = this.timers.after(PAUSE_US, () => {
      this.checks.delete(peer);
      if (this.failing.has(peer)) this.suspect(peer);
    });
    this.checks.set(peer, cancel);
  }
}
