import type { ClientService } from '@synod/messages';
import type { GrpcServer, ServiceHandlers, ServiceOptions } from '@synod/rpc';
import type { Passwords } from '../auth/passwords';
import type { ConsensusNode } from '../node';
import { accessService } from './access';
import { guarded } from './guards/access-rules';
import { authService } from './auth';
import { backupService } from './backup';
import { clusterService } from './cluster';
import { BidAdmission } from './locks/bid-admission';
import { electionService } from './locks/election';
import { kvService } from './kv/kv';
import { type KvStreamPorts, kvStreamService } from './kv/kv-stream';
import { scheduled } from './kv/kv-tasks';
import { leaseService } from './lease';
import { withLearnerCheck } from './guards/learning';
import { lockService } from './locks/lock';
import { maintenanceService } from './maintenance';
import { ServedMember } from './member';
import type { OlderClients } from './older-clients';
import { identifying, secured } from './guards/secure-calls';
import { storeAdminService } from './store-admin';
import { timestampOracleService } from './timestamp-oracle';
import { type TraceParts, traceService } from './trace';
import { tunnelPortsOf } from './tunnel/member-ports';
import { relaysMaxFor, tunnelService } from './tunnel/tunnel';
import { undecodable } from './wire/undecodable';
import { watchService } from './watch';
import { watchersService } from './watchers';

/** Number of bytes by which a gRPC message may exceed `--max-request-bytes`. Source: etcd, `grpcOverheadBytes`. */
const OVERHEAD_BYTES = 512 * 1024;

/** Parts that only a member in a real process has. A simulated member has none of them. */
interface ProcessParts {
  /** Handlers of the service `Node`. */
  readonly inside?: ServiceHandlers<'synod.node.v1.Node'>;
  /** Function that records the requests on `KvStream`, which the server does not see as calls. */
  readonly served?: KvStreamPorts['served'];
  readonly openFilesMax?: number;
  readonly trace?: TraceParts;
  readonly olderClients?: OlderClients;
}

/** Registers the client-facing gRPC services on a server. The node registers the timestamp stream separately. */
export function addEtcdServices(
  server: Pick<GrpcServer, 'addService'>,
  node: ConsensusNode,
  passwords: Passwords,
  { inside, served, openFilesMax = Infinity, trace, olderClients }: ProcessParts = {},
): void {
  const member = new ServedMember(node);
  const bids = new BidAdmission(node.ports.clock);
  const { gatekeeper, limits, security } = node.host;
  const etcds: ServiceOptions = {
    messageBytesMax: limits.requestBytesMax + OVERHEAD_BYTES,
    undecodable,
    ...(security && { identify: identifying(node.host, security) }),
  };
  const checked = <Name extends ClientService, Handlers extends ServiceHandlers<Name>>(
    name: Name,
    handlers: Handlers,
  ): Handlers =>
    security === undefined
      ? guarded<Name, Handlers>(name, handlers, gatekeeper)
      : secured<Name, Handlers>(name, handlers, node.host, security);
  // Add the access check to every handler here, so that no service can lack it.
  const behindRules = <Name extends ClientService, Handlers extends ServiceHandlers<Name>>(
    name: Name,
    handlers: Handlers,
  ): Handlers => withLearnerCheck<Name, Handlers>(name, checked<Name, Handlers>(name, handlers), member);
  const add = <Name extends ClientService>(name: Name, handlers: ServiceHandlers<Name>, options = etcds): void =>
    server.addService(name, behindRules(name, handlers), options);
  const kv = behindRules('etcdserverpb.KV', kvService(member));
  server.addService('etcdserverpb.KV', scheduled(kv, node.ports.scheduler), etcds);
  add('etcdserverpb.Watch', watchService(member, olderClients));
  add('etcdserverpb.Lease', leaseService(member, bids));
  add('etcdserverpb.Cluster', clusterService(member));
  add('etcdserverpb.Maintenance', maintenanceService(member));
  add('etcdserverpb.Auth', authService(member, passwords));
  add('v3lockpb.Lock', lockService(member, bids));
  add('v3electionpb.Election', electionService(member, bids));
  // This service does not exist in etcd. Every member forwards its requests to the leader.
  const oracle = 'synod.consensus.v1.TimestampOracle';
  server.addService(oracle, checked(oracle, timestampOracleService(member)));
  // This service does not exist in etcd. It carries many requests for keys on one stream. Each request follows the rules of the same
  // request as a single call.
  const stream = 'synod.consensus.v1.KvStream';
  server.addService(stream, checked(stream, kvStreamService(kv, member, { ...node.ports, served })));
  add('synod.consensus.v1.StoreAdmin', storeAdminService(member, { olderClients, security }), {});
  add('synod.consensus.v1.Backup', backupService(member), {});
  add('synod.consensus.v1.Watchers', watchersService(member), {});
  add('synod.consensus.v1.Tunnel', tunnelService(tunnelPortsOf(member), relaysMaxFor(openFilesMax)), {});
  if (inside !== undefined) server.addService('synod.node.v1.Node', checked('synod.node.v1.Node', inside));
  if (trace !== undefined)
    server.addService('synod.trace.v1.Trace', checked('synod.trace.v1.Trace', traceService(member, trace)), etcds);
  if (security !== undefined) add('synod.consensus.v1.Access', accessService(member), {});
}
