import {
  isCordoned,
  LinkReport,
  NodeDirectory,
  Registration,
  type UnreachableNode,
  UpgradeWatch,
} from '@synod/metadata';
import {
  type Cancel,
  NodeRemoved,
  OLDEST_STORE_VERSION,
  peerProtocolAt,
  STORE_VERSION,
  type Traffic,
} from '@synod/runtime';
import {
  type GroupConfiguration,
  type GroupMember,
  lostLogError,
  type NodeId,
  peerProtocol,
  ReplicaHost,
} from '@synod/groups';
import { TimestampGuard } from './cluster/timestamp-guard';
import { MemberRoom } from './alarms/member-room';
import { Cuts } from './backup/cuts';
import { BackgroundTasks } from './background-task';
import { CoordinationHost } from './coordination-host';
import { STORE_PREFIX, WAL_FOLDER } from './data-format';
import { LeaderZone } from './leader/leader-zone';
import { Admission } from './membership/admission';
import { Bootstrap } from './membership/bootstrap';
import { CONSENSUS_GROUP } from './membership/bootstrap-protocol';
import { BootstrapStore, type BootstrapRecord } from './membership/bootstrap-store';
import type { MemberOperation } from './membership/member-changes';
import { Membership } from './membership/membership';
import { Rejoin } from './membership/rejoin';
import type { ConsensusNodeOptions } from './node-options';
import { LeaderLinks } from './requests/leader-link';
import { LocalCoordination } from './cluster/local-coordination';
import { MemberClocks } from './cluster/member-clocks';
import { TimestampService } from './cluster/timestamp-service';
import type { ApplyResult } from './state/results';
import { EtcdStateMachine } from './state/state-machine';

/** Timeout for deregistering the node and transferring leadership during shutdown. */
const FAREWELL_US = 1_000_000;
/** Grace period for a removed member to answer pending requests before it stops. */
const LAST_ANSWERS_US = 500_000;

/** Consensus node, which replicates etcd's data model with Paxos. The node accesses the clock, disk and network only through interfaces. */
export class ConsensusNode {
  /** Background tasks of this member, in the order in which they receive events. */
  readonly tasks = new BackgroundTasks();
  readonly membership: Membership;
  readonly host: CoordinationHost;
  /** In-process coordination client. It may write Synod's internal keys. */
  readonly coordination: LocalCoordination;
  readonly timestamps: TimestampService;
  readonly cuts: Cuts;
  private readonly links: LeaderLinks;
  readonly linkReport: LinkReport;
  readonly upgrade: UpgradeWatch;
  private readonly registration: Registration;
  private readonly directory: NodeDirectory;
  private readonly rejoin: Rejoin;

