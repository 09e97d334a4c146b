import type { NodeId } from '@synod/groups';
import type { Cancel, Timers } from '@synod/runtime';

/** Pause between two checks of a member. */
const PAUSE_US = 1_000_000;

interface Parts {
  /** Reports whether a member answers a large request on a new connection. */
  answers(member: NodeId): Promise<boolean>;
  /** Reports whether a member's heartbeats arrive. */
  isResponsive(member: NodeId): boolean;
}

/**
 * Finds the members that this one hears but cannot call, as behind a firewall that blocks one direction. No election replaces such a
 * leader, so requests that are forwarded to it would wait in vain.
 */
export class CallCheck {
  private readonly failing = new Set<NodeId>();
  /** Members that are being checked, with the timer of the pause after a check. */
  private readonly checks = new Map<NodeId, Cancel | undefined>();
  private isStopped = false;

  constructor(
    private readonly timers: Timers,
    private readonly parts: Parts,
  ) {}

  cannotCall(member: NodeId): boolean {
    return this.failing.has(member);
  }

  /** Checks a member in the background, because a request to it got no answer. Repeats the check for as long as it fails. */
  suspect(member: NodeId): void {
    if (this.isStopped || this.checks.has(member)) return;
    // An election takes care of a silent leader.
    if (!this.parts.isResponsive(member)) return void this.failing.delete(member);
    this.checks.set(member, undefined);
    void this.parts.answers(member).then((answers) => this.checked(member, answers));
  }

  stop(): void {
    this.isStopped = true;
    for (const cancel of this.checks.values()) cancel?.();
  }

  private checked(member: NodeId, answers: boolean): void {
    if (this.isStopped) return;
    if (answers || !this.parts.isResponsive(member)) this.failing.delete(member);
    else this.failing.add(member);
    const cancel = this.timers.after(PAUSE_US, () => {
      this.checks.delete(member);
      if (this.failing.has(member)) this.suspect(member);
    });
    this.checks.set(member, cancel);
  }
}
