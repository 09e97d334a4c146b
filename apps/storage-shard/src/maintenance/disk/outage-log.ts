import { clusterKey, type Coordination } from '@synod/metadata';
import { type Cancel, type Log, SynodError, type Timers } from '@synod/runtime';

const CHECK_US = 5_000_000;
/** Number of failed checks in a row after which an outage is logged. Elections and restarts end sooner. */
const CHECKS_MIN = 3;
/** Number of checks between two log lines about the same outage. */
const REPEAT_CHECKS = 60;

/** Last step of every piece of advice about a lost majority. */
export const RESCUE_ADVICE =
  'stop the storage nodes, and save their data with `synod backup save FOLDER --data-dir DIR`; see "Disaster recovery" in docs/operate/repair.md';

interface OutagePorts {
  readonly timers: Timers;
  readonly log: Log;
  readonly coordination: Pick<Coordination, 'range'>;
}

/** Logs the way out of the two outages that no node can repair: a shard without a majority, and a lost consensus service. */
export class OutageLog {
  private failedChecks = { shards: 0, consensus: 0 };
  private cancel: Cancel | undefined;
  private stopped = false;

  /** @param vacantCount returns the number of this node's shards that have neither a leader nor a majority */
  constructor(
    private readonly ports: OutagePorts,
    private readonly vacantCount: () => number,
  ) {}

  start(): void {
    if (!this.stopped) this.cancel = this.ports.timers.after(CHECK_US, () => void this.check());
  }

  stop(): void {
    this.stopped = true;
    this.cancel?.();
  }

  private async check(): Promise<void> {
    const { log, coordination } = this.ports;
    const isLost = await coordination.range(clusterKey()).then(
      () => false,
      (error: unknown) => error instanceof SynodError && error.kind === 'unavailable',
    );
    if (this.stopped) return;
    const shards = this.vacantCount();
    if (this.isDue('consensus', isLost)) {
      log.error(
        `the consensus service does not answer; start its members, and check that the machines reach each other. If most of their disks are lost for good, ${RESCUE_ADVICE}`,
      );
    }
    // A node that starts without the consensus service does not learn the addresses of its peers.
    if (this.isDue('shards', shards > 0 && !isLost)) {
      log.error(
        `shards have no majority; start the other storage nodes with their old data folders, or if they run, check the links to them. If the folders are lost for good, ${RESCUE_ADVICE}`,
        { shards },
      );
    }
    this.start();
  }

  private isDue(outage: 'shards' | 'consensus', hasFailed: boolean): boolean {
    this.failedChecks[outage] = hasFailed ? this.failedChecks[outage] + 1 : 0;
    return this.failedChecks[outage] % REPEAT_CHECKS === CHECKS_MIN;
  }
}
