import type { SettingsChange } from '@synod/metadata';
import { Draws } from '@synod/simulation';
import { Broken } from '../broken';
import type { ClientHost, Workload } from '../workload/workload';
import type { Fleet } from './fleet';
import { insist, settled } from './settling';

/** Highest allowed ratio between the completed moves and the fewest possible moves. */
const MOVES_PER_OPTIMUM_MAX = 1.05;

/** Operator who changes one storage node, waits until the store has settled, and counts the moves (property `moves-near-the-optimum`). */
export class PatientOperator implements Workload {
  readonly name = 'patient operator';
  readonly clients = 1;
  private readonly draws: Draws;

  constructor(
    private readonly fleet: Fleet,
    private readonly settings: SettingsChange,
  ) {
    this.draws = new Draws(fleet.cluster.world.seed, 'plan', 'operator');
  }

  prepare(): Promise<void> {
    this.fleet.bootstrapped();
    return this.fleet.cluster.admin.changeSettings(this.settings);
  }

  async step(host: ClientHost): Promise<void> {
    const { members, present, absent, cluster } = this.fleet;
    const change = this.draws.pick<'replaceDisk' | 'join' | 'leave'>([
      'replaceDisk',
      absent.length > 0 ? 'join' : 'leave',
      present.length > 3 ? 'leave' : 'join',
    ]);
    const before = members.promotions;
    const optimum = await this[change](host);
    const moves = members.promotions - before;
    if (moves > MOVES_PER_OPTIMUM_MAX * optimum)
      throw new Broken('invariant', 'moves-near-the-optimum', `${change} took ${moves} moves instead of ${optimum}`);
    cluster.world.probes.sometimes('moves-counted');
  }

  finish(host: ClientHost): Promise<void> {
    return settled(this.fleet, host);
  }

  check() {
    return [];
  }

  /** Adds a node. Returns the node's fair share of the replicas. */
  private async join(host: ClientHost): Promise<number> {
    const { fleet } = this;
    const machine = this.draws.pick(fleet.absent);
    fleet.replaceDisk(machine);
    await settled(fleet, host);
    return Math.floor((3 * fleet.cluster.shape.shards) / fleet.present.length);
  }

  /** Drains and removes a node. Returns the number of replicas that the node held. */
  private async leave(host: ClientHost): Promise<number> {
    const { fleet } = this;
    const machine = this.draws.pick(fleet.present);
    const held = fleet.replicasOn(machine);
    const { admin } = this.fleet.cluster;
    await insist(host, () => admin.drain(machine.name));
    await settled(fleet, host);
    await insist(host, () => admin.remove(machine.name));
    await fleet.shutDown(machine, host);
    return held;
  }

  /** Restarts a node with an empty disk. Returns the number of lost replicas. */
  private async replaceDisk(host: ClientHost): Promise<number> {
    const { fleet } = this;
    const machine = this.draws.pick(fleet.present);
    const held = fleet.replicasOn(machine);
    fleet.replaceDisk(machine);
    await settled(fleet, host);
    return held;
  }
}