  private constructor(
    private readonly options: ConsensusNodeOptions,
    private readonly bootstrap: Bootstrap,
    /** Bootstrap record: the cluster's id and its initial members. */
    readonly cluster: BootstrapRecord,
    private readonly replicas: ReplicaHost,
    /** Versions of the peer protocol, which `replicas` reads at each new connection. */
    release: { understands: number },
  ) {
    const { nodeId, incarnation, ports, peerTransport, clientTransport, security } = options;
    const { clusterId, members: initial, joined } = cluster;
    const { tasks } = this;
    const machine = new EtcdStateMachine(
      STORE_PREFIX,
      (effects) => tasks.applied(effects),
      () => tasks.reloaded(),
    );
    const group = replicas.addGroup<ApplyResult>({
      bootstrap: { group: CONSENSUS_GROUP, members: initial },
      ...(joined === undefined ? {} : { joined }),
      preferred: initial[0]?.nodeId === nodeId,
      stateMachine: machine,
      prefix: STORE_PREFIX,
      leadershipChanged: (leads) => (leads ? tasks.lead() : tasks.resign()),
      leaderChanged: () => tasks.leaderChanged(),
      configurationChanged: () => {
        this.membership.updatePeers();
        this.rejoin.start();
      },
      removed: () => this.removed(),
    });
    const strict = options.strictReconfigCheck ?? true;
    this.membership = new Membership({
      nodeId,
      clusterId,
      initialMembers: options.initialMembers,
      group,
      replicas,
      strict,
    });
    const { membership } = this;
    const { urgentTransport = peerTransport } = options;
    this.links = new LeaderLinks(
      { ...ports, transport: peerTransport, urgentTransport },
      membership.addresses,
      replicas,
    );
    const clocks = new MemberClocks({
      clock: ports.clock,
      nodeId,
      voters: () => membership.members.filter(({ learner }) => !learner).map((member) => member.nodeId),
      wallMsOf: (member) => (replicas.isResponsive(member) ? replicas.peerClocks.wallMs(member) : undefined),
    });
    replicas.peerClocks.changed = () => clocks.update();
    const tokens = options.tokens?.(clusterId, { wallMs: () => clocks.nowMs() });
    this.host = new CoordinationHost({
      ...options,
      tokens,
      group,
      machine,
      tasks,
      members: membership,
      link: this.links,
      fenced: () => this.upgrade.fenced,
      hasHungDisk: () => replicas.hasHungDisk,
      roundTripUs: () => replicas.roundTripUs,
      room: new MemberRoom(replicas.room, (full) => this.registration.update({ full })),
    });
    this.coordination = new LocalCoordination(this.host);
    const { coordination } = this;
    this.timestamps = new TimestampService({
      ports,
      coordination,
      time: clocks,
      group,
      clusterId,
      isLeased: options.oracleLease === true,
      clientTransport,
      peerTransport,
      guard: security && new TimestampGuard(ports, this.host, security),
      confirm: (key) => this.host.digests.confirm(machine.keySpaces.rowsOf(options.store, key)),
      otherLeader: () => this.otherLeader,
      clientAddress: (member) => this.clientAddress(member),
      suspect: (leader) => this.links.suspect(leader),
      peerAddresses: membership.addresses,
    });
    this.cuts = new Cuts(this.host, options.store, this.timestamps);
    const peerAddress = ownPeerAddress(options);
    const self = { service: 'consensus', nodeId, incarnation, peerAddress, ...options.advertised } as const;
    const silentMembers = (): UnreachableNode[] =>
      membership.members.flatMap(({ nodeId: member = nodeId }) =>
        member === nodeId || (replicas.isResponsive(member) && !replicas.cannotCall(member))
          ? []
          : { service: 'consensus', nodeId: member },
      );
    this.linkReport = new LinkReport(ports.clock, silentMembers, () => replicas.sickPeers());
    this.registration = new Registration({ ...ports, coordination }, self, undefined, this.linkReport);
    this.directory = new NodeDirectory({ ...ports, coordination }, 'consensus');
    this.rejoin = new Rejoin(ports, incarnation, membership, (action, operation) =>
      this.changeMembers(action, operation),
    );
    const mayLead = (member: NodeId): boolean =>
      replicas.isResponsive(member) && replicas.mayLead(member, group.configuration);
    const leaderZone = new LeaderZone(
      { ...ports, coordination },
      { nodeId, group, directory: this.directory, mayLead },
    );
    this.upgrade = new UpgradeWatch(
      { ...ports, coordination },
      {
        connectedMembers: () =>
          membership.members.flatMap(({ nodeId: member = nodeId }) =>
            member !== nodeId && replicas.isResponsive(member) ? member : [],
          ),
        reached: (storeVersion) => {
          release.understands = Math.max(release.understands, peerProtocolAt(storeVersion, 'consensus'));
          options.recordStoreVersion?.(storeVersion).catch(options.failed);
        },
      },
    );
    tasks.add(this.timestamps, this.cuts.journal, this.rejoin, leaderZone, this.upgrade);
  }

  /**
   * Starts a node: bootstraps the cluster, joins a running cluster, or continues after a restart. A bootstrap waits until all initial
   * members have started.
   * @throws {SynodError} if the node must not take part in the cluster, or if its data is corrupt
   */
  static async start(options: ConsensusNodeOptions): Promise<ConsensusNode> {
    const { nodeId, incarnation, ports, peerTransport } = options;
    const bootstrap = new Bootstrap({
      ...options,
      store: new BootstrapStore(ports.disk),
      ports: { ...ports, transport: peerTransport },
    });
    const cluster = await bootstrap.establish();
    const address = ownPeerAddress(options);
    const release = {
      speaks: peerProtocolAt(STORE_VERSION, 'consensus'),
      understands: peerProtocolAt(options.storeVersion ?? OLDEST_STORE_VERSION, 'consensus'),
    };
    const replicas: ReplicaHost = await ReplicaHost.open({
      ...options,
      release,
      identity: {
        clusterId: cluster.clusterId,
        nodeId,
        incarnation,
        ...(address === undefined ? {} : { address }),
      },
      ports: { ...ports, transport: peerTransport, bulkTransport: options.bulkTransport ?? peerTransport },
      peerProtocol: peerProtocol(),
      walFolder: WAL_FOLDER,
      flushing: 'lazy',
      service: {
        isCordoned: () => isCordoned(node.upgrade.cordoned, { nodeId, address: options.advertised.address }),
        probe: (probe) => (probe.kind === 'peer' ? node.links.answers(probe.nodeId) : Promise.resolve(true)),
        changed: () => node.tasks.leaderChanged(),
      },
    });
    if (options.joined && replicas.loggedGroups().length === 0)
      throw lostLogError(`${nodeId} has been a member of consensus`);
    const node: ConsensusNode = new ConsensusNode(options, bootstrap, cluster, replicas, release);
    node.serve();
    replicas.start();
    await replicas.synced();
    node.rejoin.start();
    return node;
  }

