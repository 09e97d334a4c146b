import { SynodError } from '@synod/runtime';
import type { Draws, World } from '@synod/simulation';
import type { GroupMember } from '@synod/groups';
import type { MemberOperation } from '../../../../apps/consensus/src/membership/member-changes';
import { TABLES_FOLDER, WAL_FOLDER } from '../../../../apps/consensus/src/data-format';
import { EtcdError } from '../../../../apps/consensus/src/state/errors';
import { corruptLog, corruptTables } from './bit-rot';
import type { ConsensusCluster } from './consensus-cluster';
import type { Machine } from './machine';
import type { MemberClient } from './member-client';
import { Outgrowth } from './outgrowth';

/** Settings for the simulated operator's random actions in one run. */
export interface OperatorHabits {
  /** Target number of voters in the cluster. */
  readonly voters: number;
  /** Maximum pause between two inspections of the cluster. */
  readonly pauseUsMax: number;
  /** Actions that the simulated operator may take; empty to keep the membership fixed. */
  readonly actions: readonly OperatorAction[];
}

export type OperatorAction =
  'grow' | 'outgrow' | 'remove' | 'remove-leader' | 'move-leader' | 'blank-disk' | 'bit-rot' | 'table-rot';

/** Minimum number of voters that the cluster must have before the simulated operator may destroy a disk. */
const VOTERS_MIN = 3;
/** Longest simulated pause of a newly elected leader. */
const PAUSE_US_MAX = 4_000_000;
/** Maximum polling interval of the simulated operator during a scenario. */
const HURRY_US_MAX = 100_000;

/**
 * Simulated operator. Adds, promotes, removes and replaces members, transfers the leadership, and destroys disks, one action at a time.
 *
 * Destroys a disk only if a majority of the voters still has every acknowledged write. The cluster must therefore recover after all faults
 * have ended.
 */
export class Operator {
  /** Whether an earlier membership change has an unknown outcome and could still take effect. */
  private unsettled = false;
  private perturbs = true;
  private scenario: Outgrowth | undefined;
  /** Whether the simulated operator begins with the `Outgrowth` scenario, which grows the cluster while one member is partitioned off. */
  private startsWithScenario: boolean;
  /** Whether the simulated operator has finished all repairs. */
  tidy = false;

  constructor(
    private readonly world: World,
    private readonly cluster: ConsensusCluster,
    private readonly client: MemberClient,
    private readonly habits: OperatorHabits,
    private readonly draws: Draws,
  ) {
    this.startsWithScenario = habits.actions.includes('outgrow') && draws.chance(2, 3);
  }

  /** Whether the `Outgrowth` scenario is running. */
  get inScenario(): boolean {
    return this.scenario !== undefined;
  }

  /** Runs the operator loop forever: inspects the cluster and changes its membership. A rejection indicates a bug. */
  async work(): Promise<never> {
    for (;;) {
      await this.client.pause(
        1 + this.draws.below(this.scenario === undefined ? this.habits.pauseUsMax : HURRY_US_MAX),
      );
      try {
        await this.step();
      } catch (error) {
        if (!(error instanceof SynodError) && !(error instanceof EtcdError)) throw error;
      }
    }
  }

  /** Stops the simulated operator from making random membership changes. Repairs continue. */
  calm(): void {
    this.perturbs = false;
    this.stopScenario();
  }

  private async step(): Promise<void> {
    this.tidy = false;
    if (this.scenario?.hasFailed === true || this.scenario?.isLate === true) this.stopScenario();
    const members = await this.client.call(
      'unavailable',
      async (node) => {
        await node.host.readBarrier();
        return node.members;
      },
      this.scenario?.leader,
    );
    if (this.unsettled) return this.settle(members);
    if (this.retireLeftovers(members)) return;
    const place = members.find(({ nodeId }) => nodeId === undefined);
    if (place !== undefined) return this.startAdded(place);
    const lost = members.find((member) => this.machineOf(member).damage !== undefined);
    if (lost !== undefined) return this.repair(lost);
    const voters = members.filter(({ learner }) => !learner);
    const learner = members.find((member) => member.learner);
    if (learner !== undefined) return this.change({ kind: 'promote', replicaId: learner.replicaId });
    if (this.scenario !== undefined) return this.continueScenario(this.scenario, voters);
    if (this.perturbs && this.startsWithScenario) return this.startScenario(voters);
    if (this.perturbs && this.habits.actions.length > 0 && this.draws.chance(1, 2)) return this.perturb(voters);
    if (voters.length < this.habits.voters) return this.add(this.draws.chance(1, 2));
    this.tidy = members.every((member) => this.machineOf(member).member !== undefined);
  }

  /** Ensures that earlier membership change requests can no longer take effect. */
  private settle(members: readonly GroupMember[]): Promise<void> {
    const member = this.draws.pick(members);
    return this.change({ kind: 'update', replicaId: member.replicaId, address: this.machineOf(member).address });
  }

  /** Frees the machine of a removed member for reuse. */
  private retireLeftovers(members: readonly GroupMember[]): boolean {
    const names = new Set(members.map((member) => this.machineOf(member).name));
    const leftover = this.cluster.machines.find((machine) => !machine.idle && !names.has(machine.name));
    if (leftover === undefined) return false;
    leftover.retire();
    return true;
  }

  /** Starts or restarts the process of an added member. */
  private startAdded(place: GroupMember): void {
    const machine = this.machineOf(place);
    if (machine.idle) {
      machine.install(true);
      machine.node.kill('process');
    } else if (machine.ended) machine.ended = false;
    machine.node.start();
  }

