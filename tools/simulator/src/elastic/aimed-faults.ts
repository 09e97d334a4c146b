import { Draws } from '@synod/simulation';
import { type ClientHost, pause, sleep, type Workload } from '../workload/workload';
import type { Fleet } from './fleet';
import type { MemberChange } from './member-watcher';

/** Maximum time that one workload step waits for a membership change. */
const WAIT_US = 500_000;
const DELAY_US_MAX = 100_000;
const OUTAGE_US_MAX = 2_000_000;

/** Injects a fault right after a shard's membership changes. Randomly timed faults would rarely occur in the middle of a replica move. */
export class AimedFaults implements Workload {
  readonly name = 'aimed faults';
  readonly clients = 1;
  private readonly draws: Draws;

  constructor(private readonly fleet: Fleet) {
    this.draws = new Draws(fleet.cluster.world.seed, 'plan', 'aimed faults');
  }

  async step(host: ClientHost): Promise<void> {
    const { draws } = this;
    const { cluster } = this.fleet;
    const change = await this.someChange(host);
    if (change === undefined) return;
    await sleep(host, draws.logUniform(1, DELAY_US_MAX));
    const members = [...new Set(change.members.flatMap(({ nodeId }) => nodeId ?? []))];
    const planner = cluster.leader() ?? 'consensus-1';
    const victims = draws.pick([[change.leader.nodeId], [draws.pick(members)], members, [planner]]);
    const end = draws.chance(2, 3) ? this.cutPower(victims) : this.isolate(victims);
    cluster.world.probes.sometimes('move-interrupted');
    await sleep(host, draws.logUniform(DELAY_US_MAX, OUTAGE_US_MAX));
    end();
    await pause(host, OUTAGE_US_MAX);
  }

  check() {
    return [];
  }

  /**
   * Waits for a membership change, skipping a random number of changes first. Without the skipping, faults would rarely hit the later steps
   * of a replica move. Returns undefined on timeout.
   */
  private someChange({ timers }: ClientHost): Promise<MemberChange | undefined> {
    return new Promise((resolve) => {
      const cancel = this.fleet.members.onChange((change) => {
        if (this.draws.chance(1, 6)) resolve(change);
      });
      timers.after(WAIT_US, () => {
        cancel();
        resolve(undefined);
      });
    });
  }

  private cutPower(victims: readonly string[]): () => void {
    const machines = victims.map((name) => this.fleet.cluster.world.node(name));
    for (const machine of machines) machine.kill('power');
    return () => machines.forEach((machine) => machine.start());
  }

  /** Partitions some machines from the other servers. Clients can still reach these machines. */
  private isolate(victims: readonly string[]): () => void {
    const { world, servers } = this.fleet.cluster;
    const others = servers.map(({ name }) => name).filter((name) => !victims.includes(name));
    const directions = victims.flatMap((victim) =>
      others.flatMap((other) => [
        { from: victim, to: other },
        { from: other, to: victim },
      ]),
    );
    world.network.cut(directions);
    return () => world.network.uncut(directions);
  }
}
