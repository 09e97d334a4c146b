import type { nodeV1 } from '@synod/messages';
import { formatUrl, GrpcChannels, GrpcServer, grpcTransport, type RpcObserver } from '@synod/rpc';
import type { RefusalLog, Tracer, Transport } from '@synod/runtime';
import {
  type Metrics,
  nodeService,
  type NodeTls,
  openTls,
  type ServiceLog,
  StatusServer,
  Vitals,
} from '@synod/service-kit';
import type { ConsensusConfig } from './config/config';
import type { Listener } from './config/listeners';
import type { MemberHashes } from './health/initial-check';
import type { ConsensusNode } from './node';
import { etcdPages } from './services/http/etcd-pages';
import { Passwords } from './auth/passwords';
import { addEtcdServices } from './services/etcd-services';
import { addJsonRoutes } from './services/http/json-routes';
import { memberHashes, serveHashes } from './services/member-hashes';

/** Maximum time that the service waits for unfinished calls before it stops. */
const DRAIN_MS = 1_000;
/** Maximum number of unsent bytes per client stream. The limit is low to bound memory use with thousands of watch streams. */
const CLIENT_QUEUE_BYTES_MAX = 256 * 1024;
/** Methods of the client port that each have a limit of their own. */
const COUNTED_APART = [
  // These calls last as long as the client likes, and must not displace the others.
  '/v3lockpb.Lock/Lock',
  '/v3electionpb.Election/Campaign',
  '/v3electionpb.Election/Observe',
  '/etcdserverpb.Watch/Watch',
  // Leases, releases and timestamps must pass however busy the member is. The SDK sends its releases on `KvStream`.
  '/etcdserverpb.Lease/LeaseGrant',
  '/etcdserverpb.Lease/LeaseKeepAlive',
  '/etcdserverpb.Lease/LeaseRevoke',
  '/v3lockpb.Lock/Unlock',
  '/v3electionpb.Election/Resign',
  '/synod.consensus.v1.KvStream/Exchange',
  '/synod.consensus.v1.TimestampOracle/Exchange',
  '/synod.consensus.v1.TimestampOracle/GetTimestamp',
];

interface ServerPorts {
  readonly log: ServiceLog;
  readonly metrics: Metrics;
  readonly refusals: RefusalLog;
  readonly tracer: Tracer | undefined;
  /** Ends the process after a fatal error. */
  readonly fault: (error: unknown) => void;
}

/** Servers and connections of a member. There are separate servers for peers, clients and monitoring, so that none of them can block the others. */
export class MemberServers {
  readonly transports: Readonly<Record<'peerTransport' | 'bulkTransport' | 'clientTransport', Transport>>;
  /** Returns the reason why this member is not ready; undefined if it is ready. */
  obstacle: () => string | undefined = () => 'waiting for all initial members';
  readonly clients: GrpcServer;
  private readonly tls: NodeTls;
  private readonly channels: readonly [GrpcChannels, GrpcChannels];
  private readonly peers: GrpcServer;
  private readonly status: StatusServer;
  private readonly vitals: Vitals;
  /** Circumstances of the latest change of leader. */
  private takeover: nodeV1.Leadership | undefined;
  /** Consensus node that handles the servers' requests; undefined until it has started. */
  private node: ConsensusNode | undefined;

  constructor(
    private readonly config: ConsensusConfig,
    private readonly ports: ServerPorts,
  ) {
    const { log, metrics, fault, tracer } = ports;
    this.tls = openTls({ clients: config.clients.tls, peers: config.peers.tls }, ports);
    const peerTls =
      config.peers.advertised[0]?.scheme === 'https' && this.tls.peers ? { material: this.tls.peers } : undefined;
    const [channels, bulkChannels] = (this.channels = [new GrpcChannels({}, peerTls), new GrpcChannels({}, peerTls)]);
    this.vitals = new Vitals(config.dataDir);
    this.vitals.loop.onSample(metrics.loopDelayed);
    const obstacle = (): string | undefined => this.obstacle();
    this.status = new StatusServer(
      metrics,
      obstacle,
      this.tls.clients,
      etcdPages(() => this.node?.host),
    );
    // Use explicit tracing: handlers get trace ids only through their context. Ambient tracing would slow down every promise of the
    // process.
    const clientLimits = { queueBytesMax: CLIENT_QUEUE_BYTES_MAX, connectionStreamsMax: config.clientStreamsMax };
    const serving = { log, fault, observer: metrics.rpc, tracing: 'explicit', tracer } as const;
    this.peers = new GrpcServer(serving);
    this.clients = new GrpcServer({
      ...serving,
      observer: withVitals(metrics.rpc, this.vitals),
      limits: clientLimits,
      countedApart: COUNTED_APART,
      pages: this.status.answer,
      access: config.httpAccess,
    });
    const transport = { log, fault, observer: metrics.rpc };
    this.transports = {
      peerTransport: grpcTransport({ ...transport, channels, server: this.peers }),
      // Snapshots for lagging members use separate connections, so that they never delay a heartbeat.
      bulkTransport: grpcTransport({ ...transport, channels: bulkChannels, server: this.peers }),
      clientTransport: grpcTransport({ ...transport, channels, server: this.clients }),
    };
  }

