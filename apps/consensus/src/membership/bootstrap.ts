import { invariant } from '@synod/invariant';
import type { GroupConfiguration, Member, NodeId } from '@synod/groups';
import {
  type Connection,
  type Log,
  posesAs,
  type Random,
  SynodError,
  type Timers,
  type Transport,
} from '@synod/runtime';
import { bootstrapProtocol, type BootstrapReport, type JoiningReport } from './bootstrap-protocol';
import type { BootstrapRecord, BootstrapStore } from './bootstrap-store';

/** Member that is listed in `--initial-cluster`. */
export interface InitialMember {
  readonly nodeId: NodeId;
  /** Peer address, to which the other members connect. */
  readonly address: string;
}

export interface BootstrapOptions {
  readonly nodeId: NodeId;
  /** Random id of this node's data folder. If the data is lost, the folder gets a new id. */
  readonly incarnation: string;
  /** All initial members, including this node. */
  readonly initialMembers: readonly InitialMember[];
  /** Whether this node joins a running cluster. Its address must already be in the member list. */
  readonly joins?: boolean;
  /** Id of the cluster that this node must rejoin. Set only when the node is recovering from data corruption. */
  readonly returnsTo?: string;
  /** Token that all initial members of a cluster share (`--initial-cluster-token`). Nodes with different tokens belong to different clusters. */
  readonly token?: string;
  readonly store: Pick<BootstrapStore, 'read' | 'write'>;
  readonly ports: {
    readonly transport: Transport;
    readonly timers: Timers;
    readonly random: Random;
    readonly log: Log;
  };
}

const BACKOFF_MIN_US = 50_000;
const BACKOFF_SPREAD_US = 200_000;
const CLUSTER_ID_BYTES = 8;

/**
 * Bootstraps a new cluster. Each data folder has a random id, called its incarnation. The initial members exchange their incarnations. The
 * member with the lowest node id then writes all members and their incarnations to the bootstrap record.
 *
 * Invariant `bootstrap-names-every-disk`: an initial member votes only if the record contains its incarnation. A member that loses its disk
 * gets a new incarnation, so it must join as a new replica.
 */
export class Bootstrap {
  private readonly protocol = bootstrapProtocol();
  private readonly incarnations = new Map<NodeId, string>();
  private readonly connections = new Set<Connection<BootstrapReport>>();
  /** Cluster ids of peers that belong to a different cluster. Used to log each mismatch only once. */
  private readonly foreignClusters = new Map<NodeId, string>();
  /** Peers that claimed a different id than the id in their certificate. Used to log each peer only once. */
  private readonly impostors = new Set<NodeId | undefined>();
  private record: BootstrapRecord | undefined;
  /** Whether the bootstrap record is being written to disk. Meanwhile, the node ignores incoming bootstrap records. */
  private isWriting = false;
  private stopped = false;
  /** Whether this node joins a running cluster instead of bootstrapping one. */
  private joins: boolean;
  /** Handler for join requests. Undefined until this node is itself a cluster member. */
  admit: ((report: JoiningReport) => Promise<GroupConfiguration>) | undefined;
  private resolve: (record: BootstrapRecord) => void = () => undefined;
  private reject: (error: unknown) => void = () => undefined;

  constructor(private readonly options: BootstrapOptions) {
    this.joins = options.joins === true || options.returnsTo !== undefined;
  }

  /**
   * Bootstraps the cluster, joins it, or reads the bootstrap record of an earlier start.
   * @returns the bootstrap record, after it is durable on this node
   * @throws {SynodError} `failed-precondition` if this node must not take part in the cluster with this data folder
   */
  async establish(): Promise<BootstrapRecord> {
    const { store, ports } = this.options;
    const known = await store.read();
    if (known !== undefined) {
      this.verify(known);
      this.record = known;
    }
    ports.transport.serve(this.protocol, (connection) => this.accept(connection));
    if (known !== undefined) return known;
    const { returnsTo: cluster } = this.options;
    if (cluster !== undefined)
      ports.log.info('asking to rejoin as a new replica', { cluster, incarnation: this.options.incarnation });
    else if (this.joins) ports.log.info('the data folder is empty; asking for a place in the cluster');
    else ports.log.info('the data folder is empty; waiting for all initial members', { members: this.names().join() });
    const established = new Promise<BootstrapRecord>((resolve, reject) => {
      this.resolve = resolve;
      this.reject = reject;
    });
    for (const member of this.others()) this.dial(member);
    this.decideIfFirst();
    return established;
  }

  /** Stops sending the bootstrap record to other nodes, and closes all connections. */
  stop(): void {
    this.stopped = true;
    for (const connection of this.connections) connection.close();
    this.connections.clear();
  }

