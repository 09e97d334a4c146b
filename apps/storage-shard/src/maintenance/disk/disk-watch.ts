import { LostData } from '@synod/groups';
import { Scrubber, SelfRepair, type Standing } from '@synod/membership';
import { type Clock, type Log, type SynodError, Ticker, type Timers } from '@synod/runtime';
import { RestartRequested } from '@synod/service-kit';
import type { TableStore } from '@synod/table-engine';

/** Intervals between two checks that the data folder still exists. A node that writes nothing loses no writes while it waits. */
const CHECK_PERIODS = { busyUs: 500_000, idleUs: 5_000_000 };

/** Data folder of a running node. */
export interface WatchedFolder {
  /** Called whenever the open store finds corrupt data. */
  onCorruption: (corruption: SynodError) => void;
  /** @throws {SynodError} if the folder's contents cannot be moved to quarantine */
  checkQuarantineRoom(): Promise<void>;
  /** Records damage in the folder, so that the next start replaces the data. */
  recordCorruption(description: string): Promise<void>;
  /** Returns an error if a part of the folder was deleted. */
  findLoss(): Promise<SynodError | undefined>;
}

export interface DiskWatchOptions {
  readonly folder: WatchedFolder;
  readonly store: TableStore;
  readonly withdrawal: Standing & { begin(corruption: SynodError): void };
  /** Pause between two scrubs of the store. */
  readonly periodUs: number;
  /** Stops the service with an error. If the error is `RestartRequested`, the service then restarts. */
  readonly end: (error: unknown) => void;
  readonly ports: { readonly clock: Clock; readonly timers: Timers; readonly log: Log };
}

/**
 * Watches the data folder of a running node for damage. Records any damage that it finds, and restarts the node. During startup, the node
 * then replaces the damaged data.
 */
export class DiskWatch {
  private readonly repair: SelfRepair;
  private readonly scrubber: Scrubber;
  private readonly ticker: Ticker;
  private checking = false;
  /** Corruption that forces the node to stop or restart. */
  private fatal: SynodError | undefined;
  private stopped = false;

  constructor(private readonly options: DiskWatchOptions) {
    const { folder, store, withdrawal, periodUs, end, ports } = options;
    this.repair = new SelfRepair({
      checkRepairable: () => folder.checkQuarantineRoom(),
      record: (corruption) => folder.recordCorruption(corruption),
      restart: () => end(new RestartRequested(`the data folder is corrupt: ${this.corruption?.message}`)),
      ports,
    });
    this.repair.membership = withdrawal;
    folder.onCorruption = (corruption) => {
      withdrawal.begin(corruption);
      void this.repair.handleCorruption(corruption);
    };
    this.scrubber = new Scrubber({ store, periodUs, found: folder.onCorruption, ports });
    this.ticker = new Ticker(ports, CHECK_PERIODS, () => {
      if (!this.checking) void this.check();
      return false;
    });
    this.written();
  }

  /** Reports that the node has written to its folder, so that the next check comes soon. */
  written(): void {
    this.ticker.wake();
  }

  /** Corruption found since the node started, if any. */
  get corruption(): SynodError | undefined {
    return this.fatal ?? this.repair.corruption;
  }

  /** Handles an error that has stopped the node's replicas. Restarts the node if its folder is damaged; otherwise ends the process. */
  async failed(error: unknown): Promise<void> {
    const damage = error instanceof LostData ? error : (this.corruption ?? (await this.options.folder.findLoss()));
    if (damage === undefined) this.options.end(error);
    else this.restart(damage);
  }

  /** Stops watching, and closes the store. */
  async close(): Promise<void> {
    const { store, folder, ports } = this.options;
    this.stopped = true;
    this.ticker.stop();
    this.scrubber.stop();
    this.repair.stop();
    await store.close().catch((error: unknown) => {
      if (this.corruption === undefined) throw error;
      ports.log.warn('the damaged store cannot be written', { error: String(error) });
    });
    if (this.fatal !== undefined) await folder.recordCorruption(this.fatal.message);
  }

  private restart(damage: SynodError): void {
    if (this.stopped || this.fatal !== undefined) return;
    this.fatal = damage;
    this.options.withdrawal.begin(damage);
    this.options.end(new RestartRequested(damage.message));
  }

  private async check(): Promise<void> {
    this.checking = true;
    const loss = await this.options.folder.findLoss();
    if (loss === undefined) this.checking = false;
    else this.restart(loss);
  }
}
