import type { GroupMember } from '@synod/groups';
import type { Cancel, Log, Timers } from '@synod/runtime';
import type { BackgroundTask } from '../background-task';

/** Interval at which a rejoined member asks to be promoted to voter. Retries are cheap: a rejected request costs only one message. */
const PERIOD_US = 1_000_000;

/**
 * Background task for a member that rejoined as a learner after losing its disk. Asks the leader to promote the member to voter, and
 * retries until the request succeeds.
 */
export class Rejoin implements BackgroundTask {
  private cancel: Cancel = () => undefined;
  private stopped = false;

  constructor(
    private readonly ports: { readonly timers: Timers; readonly log: Log },
    /** Returns this member's entry in the list of members; undefined if this member was removed. */
    private readonly self: () => GroupMember | undefined,
    /**
     * Asks the leader to promote this member to voter. The promise rejects if this member is still too far behind, or if there is no
     * leader.
     */
    private readonly promote: (self: GroupMember) => Promise<unknown>,
  ) {}

  start(): void {
    const self = this.self();
    if (this.stopped || self?.returns !== true) return;
    this.cancel = this.ports.timers.after(PERIOD_US, () => void this.ask(self));
  }

  stop(): void {
    this.stopped = true;
    this.cancel();
  }

  private async ask(self: GroupMember): Promise<void> {
    try {
      await this.promote(self);
      this.ports.log.info('votes again after the loss of its data folder', { replica: self.replicaId });
    } catch (error) {
      this.ports.log.debug('cannot vote again yet', { reason: String(error) });
    }
    this.start();
  }
}
