import type { GroupMember } from '@synod/groups';
import { isJoint } from '@synod/paxos';
import type { Cancel, Log, Timers } from '@synod/runtime';
import type { BackgroundTask } from '../background-task';
import type { MemberOperation } from './member-changes';
import type { Membership } from './membership';

/** Interval at which a rejoined member asks to be promoted to voter. Retries are cheap: a rejected request costs only one message. */
const PERIOD_US = 1_000_000;

/**
 * Background task that finishes the replacement of a lost disk. A member that rejoined as a learner asks the leader for its promotion. If
 * the old folder runs again instead, it asks the leader to drop that learner. The task retries until the request succeeds.
 */
export class Rejoin implements BackgroundTask {
  private cancel: Cancel | undefined;
  private stopped = false;

  constructor(
    private readonly ports: { readonly timers: Timers; readonly log: Log },
    private readonly incarnation: string,
    private readonly membership: Pick<Membership, 'configuration' | 'peerAddress'>,
    /** Sends a membership change to the leader. The promise rejects if this member is still too far behind, or if there is no leader. */
    private readonly change: (action: string, operation: MemberOperation) => Promise<unknown>,
  ) {}

  /** Schedules the next request, if one is needed. Must be called again after each membership change. */
  start(): void {
    if (this.stopped || this.unfinished() === undefined) return;
    this.cancel ??= this.ports.timers.after(PERIOD_US, () => void this.ask());
  }

  stop(): void {
    this.stopped = true;
    this.cancel?.();
  }

  /** Returns this member's entry if its replacement is unfinished. */
  private unfinished(): GroupMember | undefined {
    const { configuration } = this.membership;
    const self = configuration.members.find(({ incarnation }) => incarnation === this.incarnation);
    const hasTwin = configuration.members.some((member) => member !== self && member.nodeId === self?.nodeId);
    return self?.returns === true || (hasTwin && !isJoint(configuration)) ? self : undefined;
  }

  private async ask(): Promise<void> {
    const self = this.unfinished();
    try {
      if (self?.learner === true) {
        await this.change('MemberPromote', { kind: 'promote', replicaId: self.replicaId });
        this.ports.log.info('votes again after the loss of its data folder', { replica: self.replicaId });
      } else if (self !== undefined) {
        const { nodeId = '' } = self;
        const address = this.membership.peerAddress(self) ?? '';
        await this.change('MemberJoin', { kind: 'take', address, nodeId, incarnation: this.incarnation });
      }
    } catch (error) {
      this.ports.log.debug('cannot vote again yet', { reason: String(error) });
    }
    this.cancel = undefined;
    this.start();
  }
}