  get nodeId(): NodeId {
    return this.options.nodeId;
  }

  get ports(): Pick<ConsensusNodeOptions['ports'], 'clock' | 'timers' | 'random' | 'scheduler' | 'tracer'> {
    return this.options.ports;
  }

  get members(): readonly GroupMember[] {
    return this.membership.members;
  }

  /** Returns the byte counts of this node's traffic with `member` since startup. */
  peerTraffic(member: NodeId): Traffic {
    return this.replicas.peerTraffic(member);
  }

  get watchProgressUs(): number | undefined {
    return this.options.watchProgressUs;
  }

  /** Address that this member registers for its clients. */
  get advertisedAddress(): string {
    return this.options.advertised.address;
  }

  get peerScheme(): 'http' | 'https' {
    return this.options.peerScheme ?? 'http';
  }

  /** Returns the address at which clients can reach a member; undefined if the member is not running. */
  clientAddress(member: NodeId): string | undefined {
    return this.directory.find('consensus', member)?.address;
  }

  /** Returns the URLs at which etcd's clients can reach a member; empty if the member is not running. */
  clientUrls(member: NodeId): readonly string[] {
    const registered = this.directory.find('consensus', member);
    return registered === undefined ? [] : (registered.clientUrls ?? [`http://${registered.address}`]);
  }

  /** Registers the ports that the system has chosen for the client listeners with the port 0. */
  registerPorts(withBoundPort: (address: string, index: number) => string): void {
    const { address, clientUrls = [] } = this.options.advertised;
    if (!clientUrls.some((url) => url.endsWith(':0'))) return;
    this.registration.update({ address: withBoundPort(address, 0), clientUrls: clientUrls.map(withBoundPort) });
  }

  /**
   * Stops the node: removes its registration from the cluster's directory, transfers leadership, ends all tasks and closes the log. The
   * caller must close the store.
   */
  async stop(): Promise<void> {
    let cancel: Cancel = () => undefined;
    const gaveUp = new Promise<void>((resolve) => (cancel = this.options.ports.timers.after(FAREWELL_US, resolve)));
    await Promise.race([this.registration.stop(), gaveUp]);
    this.directory.close();
    await Promise.race([this.transferLeadership(), gaveUp]);
    cancel();
    this.tasks.stop();
    this.links.close();
    this.bootstrap.stop();
    await this.replicas.stop();
  }

  private serve(): void {
    const { membership, host } = this;
    membership.updatePeers();
    const admission = new Admission(this.cluster.clusterId, membership, (operation) =>
      this.changeMembers('MemberJoin', operation),
    );
    this.bootstrap.admit = (joining) => admission.admit(joining);
    this.links.serve(host.leaderOperations);
    this.timestamps.serve();
    this.registration.start();
  }

  /** Makes an automatic membership change, without a request from an operator. */
  private changeMembers(action: string, operation: MemberOperation): Promise<GroupConfiguration> {
    const changed = this.host.changeMembers(operation);
    const audit = this.options.security?.audit;
    if (audit === undefined) return changed;
    return changed.then((configuration) => {
      audit.recordOwn(action, { ...operation });
      return configuration;
    });
  }

  /** Transfers leadership to another connected member, so that the cluster need not wait for an election timeout. */
  async transferLeadership(): Promise<void> {
    const { group } = this.host;
    const isFit = ({ nodeId }: { nodeId: NodeId }): boolean =>
      this.replicas.mayLead(nodeId, this.membership.configuration);
    const fitFirst = group.status().members.toSorted((a, b) => Number(isFit(b)) - Number(isFit(a)));
    for (const { nodeId } of fitFirst) {
      if (!this.host.isLeader) return;
      if (nodeId === this.nodeId || !this.membership.isHeard(nodeId)) continue;
      const { kind } = await group.transferLeadership(nodeId);
      if (kind === 'transferred') return;
    }
  }

  private get otherLeader(): NodeId | undefined {
    const { leader } = this.host.group.status();
    return leader === this.nodeId ? undefined : leader;
  }

  private removed(): void {
    this.options.ports.timers.after(LAST_ANSWERS_US, () => {
      this.options.failed(new NodeRemoved(this.nodeId, 'the cluster'));
    });
  }
}

/** Returns the peer address of this node, from its own entry in the list of initial members. */
function ownPeerAddress({ nodeId, initialMembers }: ConsensusNodeOptions): string | undefined {
  return initialMembers.find((member) => member.nodeId === nodeId)?.address;
}
