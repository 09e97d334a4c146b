import { type LeaseOptions, type LogLimits, type ReplicationTimes } from '@synod/groups';
import { stateDigest } from '@synod/groups/testing';
import { SynodError } from '@synod/runtime';
import { RestartRequested } from '@synod/service-kit';
import type { NodePorts, SimNode, World } from '@synod/simulation';
import type { CorruptFolder } from '@synod/membership';
import { STORE_PREFIX, TABLES_FOLDER, WAL_FOLDER } from '../../../../apps/consensus/src/data-format';
import type { InitialMember } from '../../../../apps/consensus/src/membership/bootstrap';
import type { QuotaLimits } from '../../../../apps/consensus/src/alarms/quota';
import { ConsensusNode } from '../../../../apps/consensus/src/node';
import { DamageWatch } from '../../../../apps/consensus/src/disk/damage-watch';
import { checkTables, findCorruption, recoverDisk } from '../../../../apps/consensus/src/disk/disk-recovery';
import { Broken } from '../broken';
import { ReplicaWatcher } from '../replica-watcher';
import { checkStates } from '../state-check';
import { openEngine } from '../storage-engine';
import { isOfFailingDisk } from './failing-disks';
import { addressOf, Machine } from './machine';
import { MemberClient } from './member-client';

/** Limits of the simulated members. The store has no quota; only the free disk space is limited. */
export const SPACE_LIMITS: QuotaLimits = { quotaBytes: Infinity, reserveBytes: 64 << 20 };

export interface ConsensusShape {
  readonly initialMembers: number;
  /** Number of idle machines that new members may use. */
  readonly spares: number;
  readonly clients: number;
  readonly times: ReplicationTimes;
  readonly logLimits: LogLimits;
  /** Leader lease settings. If absent, every linearizable read must contact a majority. */
  readonly leases: LeaseOptions | undefined;
  /** Whether the simulation fills up some disks. If so, every member monitors its free disk space. */
  readonly disksFill: boolean;
}

/** Interval at which a member hashes its state. */
const AUDIT_PERIOD_US = 2_000_000;

/**
 * Simulated consensus service: production hosts on simulated machines. Some machines are idle until a member is added.
 */
export class ConsensusCluster {
  readonly watcher = new ReplicaWatcher({
    isDestroyed: ({ replicaId }) => this.machines.some(({ lostReplica }) => lostReplica === replicaId),
    mayShrink: (leaving) =>
      this.machines.some(
        ({ name, address, removalAsked }) =>
          removalAsked && leaving.some((voter) => voter.nodeId === name || voter.address === address),
      ),
  });
  readonly machines: readonly Machine[];
  readonly clients: readonly SimNode<MemberClient>[];
  private readonly initialMachines: readonly Machine[];

  constructor(
    readonly world: World,
    readonly shape: ConsensusShape,
  ) {
    this.machines = machineNames(shape).map((name) => {
      const machine = new Machine(name);
      machine.node = world.addNode(name, (ports) => this.startMember(machine, ports));
      return machine;
    });
    this.initialMachines = this.machines.slice(0, shape.initialMembers);
    for (const machine of this.initialMachines) machine.install(false);
    this.clients = Array.from({ length: shape.clients }, (_, index) =>
      world.addNode(
        `client-${index + 1}`,
        (ports) => new MemberClient(world, this.machines, ports.random, ports.timers),
        { role: 'client' },
      ),
    );
  }

  start(): void {
    for (const { node } of this.initialMachines) node.start();
    for (const client of this.clients) client.start();
  }

  get leader(): Machine | undefined {
    return this.machines.find(({ member }) => member?.host.isLeader === true);
  }

  /** Returns the machines in `member`'s view of the cluster membership. All members must have started. */
  machinesOf(member: ConsensusNode): Machine[] {
    return this.machines.filter((machine) => member.members.some(({ nodeId }) => nodeId === machine.name));
  }

  /** Whether all members have applied the same log. */
  get converged(): boolean {
    const leader = this.leader?.member;
    if (leader === undefined) return false;
    const { chosenThrough } = leader.host.group.status();
    return this.machinesOf(leader).every(({ member }) => member?.host.group.status().appliedThrough === chosenThrough);
  }

