import { StoreAdmin } from '@synod/metadata';
import { OLDEST_STORE_VERSION, STORE_VERSION, SynodError } from '@synod/runtime';
import { Draws } from '@synod/simulation';
import { Broken } from './broken';
import type { Scenario } from './scenarios';
import type { SimulatedCluster } from './simulated-cluster';
import { type ClientHost, pause, sleep, type Workload } from './workload/workload';

/** Number of seeds among which one begins in an older store version. A prime, so that every kind of load meets an upgrade. */
const UPGRADE_PERIOD = 7;
const RETRY_US = 200_000;
/** Time limit for the last steps of an upgrade, after all faults have ended. */
const COMPLETION_US = 20_000_000;

/** Rare states that the runs with an upgrade must reach. */
export const UPGRADE_STATES: readonly string[] = ['cutover-under-load'];

/**
 * Returns the scenario of a seed. For some seeds, the cluster works in the store version of the previous release, until an operator
 * finalizes the upgrade under faults. Most of these clusters begin in a still older version, which they raise by themselves, and so have
 * the older layout of rows. All nodes run the present code, as they do after a rolling restart.
 */
export function sometimesUpgraded(scenario: Scenario, seed: number): Scenario {
  if (seed % UPGRADE_PERIOD !== UPGRADE_PERIOD - 1) return scenario;
  const initialStoreVersion = new Draws(seed, 'plan', 'upgrade').pick([1, 2, 3, OLDEST_STORE_VERSION]);
  return {
    ...scenario,
    shape: { ...scenario.shape, initialStoreVersion },
    // The upgrade comes first, so that a scenario can set a retention time of its own.
    workloads: (context, cluster) => [new Upgrade(cluster, scenario.workUs), ...scenario.workloads(context, cluster)],
  };
}

/** Workload that finalizes an upgrade at a random time, and checks at the end that every replica has left the older layout. */
class Upgrade implements Workload {
  readonly name = 'upgrade';
  readonly clients = 1;
  private finalized = false;
  private steps = 0;

  constructor(
    private readonly cluster: SimulatedCluster,
    private readonly workUs: number,
  ) {}

  /** Shortens the retention time, so that the round that logs the cutover falls into the run. */
  prepare(): Promise<void> {
    const member = this.cluster.consensus.find(({ name }) => name === this.cluster.leader())?.host;
    if (member === undefined) throw new Error('the consensus service has no leader');
    return new StoreAdmin(member.coordination).changeSettings({ retentionMs: this.workUs / 1_000 });
  }

  async step(host: ClientHost): Promise<void> {
    await (this.steps++ === 0 ? pause(host, this.workUs / 2) : sleep(host, RETRY_US));
    await this.finalize();
    if (this.finalized && this.pending() === undefined) this.cluster.world.probes.sometimes('cutover-under-load');
  }

  async finish(host: ClientHost): Promise<void> {
    const deadlineUs = this.cluster.world.now + COMPLETION_US;
    for (let pending = this.pending(); pending !== undefined; pending = this.pending()) {
      if (this.cluster.world.now > deadlineUs) throw new Broken('liveness', 'upgrade-completes', pending);
      await this.finalize();
      await sleep(host, RETRY_US);
    }
  }

  check() {
    return [];
  }

  /** Tries to finalize the upgrade. The command fails while a node is down. */
  private async finalize(): Promise<void> {
    if (this.finalized) return;
    try {
      await this.cluster.admin.finalizeUpgrade();
      this.finalized = true;
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
    }
  }

  /** Describes a part of the upgrade that a running node has not completed. */
  private pending(): string | undefined {
    for (const { name, host } of this.cluster.storage) {
      if (host === undefined) continue;
      if (host.routing.store.settings.storeVersion < STORE_VERSION) return `${name} has the older store version`;
      for (const [shard, { stateMachine }] of host.replicas.hosts)
        if (stateMachine.keepsDuplicates) return `shard ${shard} on ${name} has the older layout`;
    }
    return undefined;
  }
}