  private accept(connection: Connection<BootstrapReport>): { receive(r: BootstrapReport): void; closed(): void } {
    this.connections.add(connection);
    connection.send(this.report());
    return {
      receive: (report) => {
        if (posesAs(connection.caller, report.nodeId)) this.refuseImpostor(connection);
        else if (report.joinsAt === undefined) this.receive(report);
        else void this.answerJoining(connection, { ...report, joinsAt: report.joinsAt });
      },
      closed: () => this.connections.delete(connection),
    };
  }

  private refuseImpostor(connection: Connection<BootstrapReport>): void {
    const certified = connection.caller?.node?.nodeId;
    if (!this.impostors.has(certified))
      this.options.ports.log.warn('rejecting a peer whose certificate names another node', { certified });
    this.impostors.add(certified);
    this.connections.delete(connection);
    connection.close();
  }

  private dial(member: InitialMember): void {
    if (this.stopped || this.record !== undefined) return;
    const { transport, timers, random } = this.options.ports;
    const connection = transport.connect(this.protocol, member.address, {
      receive: (report) => this.receive(report),
      closed: () => {
        this.connections.delete(connection);
        timers.after(BACKOFF_MIN_US + random.below(BACKOFF_SPREAD_US), () => this.dial(member));
      },
    });
    this.connections.add(connection);
    connection.send(this.report());
  }

  /** Sends the list of members, or the reason for a rejection, to a joining node. */
  private async answerJoining(connection: Connection<BootstrapReport>, joining: JoiningReport): Promise<void> {
    if (this.record === undefined || this.admit === undefined) return connection.close();
    try {
      const membersNow = await this.admit(joining);
      connection.send({ ...this.report(), membersNow });
    } catch (error) {
      if (!(error instanceof SynodError) || error.kind !== 'failed-precondition') return connection.close();
      connection.send({ ...this.report(), refusal: error.message });
    }
  }

  /** Handles a member's answer to this node's request to join. */
  private receivePlace({ nodeId: from, record, membersNow, refusal }: BootstrapReport): void {
    if (this.record !== undefined || this.isWriting || record === undefined) return;
    if (this.options.returnsTo !== undefined && record.clusterId !== this.options.returnsTo) {
      return this.logForeignCluster(from, this.options.returnsTo, record.clusterId);
    }
    if (refusal !== undefined) {
      this.stop();
      return this.reject(new SynodError('failed-precondition', refusal));
    }
    if (membersNow !== undefined) this.write({ ...record, joined: membersNow });
  }

  private receive(report: BootstrapReport): void {
    if (this.joins && this.record === undefined) return this.receivePlace(report);
    if (this.stopped || !this.names().includes(report.nodeId)) return;
    if (report.record !== undefined) return this.receiveRecord(report.record, report);
    // The sender wants to join a running cluster, so it must not count as an initial member. Invariant `bootstrap-names-every-disk`.
    if (report.joinsAt !== undefined) return;
    if (this.record === undefined && report.token !== this.token) return this.logOtherToken(report.nodeId);
    this.incarnations.set(report.nodeId, report.incarnation);
    const member = this.record?.members.find(({ nodeId }) => nodeId === report.nodeId);
    if (member !== undefined && member.incarnation !== report.incarnation) {
      this.options.ports.log.warn('an empty data folder runs under the name of a member; it must not vote', {
        node: report.nodeId,
        expected: member.incarnation,
        found: report.incarnation,
      });
    }
    this.decideIfFirst();
  }

  /** Logs a cluster token mismatch, which means that the peer belongs to another cluster. */
  private logOtherToken(from: NodeId): void {
    this.options.ports.log.error('an initial member has another --initial-cluster-token; ignoring it', { node: from });
  }

  private logForeignCluster(node: NodeId, ownCluster: string, otherCluster: string): void {
    // The other node connects again and again, but one log line is enough.
    if (this.foreignClusters.get(node) === otherCluster) return;
    this.foreignClusters.set(node, otherCluster);
    const message = 'a node of another cluster answers at the address of an initial member';
    this.options.ports.log.error(message, { node, ownCluster, otherCluster });
  }

  /** Handles the bootstrap record that another initial member sent. */
  private receiveRecord(record: BootstrapRecord, { nodeId: from, token }: BootstrapReport): void {
    if (this.record !== undefined) {
      if (this.record.clusterId !== record.clusterId) {
        this.logForeignCluster(from, this.record.clusterId, record.clusterId);
      }
      return;
    }
    const self = record.members.find(({ nodeId }) => nodeId === this.options.nodeId);
    try {
      if (self !== undefined && self.incarnation !== this.options.incarnation) {
        if (token !== this.token) throw this.anotherCluster(record);
        return this.askToRejoin(self.incarnation);
      }
      this.verify(record);
    } catch (error) {
      this.stop();
      this.reject(error);
      return;
    }
    this.write(record);
  }