  /** Returns the log positions at which the members' states differ. A correct cluster has none. */
  diverged(): string[] {
    const digests = new Map<number, Set<string>>();
    for (const { member, store } of this.machines) {
      const status = member?.host.group.status();
      if (status === undefined || store === undefined) continue;
      const digest = stateDigest(store, status.group, STORE_PREFIX);
      digests.set(status.appliedThrough, (digests.get(status.appliedThrough) ?? new Set()).add(digest));
    }
    return [...digests].filter(([, states]) => states.size > 1).map(([at]) => `instance ${at}`);
  }

  /** Checks that no member has raised a corruption alarm. Members raise this alarm when their state digests differ. */
  checkStates(): void {
    checkStates(this.machines.flatMap(({ member }) => member?.host ?? []));
  }

  private async startMember(machine: Machine, ports: NodePorts): Promise<ConsensusNode | undefined> {
    if (machine.idle) return undefined;
    const { name, incarnation, joins, clusterId, returnsTo } = machine;
    const known = joins ? this.machines : this.initialMachines;
    const initialMembers = known.map((each) => ({ nodeId: each.name, address: each.address }));
    try {
      await this.checkFolder(machine, initialMembers, ports);
      const damage = this.watchDamage(machine, ports);
      const draws = this.world.draws('engine', `${name}#${machine.node.incarnation?.number}`);
      const { tables, reader } = await openEngine({ ports, clusterId }, draws, (corruption) => {
        this.world.probes.sometimes('member-found-damaged-block');
        damage.found(corruption);
      });
      machine.store = reader;
      const node = await ConsensusNode.start({
        nodeId: name,
        incarnation,
        joined: clusterId !== undefined,
        joins,
        ...(returnsTo === undefined ? {} : { returnsTo }),
        initialMembers,
        advertised: { address: addressOf(name) },
        ports: { ...ports, timers: damage.timers },
        store: tables,
        peerTransport: ports.transport,
        clientTransport: ports.transport,
        failed: (error) => (isOfFailingDisk(error) ? this.ended(machine, error) : damage.failed(error)),
        observer: this.watcher,
        times: this.shape.times,
        logLimits: this.shape.logLimits,
        ...(this.shape.leases === undefined ? {} : { leases: this.shape.leases }),
        maintenance: {
          digestPeriodUs: AUDIT_PERIOD_US,
          ...(this.shape.disksFill ? { storage: { gauge: machine.gauge, limits: SPACE_LIMITS } } : {}),
        },
      });
      this.checkDamage(machine, node);
      machine.clusterId = node.cluster.clusterId;
      machine.returnsTo = undefined;
      machine.replicaId = node.host.group.status().replicaId;
      damage.start(node, tables);
      return node;
    } catch (error) {
      this.ended(machine, error);
      return undefined;
    }
  }

  /** Verifies the files of a starting member. Never resolves if they are corrupt. */
  private async checkFolder(
    machine: Machine,
    initialMembers: readonly InitialMember[],
    ports: NodePorts,
  ): Promise<void> {
    const { recorded, clusterId } = machine;
    const checkStore = async (): Promise<void> => {
      if (clusterId !== undefined) await checkTables({ ...ports, folder: TABLES_FOLDER });
    };
    const corruption = await findCorruption({
      disk: ports.disk,
      checkStore,
      ...(recorded === undefined ? {} : { recorded }),
    });
    if (machine.damage === 'rotten') {
      machine.damage = corruption && 'corrupt';
      if (corruption !== undefined) machine.lostReplica = machine.replicaId;
    }
    if (corruption !== undefined) await this.recoverFolder(machine, corruption, initialMembers, ports);
  }

  private watchDamage(machine: Machine, ports: NodePorts): DamageWatch {
    const folder = {
      repairsFromPeers: true,
      checkRepairable: () => Promise.resolve(),
      recordCorruption: (finding: string) => Promise.resolve(void (machine.recorded = finding)),
    };
    const end = (error: unknown): void => {
      if (!(error instanceof RestartRequested)) return this.ended(machine, error);
      this.world.probes.sometimes('damaged-member-restarted');
      ports.timers.after(0, () => {
        machine.node.kill('process');
        machine.node.start();
      });
    };
    return new DamageWatch({ folder, periodUs: AUDIT_PERIOD_US, end, ports });
  }

