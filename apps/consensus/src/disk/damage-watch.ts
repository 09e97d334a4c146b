import { Scrubber, SelfRepair, type Standing } from '@synod/membership';
import { type Log, SynodError, type Timers } from '@synod/runtime';
import { RestartRequested } from '@synod/service-kit';
import type { TableStore } from '@synod/table-engine';

export interface DamageWatchOptions {
  readonly folder: {
    /** Whether the settings let the member replace its data with a copy from other members. */
    readonly repairsFromPeers: boolean;
    /** @throws {SynodError} if a repair is impossible or not allowed */
    checkRepairable(): Promise<void>;
    recordCorruption(description: string): Promise<void>;
  };
  /** Pause between two scrubs of the store. */
  readonly periodUs: number;
  /** Stops the service with an error. If the error is `RestartRequested`, the service then restarts. */
  readonly end: (error: unknown) => void;
  readonly ports: { readonly timers: Timers; readonly log: Log };
}

interface WatchedMember {
  readonly membership: Standing;
  transferLeadership(): Promise<void>;
}

/**
 * Reacts to damage in the store of a running member. Each reaction ends in a restart, which replaces the data (see `recoverDisk`).
 *
 * - A block fails its checksum. All other reads are still right, so the member gives up the leadership, and stays while a quorum needs it.
 * - A log entry or a background task needs that block. The member cannot go on, and restarts at once.
 * - A majority holds another state. Any answer may be wrong, so the member restarts at once.
 */
export class DamageWatch {
  readonly repair: SelfRepair;
  /** Timers for the member. A task that meets a damaged block restarts the member instead of ending the process. */
  readonly timers: Timers;
  private member: WatchedMember | undefined;
  private scrubber: Scrubber | undefined;
  /** Restart that waits for the end of the start, because a service that is still starting cannot restart. */
  private postponed: RestartRequested | undefined;

  constructor(private readonly options: DamageWatchOptions) {
    const { folder, ports } = options;
    this.repair = new SelfRepair({
      checkRepairable: () => folder.checkRepairable(),
      record: (corruption) => folder.recordCorruption(corruption),
      restart: () => this.restart('the data folder is corrupt'),
      ports,
    });
    this.timers = { after: (delayUs, task) => ports.timers.after(delayUs, () => this.run(task)) };
  }

  /** Starts the scrub. Must be the last step of the member's start. */
  start(member: WatchedMember, store: Pick<TableStore, 'scrub'>): void {
    const { periodUs, ports, end } = this.options;
    this.member = member;
    this.repair.membership = member.membership;
    this.scrubber = new Scrubber({ store, periodUs, found: this.found, ports });
    if (this.postponed !== undefined) ports.timers.after(0, () => end(this.postponed));
  }

  stop(): void {
    this.scrubber?.stop();
    this.repair.stop();
  }

  /** Handles a block that fails its checksum. */
  readonly found = (corruption: SynodError): void => {
    if (this.repair.corruption !== undefined) return;
    void this.repair.handleCorruption(corruption);
    void this.member?.transferLeadership();
  };

  /** Handles an error that has stopped the member's replica. The next start verifies all files, so damage needs no record. */
  readonly failed = (error: unknown): void => {
    const { folder, end } = this.options;
    const { corruption } = this.repair;
    if (corruption !== undefined && folder.repairsFromPeers) this.restart(corruption.message);
    else end(error);
  };

  /** Handles the verdict that a majority of the members holds another state. */
  readonly differs = (): void => {
    const { folder, end } = this.options;
    const corruption = 'the store holds another state than a majority of the members does at the same place in the log';
    folder.recordCorruption(corruption).then(() => this.restart(corruption), end);
  };

  private run(task: () => void): void {
    try {
      task();
    } catch (error) {
      if (!(error instanceof SynodError) || error.kind !== 'corrupt') throw error;
      this.failed(error);
    }
  }

  private restart(reason: string): void {
    this.options.ports.log.warn('restarting to replace the data folder', { reason });
    if (this.member === undefined) this.postponed = new RestartRequested(reason);
    else this.options.end(new RestartRequested(reason));
  }
}