  /** Asks the cluster to accept this node as a new replica. Called when the node has lost its previous data folder. */
  private askToRejoin(lost: string): void {
    const { ports, incarnation } = this.options;
    ports.log.warn('the cluster knows this node with another data folder; asking to rejoin as a new replica', {
      lost,
      incarnation,
    });
    this.joins = true;
    for (const connection of this.connections) connection.send(this.report());
  }

  private anotherCluster({ clusterId }: BootstrapRecord): SynodError {
    return new SynodError(
      'failed-precondition',
      `cluster ${clusterId}, which runs at the addresses of --initial-cluster and knows ${this.options.nodeId}, has another ` +
        '--initial-cluster-token: stop that cluster before you create another one there, or use its token to rejoin it',
    );
  }

  private decideIfFirst(): void {
    const names = this.names();
    const first = names[0] === this.options.nodeId && !this.joins;
    if (!first || this.record !== undefined || !this.others().every(({ nodeId }) => this.incarnations.has(nodeId)))
      return;
    const { nodeId: self, incarnation, ports } = this.options;
    const members = names.map((nodeId, index): Member => {
      const disk = nodeId === self ? incarnation : this.incarnations.get(nodeId);
      if (disk === undefined) throw new Error(`initial member ${nodeId} has not reported`);
      return { replicaId: index + 1, nodeId, incarnation: disk };
    });
    this.write({ clusterId: ports.random.bytes(CLUSTER_ID_BYTES).toString('hex'), members });
  }

  private write(decided: BootstrapRecord): void {
    if (this.isWriting) return;
    this.isWriting = true;
    const { nodeId: self, incarnation } = this.options;
    const named = [...decided.members, ...(decided.joined?.members ?? [])].some(
      (member) => member.nodeId === self && member.incarnation === incarnation,
    );
    invariant(named, 'bootstrap-names-every-disk', () => `${self} with ${incarnation}`);
    const record = this.token === '' ? decided : { ...decided, token: this.token };
    // Write the record to disk before any other node receives it. After a crash, this node must find its own decision again.
    this.options.store.write(record).then(
      () => {
        this.record = record;
        this.options.ports.log.info('the cluster is bootstrapped', { cluster: record.clusterId });
        for (const connection of this.connections) connection.send(this.report());
        this.resolve(record);
      },
      (error: unknown) => this.reject(error),
    );
  }

  private verify(record: BootstrapRecord): void {
    const { nodeId, incarnation } = this.options;
    const { joins } = this;
    if (record.joined !== undefined) return; // This node joined later, with this data folder.
    const self = record.members.find((member) => member.nodeId === nodeId);
    if (self !== undefined && self.incarnation !== incarnation) {
      throw new SynodError(
        'failed-precondition',
        `the data folder of ${nodeId} is foreign (incarnation ${incarnation}), but cluster ${record.clusterId} knows ` +
          `${nodeId} with incarnation ${self.incarnation}: restore that folder, because a node without its log must not vote`,
      );
    }
    const names = record.members.map((member) => member.nodeId);
    // A joining node may list members that joined after the bootstrap. The bootstrap record does not contain them.
    if (self === undefined || (!joins && names.join() !== this.names().join())) {
      throw new SynodError(
        'failed-precondition',
        `cluster ${record.clusterId} was bootstrapped by ${names.join(', ')}, but the configuration of ${nodeId} names ` +
          `${this.names().join(', ')}: give every member the same --initial-cluster as at the first start`,
      );
    }
  }

  private report(): BootstrapReport {
    const { nodeId, incarnation, initialMembers } = this.options;
    const { token, record, joins } = this;
    const own = initialMembers.find((member) => member.nodeId === nodeId);
    if (joins && record === undefined && own !== undefined) {
      return { nodeId, incarnation, token, record: undefined, joinsAt: own.address };
    }
    const reported = record && { clusterId: record.clusterId, members: record.members };
    return { nodeId, incarnation, token, record: reported };
  }

  private get token(): string {
    return this.record?.token ?? this.options.token ?? '';
  }

  private names(): NodeId[] {
    return this.options.initialMembers.map(({ nodeId }) => nodeId).sort();
  }

  private others(): InitialMember[] {
    return this.options.initialMembers.filter(({ nodeId }) => nodeId !== this.options.nodeId);
  }
}
