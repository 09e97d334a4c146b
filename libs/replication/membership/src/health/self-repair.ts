import { invariant } from '@synod/invariant';
import type { Cancel, Log, SynodError, Timers } from '@synod/runtime';
import { awaitRoom } from './await-room';

/** Polling interval while waiting until the cluster can run without this member. */
const CHECK_US = 1_000_000;
/**
 * Number of consecutive checks that must pass before a node restarts to repair itself. A check passes if the cluster can run without the
 * node. The second node in the repair order needs twice this number, the third three times, and so on.
 */
const SPARED_CHECKS = 5;
/** Interval at which the corruption error is logged again, as a number of self-repair checks. */
const REMINDER_CHECKS = 30;

/** Status of a node in its Paxos groups, used to decide when the node may repair itself. */
export interface Standing {
  /** Whether each of the node's groups has a responsive majority without the node. */
  readonly canBeSpared: boolean;
  /**
   * Position of this node in the repair order: a node with a higher position waits longer before it repairs itself.
   * Negative if the node was removed.
   */
  readonly position: number;
}

export interface SelfRepairOptions {
  /**
   * Checks that this node can get its data back from the other members.
   * @throws {SynodError} if a repair is impossible or not allowed
   */
  readonly checkRepairable: () => Promise<void>;
  /** Records the corruption in the data folder, so that the next start repairs the folder. Resolves when the record is on disk. */
  readonly record: (corruption: string) => Promise<void>;
  /** Stops this service and starts it again in the same process. */
  readonly restart: () => void;
  readonly ports: { readonly timers: Timers; readonly log: Log };
}

/**
 * Restarts a member to repair its corrupt data. First waits until the other members can form a majority on their own.
 * Invariant `withdraws-when-spared`: repairing one disk never makes the cluster lose its quorum.
 */
export class SelfRepair {
  /** Status of this node in its Paxos groups; undefined until the node takes part in the cluster. */
  membership: Standing | undefined;
  private firstCorruption: SynodError | undefined;
  private cancel: Cancel = () => undefined;
  private stopped = false;
  private checks = 0;
  private sparedChecks = 0;

  constructor(private readonly options: SelfRepairOptions) {}

  /** First corruption that this process found; undefined if there is none. */
  get corruption(): SynodError | undefined {
    return this.firstCorruption;
  }

  /** Logs the corruption, and starts the repair if possible. Only the first call has an effect. */
  async handleCorruption(corruption: SynodError): Promise<void> {
    if (this.firstCorruption !== undefined) return;
    this.firstCorruption = corruption;
    const { checkRepairable, ports } = this.options;
    ports.log.error('the data folder is corrupt', { corruption: corruption.message });
    const timers: Timers = {
      after: (us, run) => (this.stopped ? this.cancel : (this.cancel = ports.timers.after(us, run))),
    };
    try {
      await awaitRoom(checkRepairable, { log: ports.log, timers });
    } catch (reason) {
      ports.log.error('not repaired from peers; continuing with the corrupt data folder', {
        reason: (reason as Error).message,
      });
      return;
    }
    this.check(corruption);
  }

  stop(): void {
    this.stopped = true;
    this.cancel();
  }

  private check(corruption: SynodError): void {
    if (this.stopped) return;
    const { ports } = this.options;
    // If several members find corruption at once, the first in the list of members restarts first.
    const { canBeSpared, position } = this.membership ?? { canBeSpared: false, position: 0 };
    if (position < 0) return; // The member was removed, so this process is about to stop.
    this.sparedChecks = canBeSpared ? this.sparedChecks + 1 : 0;
    if (this.sparedChecks >= SPARED_CHECKS * (1 + position)) {
      void this.withdraw(corruption);
      return;
    }
    if (this.sparedChecks === 0 && this.checks++ % REMINDER_CHECKS === 0) {
      ports.log.error(
        'the data folder is corrupt; continuing, because the other members need this one for a majority',
        {
          corruption: corruption.message,
        },
      );
    }
    this.cancel = ports.timers.after(CHECK_US, () => this.check(corruption));
  }

  private async withdraw(corruption: SynodError): Promise<void> {
    const { record, restart, ports } = this.options;
    invariant(this.membership?.canBeSpared === true, 'withdraws-when-spared', () => corruption.message);
    try {
      await record(corruption.message);
    } catch (reason) {
      // Do not restart yet: if the corruption is not recorded, the next start uses the corrupt files.
      ports.log.error('cannot record the corruption in the data folder; trying again', {
        reason: (reason as Error).message,
      });
      this.sparedChecks = 0;
      this.cancel = ports.timers.after(CHECK_US, () => this.check(corruption));
      return;
    }
    if (this.stopped) return;
    ports.log.warn('withdraws, to rejoin as a new replica', { corruption: corruption.message });
    restart();
  }
}