  /**
   * Repairs a member whose disk was lost or corrupted. Usually restarts the process, which then recovers by itself. Sometimes removes the
   * member from the cluster instead.
   */
  private repair(lost: GroupMember): Promise<void> | void {
    const machine = this.machineOf(lost);
    if (machine.damage === 'rotten') {
      if (this.perturbs) return;
      // A start verifies all tables, and so shows whether the damage is still there.
      machine.node.kill('process');
    } else if (this.draws.chance(1, 6)) return this.remove(lost);
    machine.ended = false;
    machine.node.start();
  }

  private perturb(voters: readonly GroupMember[]): Promise<void> | void {
    const action = this.draws.pick(this.habits.actions);
    const victim = this.draws.pick(voters);
    switch (action) {
      case 'grow': {
        const full = this.cluster.machines.every(({ idle }) => !idle);
        const shrinks = full || (voters.length > this.habits.voters && this.draws.chance(1, 2));
        return shrinks ? this.remove(victim) : this.add(this.draws.chance(1, 2));
      }
      case 'outgrow':
        return this.startScenario(voters);
      case 'remove':
        return this.removeOne(voters, victim);
      case 'remove-leader': {
        const { leader } = this.cluster;
        return this.removeOne(voters, voters.find((member) => this.machineOf(member) === leader) ?? victim);
      }
      case 'move-leader':
        return this.moveLeader(victim);
      case 'blank-disk':
        if (!this.canLoseDisk(voters)) return;
        this.world.probes.sometimes('disk-replaced');
        this.machineOf(victim).loseDisk(victim.replicaId);
        this.machineOf(victim).node.start();
        return;
      case 'table-rot':
        if (!this.canLoseDisk(voters)) return;
        corruptTables(this.machineOf(victim).node, TABLES_FOLDER, this.draws);
        this.machineOf(victim).damage = 'rotten';
        return;
      case 'bit-rot':
        if (this.canLoseDisk(voters)) this.rot(this.machineOf(victim), victim.replicaId);
    }
  }

  private rot(machine: Machine, replicaId: number): void {
    machine.node.kill('process');
    if (corruptLog(machine.node, WAL_FOLDER, this.draws)) {
      this.world.probes.sometimes('log-corrupted');
      machine.damage = 'corrupt';
      machine.lostReplica = replicaId;
    }
    machine.node.start();
  }

  /** Reports whether the cluster would survive the loss of another disk now. */
  private canLoseDisk(voters: readonly GroupMember[]): boolean {
    const machines = this.cluster.machines.filter(({ idle }) => !idle);
    const versions = machines.map(({ member }) => member?.membership.configuration.version);
    return (
      voters.length >= VOTERS_MIN &&
      machines.length === voters.length &&
      versions.every((version) => version !== undefined && version === versions[0])
    );
  }

  /** Starts the `Outgrowth` scenario if the cluster is healthy. */
  private startScenario(voters: readonly GroupMember[]): void {
    const machines = voters.map((member) => this.machineOf(member));
    this.scenario = Outgrowth.begin(this.world, this.cluster, machines, this.draws);
    if (this.scenario !== undefined) this.startsWithScenario = false;
  }

  /** Runs the next step of a scenario that grows the cluster: adds a member, or finishes if there are enough voters. */
  private async continueScenario(scenario: Outgrowth, voters: readonly GroupMember[]): Promise<void> {
    if (voters.length < scenario.voters) return this.add(true);
    await scenario.end(this.client);
    this.scenario = undefined;
  }

  private stopScenario(): void {
    this.scenario?.stop();
    this.scenario = undefined;
  }

  private add(learner: boolean): Promise<void> | void {
    const spares = this.cluster.machines.filter(({ idle }) => idle);
    if (spares.length === 0) return;
    const { address } = this.draws.pick(spares);
    return this.change({ kind: 'add', address, learner });
  }

  private async removeOne(voters: readonly GroupMember[], victim: GroupMember): Promise<void> {
    if (voters.length > 2) await this.remove(victim);
  }

  private remove(victim: GroupMember): Promise<void> {
    const machine = this.machineOf(victim);
    machine.removalAsked = true;
    if (machine === this.cluster.leader) this.world.probes.sometimes('leader-removal-asked');
    return this.change({ kind: 'remove', replicaId: victim.replicaId });
  }

  private async moveLeader(to: GroupMember): Promise<void> {
    const { leader } = this.cluster;
    if (leader === undefined) return;
    // Sometimes suspend the new leader, so that the old one has to continue.
    const { node } = this.machineOf(to);
    if (to.nodeId !== leader.name && this.draws.chance(1, 3)) {
      node.pause();
      this.world.after(this.draws.between(1, PAUSE_US_MAX), () => node.resume());
    }
    await this.client.call('unavailable', (node) => node.host.moveLeader(to.nodeId ?? ''), leader);
  }

  private async change(operation: MemberOperation): Promise<void> {
    try {
      await this.client.call('outcome-unknown', (node) => node.host.changeMembers(operation), this.scenario?.leader);
      this.unsettled = false;
      this.world.probes.sometimes(`member-${operation.kind}`);
    } catch (error) {
      const refused = error instanceof EtcdError && !error.code.startsWith('timed-out');
      const notDone = error instanceof SynodError && error.kind === 'unavailable';
      if (!refused && !notDone) this.unsettled = true;
      throw error;
    }
  }

  private machineOf({ nodeId, address }: GroupMember): Machine {
    const machine = this.cluster.machines.find((each) => each.name === nodeId || each.address === address);
    if (machine === undefined) throw new Error(`no machine for ${nodeId ?? address}`);
    return machine;
  }
}
