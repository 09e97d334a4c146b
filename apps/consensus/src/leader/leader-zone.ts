import type { NodeId, ReconfigurableGroup } from '@synod/groups';
import { type Coordination, type NodeDirectory, StoreView } from '@synod/metadata';
import type { Cancel, Log, Random, Timers } from '@synod/runtime';
import type { BackgroundTask } from '../background-task';

/** Time for which a member that has returned can catch up before it is asked to lead. */
const SETTLE_US = 2_000_000;
/** Pause after a transfer that has failed. Each one holds writes back for up to an election timeout. */
const RETRY_US = 10_000_000;

interface LeaderZoneParts {
  readonly nodeId: NodeId;
  readonly group: Pick<ReconfigurableGroup<unknown>, 'transferLeadership'>;
  readonly directory: NodeDirectory;
  /** Reports whether a member answers, and is fit to lead. */
  readonly mayLead: (member: NodeId) => boolean;
}

/** Transfers the leadership, and with it the oracle, to a member in the store's leader zone. If none runs there, any member leads. */
export class LeaderZone implements BackgroundTask {
  /** Present while this member leads. */
  private store: StoreView | undefined;
  private cancelTransfer: Cancel | undefined;

  constructor(
    private readonly ports: {
      readonly coordination: Coordination;
      readonly timers: Timers;
      readonly random: Random;
      readonly log: Log;
    },
    private readonly parts: LeaderZoneParts,
  ) {
    parts.directory.onChange(() => this.transferAfter(SETTLE_US));
  }

  lead(): void {
    this.resign();
    this.store = new StoreView(this.ports);
    this.store.onChange(() => this.transferAfter(SETTLE_US));
  }

  resign(): void {
    this.cancelTransfer?.();
    this.store?.close();
    this.store = this.cancelTransfer = undefined;
  }

  /** Returns the running members that should lead in place of this one. */
  private successors(): NodeId[] {
    const wanted = this.store?.settings.leaderZone;
    if (wanted === undefined) return [];
    const inZone = this.parts.directory
      .candidates('consensus')
      .flatMap(({ nodeId, zone }) => (zone === wanted ? nodeId : []));
    return inZone.includes(this.parts.nodeId) ? [] : inZone;
  }

  private transferAfter(delayUs: number): void {
    if (this.cancelTransfer !== undefined || this.successors().length === 0) return;
    this.cancelTransfer = this.ports.timers.after(delayUs, () => {
      this.cancelTransfer = undefined;
      this.transferAfter(RETRY_US);
      const successors = this.successors().filter(this.parts.mayLead);
      if (successors.length === 0) return;
      // The first one might be a learner, which cannot lead.
      const to = successors[this.ports.random.below(successors.length)] as NodeId;
      this.ports.log.info('transferring the leadership to the leader zone', { to });
      void this.parts.group.transferLeadership(to);
    });
  }
}
