import { clusterGuard, type Guard, guardedService, identifyWith, openGuard } from '@synod/access';
import { EtcdCoordination, type EtcdCredentials, type NodeRegistration, Registration } from '@synod/metadata';
import type { GrpcChannels, GrpcServer } from '@synod/rpc';
import type { OpenNode } from './node';

interface ClusterSettings {
  /** Addresses of the consensus members. */
  readonly consensus: readonly string[];
  readonly consensusCredentials?: EtcdCredentials | undefined;
  readonly certsDir?: string | undefined;
  readonly listen: string;
  readonly advertise?: string | undefined;
}

/** Link from a node to the coordination service of its cluster. Every service but `consensus` itself has one. */
export class ClusterLink {
  readonly coordination: EtcdCoordination;
  /** Guard for the node's callers. Outside a secure cluster, it admits everybody. */
  readonly guard: Guard;

  constructor(
    private readonly node: OpenNode,
    channels: GrpcChannels,
    private readonly settings: ClusterSettings,
  ) {
    const { consensus: endpoints, consensusCredentials: credentials, certsDir } = settings;
    const { ports, refusals } = node;
    const coordination = new EtcdCoordination({ ...ports, channels }, { endpoints, identity: 'service', credentials });
    node.onStop('connections', () => coordination.close());
    channels.relayTokens = coordination;
    this.coordination = coordination;
    this.guard = certsDir === undefined ? openGuard : clusterGuard({ ...ports, coordination, refusals });
  }

  /** Entry of this node in the registry. A port that the system chooses is known only after the node listens. */
  get self(): Pick<NodeRegistration, 'nodeId' | 'incarnation' | 'address'> & { readonly httpAddress?: string } {
    const { data, addresses } = this.node;
    return {
      nodeId: data.version.nodeId,
      incarnation: data.version.incarnation,
      address: this.node.withBoundPort('clients', this.settings.advertise ?? addresses.clients ?? this.settings.listen),
      ...(addresses.http === undefined ? {} : { httpAddress: addresses.http }),
    };
  }

  /** Serves the gRPC services `Node` and `TraceSteps` behind the guard. */
  serveNode(server: GrpcServer): void {
    this.node.serveSteps(server, this.settings.certsDir === undefined ? 'anybody' : 'members');
    server.addService('synod.node.v1.Node', guardedService(this.guard, 'synod.node.v1.Node', this.node.nodeService()), {
      identify: identifyWith(this.guard, 'synod.node.v1.Node'),
    });
  }

  /**
   * Binds the data folder to the cluster, in the background. Ends the service if the folder belongs to another cluster.
   * @param clusterId resolves when the cluster is created
   * @param joined called afterwards, unless the node is stopping
   */
  join(clusterId: Promise<string>, joined?: () => void): void {
    const { node } = this;
    clusterId
      .then(async (id) => {
        if (!node.isStopping) await node.data.join(id);
        if (!node.isStopping) joined?.();
      })
      .catch(node.end);
  }

  /**
   * Joins the cluster, and keeps the node registered until it stops. For services whose simulated host does not register by itself.
   * @param clusterId resolves when the cluster is created
   * @param begun called when the registration begins
   */
  register(clusterId: Promise<string>, begun?: () => void): void {
    const { node, coordination } = this;
    const registration = new Registration(
      { ...node.ports, coordination },
      { service: node.options.service, ...this.self },
    );
    // The ports close without waiting for the registry, because other nodes take over as soon as a port refuses them.
    let removed: Promise<void> | undefined;
    node.onStop('resign', () => void (removed = registration.stop()));
    node.onStop('work', () => removed);
    const begin = (): void => {
      registration.start();
      begun?.();
    };
    // A node of another cluster must never appear in this one. A new node need not wait: jobs over files run without storage nodes.
    if (node.data.version.clusterId !== undefined) return this.join(clusterId, begin);
    begin();
    this.join(clusterId);
  }
}
