import type { SettingsChange } from '@synod/metadata';
import { Draws } from '@synod/simulation';
import { Broken } from '../broken';
import type { ClientHost, Workload } from '../workload/workload';
import { fewestMoves } from './fewest-moves';
import type { Fleet, Machine } from './fleet';
import { insist, restoreSettings, settled } from './settling';

/** Limit on the number of replica moves, as a multiple of the minimum number needed. */
const MOVES_PER_OPTIMUM_MAX = 1.05;

/**
 * Simulated operator who changes one storage node at a time and waits for rebalancing to finish. Checks the number of replica moves
 * (property `moves-near-the-optimum`).
 */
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
    const { fleet, draws } = this;
    const { members, present, absent, cluster } = fleet;
    const change = draws.pick([
      'lose-disk',
      absent.length > 0 ? 'join' : 'leave',
      present.length > 3 ? 'leave' : 'join',
    ]);
    const machine = draws.pick(change === 'join' ? absent : present);
    const before = { promotions: members.promotions, shards: [...members.configurations.values()] };
    if (change === 'leave') await this.retire(machine, host);
    else fleet.replaceDisk(machine);
    await settled(fleet, host);
    const holders = before.shards.map((shard) =>
      shard.members.filter((member) => fleet.exists(member)).flatMap(({ nodeId }) => nodeId ?? []),
    );
    const nodes = fleet.present.map(({ name }) => name);
    const optimum = fewestMoves(holders, nodes);
    const moves = members.promotions - before.promotions;
    if (moves > MOVES_PER_OPTIMUM_MAX * optimum)
      throw new Broken('invariant', 'moves-near-the-optimum', `${change} took ${moves} moves instead of ${optimum}`);
    cluster.world.probes.sometimes('moves-counted');
  }

  async finish(host: ClientHost): Promise<void> {
    await restoreSettings(this.fleet);
    await settled(this.fleet, host);
  }

  check() {
    return [];
  }

  private async retire(machine: Machine, host: ClientHost): Promise<void> {
    const { admin } = this.fleet.cluster;
    await insist(host, () => admin.drain(machine.name));
    await settled(this.fleet, host);
    await insist(host, () => admin.remove(machine.name));
    await this.fleet.shutDown(machine, host);
  }
}
