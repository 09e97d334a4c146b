import { readStoreState, type SettingsChange } from '@synod/metadata';
import { Draws } from '@synod/simulation';
import { type ClientHost, endOfFailure, pause, sleep, type Workload } from '../workload/workload';
import type { Fleet, Machine } from './fleet';
import { insist, restoreSettings, settled } from './settling';

const ACTIONS = ['join', 'drain', 'undrain', 'lose-disk', 'lose-node', 'restart', 'pause', 'shrink'] as const;
type Action = (typeof ACTIONS)[number];

/**
 * Maximum time for which the operator pauses replica moves or keeps a node stopped.
 * It is longer than the grace period, after which the cluster treats a stopped node as gone.
 */
const INTERRUPTION_US_MAX = 3_000_000;
/** Maximum time to wait for a repair after a node loses its disk. It is long enough for the node's old registration to expire. */
const REPAIR_US = 15_000_000;

/**
 * Simulated operator who changes the storage nodes at random, without waiting for earlier changes to finish. Rebalancing must still
 * complete in the end.
 */
export class HastyOperator implements Workload {
  readonly name = 'hasty operator';
  readonly clients = 1;
  private readonly draws: Draws;
  /** Operator actions enabled in this run. Each run enables only a subset, so that each enabled action occurs more often. */
  private readonly actions: readonly Action[];
  private readonly gapUsMax: number;
  /** Machines that the operator has tried to drain or remove. The command may or may not have taken effect. */
  private readonly leaving = new Set<Machine>();

  constructor(
    private readonly fleet: Fleet,
    private readonly settings: SettingsChange,
  ) {
    this.draws = new Draws(fleet.cluster.world.seed, 'plan', 'operator');
    this.actions = ['join', ...ACTIONS.filter((action) => this.draws.chance(action === 'shrink' ? 1 : 4, 6))];
    this.gapUsMax = this.draws.logUniform(200_000, 2_000_000);
  }

  prepare(): Promise<void> {
    this.fleet.bootstrapped();
    return this.fleet.cluster.admin.changeSettings(this.settings);
  }

  async step(host: ClientHost): Promise<void> {
    const action = this.draws.pick(this.actions);
    const machines = await this.candidatesFor(action, host);
    if (machines.length === 0) return;
    await this.perform(action, this.draws.pick(machines), host).then(
      () => this.fleet.cluster.world.probes.sometimes(`operator-${action}`),
      endOfFailure,
    );
    await pause(host, this.gapUsMax);
  }

  /** Brings back drained or lost nodes until three nodes are active. Then waits for the store to settle. */
  async finish(host: ClientHost): Promise<void> {
    const { fleet, leaving } = this;
    const { admin } = this.fleet.cluster;
    await restoreSettings(fleet);
    for (const machine of [...fleet.present, ...fleet.absent]) {
      if (fleet.present.filter((each) => !leaving.has(each)).length >= 3) break;
      if (fleet.absent.includes(machine)) fleet.switchOn(machine);
      if (leaving.delete(machine)) await admin.undrain(machine.name).catch(endOfFailure);
    }
    await settled(fleet, host);
  }

  check() {
    return [];
  }

  private async candidatesFor(action: Action, host: ClientHost): Promise<readonly Machine[]> {
    const { fleet } = this;
    switch (action) {
      case 'join':
        return fleet.absent;
      case 'undrain':
        return [...this.leaving];
      case 'lose-disk':
      case 'lose-node':
        return (await this.dispensable(host)).filter((machine) => fleet.present.includes(machine));
      case 'shrink':
        return (await this.dispensable(host)).length === fleet.cluster.storage.length ? fleet.present : [];
      default:
        return fleet.present;
    }
  }

  /** Reads the status, and returns the machines whose data the cluster should be able to lose. Returns none if the status is unavailable. */
  private async dispensable(host: ClientHost): Promise<Machine[]> {
    const { fleet } = this;
    const status = await readStoreState(host.coordination).catch(endOfFailure);
    if (typeof status === 'string') return [];
    return fleet.cluster.storage.filter((machine) => fleet.toleratesLossOf(machine, status));
  }

  private async perform(action: Action, machine: Machine, host: ClientHost): Promise<void> {
    const { fleet, draws } = this;
    const { admin } = this.fleet.cluster;
    switch (action) {
      case 'join':
        return fleet.switchOn(machine);
      case 'drain':
        this.leaving.add(machine);
        return admin.drain(machine.name);
      case 'undrain':
        await admin.undrain(machine.name);
        this.leaving.delete(machine);
        return;
      case 'lose-disk':
        fleet.replaceDisk(machine);
        return draws.chance(1, 2) ? this.loseNewDisk(machine, host) : undefined;
      case 'lose-node':
        if (draws.chance(1, 4)) return fleet.switchOff(machine);
        await fleet.shutDown(machine, host);
        if (draws.chance(1, 2)) return;
        this.leaving.add(machine);
        return admin.remove(machine.name);
      case 'restart':
        await fleet.shutDown(machine, host);
        await pause(host, INTERRUPTION_US_MAX);
        return fleet.switchOn(machine);
      case 'pause':
        return this.changeBriefly(host, { paused: true });
      case 'shrink':
        fleet.members.votersMin = 1;
        fleet.cluster.shrinks = true;
        return this.changeBriefly(host, { replicas: 1 });
    }
  }

  /**
   * Replaces a machine's disk again, right after the first replica on the new disk has become a voter. The shards' logs only time this
   * fault. The status decides whether it happens.
   */
  private async loseNewDisk(machine: Machine, host: ClientHost): Promise<void> {
    const { fleet } = this;
    const promoted = await new Promise<boolean>((resolve) => {
      const cancel = fleet.members.onChange(({ members }) => {
        if (members.some((each) => each.nodeId === machine.name && !each.learner && fleet.exists(each))) resolve(true);
      });
      host.timers.after(REPAIR_US, () => {
        cancel();
        resolve(false);
      });
    });
    await sleep(host, 0); // A process must not be killed from one of its own events.
    if (!promoted || !(await this.dispensable(host)).includes(machine)) return;
    fleet.cluster.world.probes.sometimes('replacement-lost');
    fleet.replaceDisk(machine);
  }

  private async changeBriefly(host: ClientHost, change: SettingsChange): Promise<void> {
    const { admin } = this.fleet.cluster;
    await admin.changeSettings(change).catch(endOfFailure);
    await pause(host, INTERRUPTION_US_MAX);
    await insist(host, () => admin.changeSettings({ paused: false, replicas: 3 }));
  }
}