  /** Quarantines a corrupt data folder and restarts the simulated process with an empty one. Never resolves. */
  private async recoverFolder(
    machine: Machine,
    corruption: SynodError,
    initialMembers: readonly InitialMember[],
    ports: NodePorts,
  ): Promise<never> {
    const { name, clusterId, returnsTo = clusterId } = machine;
    if (machine.damage !== 'corrupt')
      throw new Broken('invariant', 'only-corruption-is-quarantined', `${name}: ${corruption.message}`);
    this.world.probes.sometimes('corruption-detected');
    const folder: CorruptFolder = {
      clusterId: returnsTo,
      checkQuarantineRoom: () => Promise.resolve(),
      reserveIncarnation: () => Promise.resolve(machine.nextIncarnation),
      quarantine: () => {
        machine.quarantine();
        return new Promise<never>(() => undefined);
      },
    };
    await recoverDisk(corruption, { nodeId: name, initialMembers, folder, peerTransport: ports.transport, ports });
    throw corruption;
  }

  /**
   * Checks two rules for a member that has just started: its log must not be corrupt, and it must not reuse the replica id of a lost disk.
   */
  private checkDamage(machine: Machine, node: ConsensusNode): void {
    const { damage, name, lostReplica } = machine;
    if (damage === 'corrupt') throw new Broken('invariant', 'rot-is-detected', `${name} started with a corrupt log`);
    if (damage !== 'blank') return;
    if (node.host.group.status().replicaId === lostReplica) {
      throw new Broken(
        'invariant',
        'blank-disk-never-votes',
        `${name} acts as replica ${lostReplica}, whose disk is gone`,
      );
    }
    machine.damage = undefined;
    this.world.probes.sometimes(machine.returnsTo === undefined ? 'blank-disk-recovered' : 'corrupt-disk-recovered');
  }

  /** Handles a process that ended by itself or failed to start. Fails the run if the cause is a bug. */
  private ended(machine: Machine, error: unknown): void {
    const { failing } = machine;
    if (failing !== undefined && isOfFailingDisk(error)) return this.diskFailed(machine, failing);
    const reason = error instanceof SynodError ? this.reasonOf(machine, error) : undefined;
    if (reason === undefined) return this.world.fail(error);
    this.world.probes.sometimes(reason);
    machine.ended = true;
    machine.node.kill('process');
  }

  /** Restarts a process whose disk failed, as a supervisor does. */
  private diskFailed(machine: Machine, { backAfterUs, darkAfterUs }: NonNullable<Machine['failing']>): void {
    const { node } = machine;
    machine.failing = undefined;
    node.kill('process');
    this.world.after(backAfterUs, () => {
      node.start();
      if (darkAfterUs === undefined) return;
      this.world.after(darkAfterUs, () => {
        if (node.state === 'down') return;
        node.kill('power');
        node.start();
      });
    });
  }

  /** Returns a label for an expected error, such as `removed-member-stopped`. Returns undefined if the error is a bug. */
  private reasonOf(
    { damage, removalAsked, joins, clusterId }: Machine,
    { kind, message }: SynodError,
  ): string | undefined {
    if (damage === 'corrupt')
      return kind === 'corrupt' && [WAL_FOLDER, TABLES_FOLDER].some((name) => message.includes(name))
        ? 'corrupt-disk-rejected'
        : undefined;
    if (kind !== 'failed-precondition') return undefined;
    if (removalAsked && message.includes('was removed')) return 'removed-member-stopped';
    if (damage === 'blank') return 'blank-disk-rejected';
    return joins && clusterId === undefined && message.includes('has no place at') ? 'joined-too-early' : undefined;
  }
}

export function machineNames({ initialMembers, spares }: Pick<ConsensusShape, 'initialMembers' | 'spares'>): string[] {
  return Array.from({ length: initialMembers + spares }, (_, index) => `n${index + 1}`);
}