  /** Starts the monitoring server and the peer server. */
  async listen(): Promise<void> {
    const { http, peers } = this.config;
    for (const { address, tls } of http) await this.status.listen(address, tls ? this.tls.clients : undefined);
    for (const { address, tls } of peers.listeners) await this.peers.listen(address, tls ? this.tls.peers : undefined);
  }

  /** Starts serving this member's key-value hash to peers, and returns a client for fetching their hashes. */
  exchangeHashes(node: ConsensusNode): MemberHashes {
    serveHashes(this.peers, node);
    return memberHashes(this.channels[0], node);
  }

  /** Starts the client-facing server. Health checks report NOT_SERVING until `setReady` is called. */
  async serveClients(node: ConsensusNode): Promise<void> {
    const { http, peers, clients } = this.config;
    this.node = node;
    const inside = nodeService({
      log: this.ports.log,
      config: this.config,
      vitals: this.vitals,
      obstacle: () => this.obstacle(),
      leadership: () => (node.host.isLeader ? this.takeover : undefined),
    });
    addEtcdServices(this.clients, node, new Passwords(this.config.passwordCostLog2), inside, (us) =>
      this.vitals.record('coordination', us),
    );
    if (this.config.jsonGateway) addJsonRoutes(this.clients);
    this.clients.health.set(false);
    for (const { address, tls } of clients.listeners) {
      await this.clients.listen(address, tls ? this.tls.clients : undefined);
    }
    this.ports.log.info('listening', {
      clients: listed(clients.listeners),
      peers: listed(peers.listeners),
      ...(http.length === 0 ? {} : { http: listed(http) }),
    });
  }

  /** Records when and why the leader has changed, for the service `Node`. */
  leaderChanged({ membership }: ConsensusNode, previous: string | undefined): void {
    const predecessor = previous === undefined ? {} : { previous, previousSilent: !membership.isHeard(previous) };
    this.takeover = { sinceMs: Date.now(), ...predecessor };
  }

  /** Updates the gRPC health status and logs the change. A member is ready if it can serve linearizable requests. */
  setReady(ready: boolean, cluster: string): void {
    const { log } = this.ports;
    this.clients.health.set(ready);
    if (ready) log.info('ready', { cluster, clients: this.config.clients.advertised.map(formatUrl).join() });
    else log.warn('not ready: no majority of members answers');
  }

  async stopClients(): Promise<void> {
    await this.clients.stop({ drainMs: DRAIN_MS });
  }

  /** Closes the remaining servers and all connections. Must be called after the node has stopped. */
  async close(): Promise<void> {
    this.vitals.stop();
    await this.peers.stop({ drainMs: 0 });
    for (const channels of this.channels) channels.close();
    this.tls.close();
    await this.status.stop();
  }
}

/** Returns an observer that also records the answered calls of the service `KV`. */
function withVitals(observer: RpcObserver, vitals: Vitals): RpcObserver {
  return {
    ...observer,
    callEnded: (method, code, seconds) => {
      observer.callEnded(method, code, seconds);
      if (code === 'OK' && method.startsWith('/etcdserverpb.KV/')) vitals.record('coordination', seconds * 1e6);
    },
  };
}

function listed(listeners: readonly Listener[]): string {
  return listeners.map(({ address, tls }) => formatUrl({ scheme: tls ? 'https' : 'http', address })).join();
}
