import type { nodeV1 } from '@synod/messages';
import type { GrpcChannels, GrpcServer, RpcObserver } from '@synod/rpc';
import { type Demand, type Lane, openFilesLimit, type Transport } from '@synod/runtime';
import type { OpenNode, Vitals } from '@synod/service-kit';
import type { ConsensusConfig } from './config/config';
import type { MemberHashes } from './health/initial-check';
import type { ConsensusNode } from './node';
import { etcdPages } from './services/http/etcd-pages';
import { Passwords } from './auth/passwords';
import { addEtcdServices } from './services/etcd-services';
import { checkedMember } from './services/http/health-checks';
import { addJsonRoutes } from './services/http/json-routes';
import { ServedMember, TOO_MANY } from './services/member';
import { memberHashes, serveHashes } from './services/member-hashes';
import { OlderClients } from './services/older-clients';

/** Maximum number of unsent bytes per client stream. The limit is low to bound memory use with thousands of watch streams. */
const CLIENT_QUEUE_BYTES_MAX = 256 * 1024;
/** Start of a call that may last for days. It takes a slice of long work, and holds no room afterwards. */
const LASTING: Demand = { lane: 'long', bytes: 0 };
/** Methods beside those of `KV` that wait for the scheduler. A grant weighs much, because an urgent revocation or expiry follows it. */
const DEMANDS = new Map<string, Demand>([
  ['/etcdserverpb.Watch/Watch', LASTING],
  ['/synod.consensus.v1.Tunnel/Relay', LASTING],
  ['/synod.consensus.v1.Tunnel/ListNodes', LASTING],
  ['/v3lockpb.Lock/Lock', LASTING],
  ['/v3electionpb.Election/Campaign', LASTING],
  ['/v3electionpb.Election/Observe', LASTING],
  ['/etcdserverpb.Lease/LeaseGrant', { lane: 'write', bytes: 128 << 10 }],
]);
/**
 * Lanes of the methods that a flooding connection is refused unread. `Range` is absent, because a flood of pages must leave gets alone.
 * `DeleteRange` is absent, because clients release locks with it.
 */
const REFUSED_UNREAD = new Map<string, readonly Lane[]>([
  ['/etcdserverpb.KV/Txn', ['read', 'write']],
  ['/etcdserverpb.KV/Put', ['write']],
  ['/etcdserverpb.Lease/LeaseGrant', ['write']],
]);

/** Servers and connections of a member. There are separate servers for peers, clients and monitoring, so that none of them can block the others. */
export class MemberServers {
  readonly transports: Readonly<
    Record<'peerTransport' | 'bulkTransport' | 'urgentTransport' | 'clientTransport', Transport>
  >;
  readonly clients: GrpcServer;
  private readonly channels: GrpcChannels;
  /** Connections to the client ports of the other services. */
  private readonly serviceChannels: GrpcChannels;
  private readonly peers: GrpcServer;
  /** Circumstances of the latest change of leader. */
  private takeover: nodeV1.Leadership | undefined;
  /** Member that handles the servers' requests; undefined until it has started. */
  private member: ServedMember | undefined;

  constructor(
    private readonly config: ConsensusConfig,
    private readonly node: OpenNode,
  ) {
    const peerTls = config.peers.advertised[0]?.scheme === 'https' ? (node.tls.calls ?? node.tls.peers) : undefined;
    this.channels = node.peerChannels(peerTls);
    // With etcd's TLS flags, only the members have certificates.
    this.serviceChannels = node.peerChannels(config.certsDir === undefined ? undefined : node.tls.clients);
    // Snapshots for lagging members use separate connections, so that they never delay a heartbeat.
    const bulkChannels = node.peerChannels(peerTls);
    node.status.addPages(
      etcdPages({
        // The store of a stopping member may be closed already.
        member: () => (this.member === undefined || node.isStopping ? undefined : checkedMember(this.member)),
        obstacle: () => node.readiness.check(),
      }),
    );
    // Use explicit tracing: handlers get trace ids only through their context. Ambient tracing would slow down every promise of the
    // process.
    this.peers = node.peerServer({ tracing: 'explicit' });
    node.serveSteps(this.peers, config.certsDir === undefined ? 'anybody' : 'members');
    this.clients = node.clientServer({
      tracing: 'explicit',
      observer: withVitals(node.metrics.rpc, node.vitals),
      limits: {
        queueBytesMax: CLIENT_QUEUE_BYTES_MAX,
        connectionStreamsMax: config.clientStreamsMax,
        ...config.clientKeepalive,
      },
      demands: DEMANDS,
      limitsGarbage: true,
      pacesReads: 'calls',
      refusedUnread: { lanes: REFUSED_UNREAD, error: TOO_MANY },
      pages: node.status.answer,
      pagesApart: config.clientHttp.length > 0,
      access: config.httpAccess,
    });
    this.transports = {
      peerTransport: node.transport(this.channels, this.peers),
      bulkTransport: node.transport(bulkChannels, this.peers),
      urgentTransport: node.transport(node.peerChannels(peerTls)),
      clientTransport: node.transport(this.channels, this.clients),
    };
  }

  /** Starts the peer server. */
  listen(): Promise<void> {
    return this.node.listenForPeers(this.peers);
  }

  /** Starts serving this member's key-value hash to peers, and returns a client for fetching their hashes. */
  exchangeHashes(member: ConsensusNode): MemberHashes {
    serveHashes(this.peers, member);
    return memberHashes(this.channels, member);
  }

  /** Starts the client-facing server. */
  async serveClients(member: ConsensusNode): Promise<void> {
    this.member = new ServedMember(member);
    const olderClients = new OlderClients(this.channels);
    this.peers.addService('synod.consensus.v1.Forward', olderClients.handlers());
    addEtcdServices(this.clients, member, new Passwords(this.config.passwordCostLog2), {
      inside: this.node.nodeService(() => (member.host.isLeader ? this.takeover : undefined)),
      served: (us) => this.node.vitals.record('coordination', us),
      openFilesMax: openFilesLimit(),
      trace: { book: this.node.ports.tracer.book, peers: this.channels, nodes: this.serviceChannels },
      olderClients,
    });
    if (this.config.jsonGateway) addJsonRoutes(this.clients);
    await this.node.listenForClients(this.clients);
    member.registerPorts((address, index) => this.node.withBoundPort('clients', address, index));
  }

  /** Records when and why the leader has changed, for the service `Node`. */
  leaderChanged({ membership }: ConsensusNode, previous: string | undefined): void {
    const predecessor = previous === undefined ? {} : { previous, previousSilent: !membership.isHeard(previous) };
    this.takeover = { sinceMs: Date.now(), ...predecessor };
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
