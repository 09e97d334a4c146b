import { serviceDefinition, type ServiceName } from '@synod/messages';
import type { GroupStatus } from '@synod/groups';
import type { GrpcServer } from '@synod/rpc';
import { SynodError, type Traffic } from '@synod/runtime';
import type { Metrics } from '@synod/service-kit';
import { memberNumber } from '../membership/member-ids';
import type { ConsensusNode } from '../node';
import { ETCD_API_VERSION } from '../services/wire/api-version';
import { codeName } from '../services/member';
import type { LeaderChanges } from './leader-changes';

/** gRPC services of etcd's API. Only calls to these services are counted in the etcd-compatible metrics. */
const SERVICES = [
  'etcdserverpb.KV',
  'etcdserverpb.Watch',
  'etcdserverpb.Lease',
  'etcdserverpb.Cluster',
  'etcdserverpb.Maintenance',
  'etcdserverpb.Auth',
  'v3lockpb.Lock',
  'v3electionpb.Election',
  'grpc.health.v1.Health',
] as const satisfies readonly ServiceName[];

/** Upper limits of the buckets for disk latencies, in seconds. */
const DISK_BUCKETS = Array.from({ length: 14 }, (_, power) => 0.001 * 2 ** power);

type Figure = readonly [name: string, help: string, read: () => number];

/**
 * Registers metrics with etcd's names, labels and units, so that etcd's dashboards and alerts work with Synod. All values except the disk
 * latencies are computed at scrape time.
 *
 * Source: etcd, contrib/mixin.
 */
export function exposeAsEtcd(
  metrics: Metrics,
  node: ConsensusNode,
  clients: Pick<GrpcServer, 'traffic'>,
  leaderChanges: Pick<LeaderChanges, 'count'>,
): void {
  const { host } = node;
  const status = (): GroupStatus => host.group.status();
  const { replicaId } = status();
  const isLearner = (): boolean => node.members.some((each) => each.learner && each.replicaId === replicaId);
  const stored = (): { fileBytes: number; inUseBytes: number } => host.quota?.stored ?? { fileBytes: 0, inUseBytes: 0 };
  const quotaBytes = (): number => host.quota?.quotaBytes ?? Infinity;

  const gauges: readonly Figure[] = [
    ['etcd_server_has_leader', 'Whether this member knows a leader.', () => Number(host.hasLeader)],
    ['etcd_server_is_leader', 'Whether this member leads.', () => Number(host.isLeader)],
    ['etcd_server_is_learner', 'Whether this member is a learner.', () => Number(isLearner())],
    ['etcd_server_proposals_committed_total', 'Last log entry known to be chosen.', () => status().chosenThrough],
    ['etcd_server_proposals_applied_total', 'Last log entry applied.', () => status().appliedThrough],
    ['etcd_server_proposals_pending', 'Proposals that wait for a result.', () => host.proposalCounts.pending],
    ['etcd_server_quota_backend_bytes', 'Maximum bytes of data.', () => (isFinite(quotaBytes()) ? quotaBytes() : 0)],
    ['etcd_mvcc_db_total_size_in_bytes', 'Size of the store file.', () => stored().fileBytes],
    ['etcd_mvcc_db_total_size_in_use_in_bytes', 'Bytes of the store file that hold data.', () => stored().inUseBytes],
    ['etcd_debugging_mvcc_db_total_size_in_bytes', 'Size of the store file.', () => stored().fileBytes],
    ['etcd_debugging_mvcc_current_revision', 'Revision of the store.', () => Number(host.revision)],
    ['etcd_debugging_mvcc_compact_revision', 'Revision of the last compaction.', () => compactedRevision(node)],
    ['etcd_debugging_mvcc_watcher_total', 'Open watches.', () => host.watches.size],
    ['etcd_debugging_mvcc_slow_watcher_total', 'Watches that are behind.', () => host.watches.behindCount],
  ];
  const counters: readonly Figure[] = [
    ['etcd_server_leader_changes_seen_total', 'Changes of the leader.', () => leaderChanges.count],
    ['etcd_server_proposals_failed_total', 'Proposals that failed or timed out.', () => host.proposalCounts.failed],
    ['etcd_network_client_grpc_received_bytes_total', 'Bytes from clients.', () => clients.traffic.receivedBytes],
    ['etcd_network_client_grpc_sent_bytes_total', 'Bytes to clients.', () => clients.traffic.sentBytes],
  ];
  const { unlabelled } = metrics;
  const only = (read: () => number) => () => [{ labels: {}, value: read() }];
  for (const [name, help, read] of gauges) unlabelled.gauge(name, help, [], only(read));
  for (const [name, help, read] of counters) unlabelled.counter(name, help, [], only(read));

  const text = (name: string, label: string, value: string): void =>
    unlabelled.gauge(name, 'Always 1; see the label.', [label], () => [{ labels: { [label]: value }, value: 1 }]);
  text('etcd_server_id', 'server_id', memberNumber(node.cluster.clusterId, replicaId).toString(16));
  text('etcd_server_version', 'server_version', ETCD_API_VERSION);
  text('etcd_cluster_version', 'cluster_version', ETCD_API_VERSION.replace(/\.\d+$/, ''));
  exposePeers(metrics, node);
  exposeCalls(metrics);
}

function compactedRevision({ host }: ConsensusNode): number {
  try {
    return Number(host.compactedRevision);
  } catch (error) {
    // The page must go on working, because it also reports the corruption.
    if (error instanceof SynodError && error.kind === 'corrupt') return -1;
    throw error;
  }
}

/** Registers metrics for the bytes sent to and received from each peer. */
function exposePeers({ unlabelled }: Metrics, node: ConsensusNode): void {
  const others = (): { id: string; traffic: Traffic }[] =>
    node.members.flatMap(({ nodeId, replicaId }) => {
      if (nodeId === undefined || nodeId === node.nodeId) return [];
      const id = memberNumber(node.cluster.clusterId, replicaId).toString(16);
      return [{ id, traffic: node.peerTraffic(nodeId) }];
    });
  unlabelled.counter('etcd_network_peer_sent_bytes_total', 'Bytes to other members, without snapshots.', ['To'], () =>
    others().map(({ id, traffic }) => ({ labels: { To: id }, value: traffic.sentBytes })),
  );
  unlabelled.counter(
    'etcd_network_peer_received_bytes_total',
    'Bytes from other members, without snapshots.',
    ['From'],
    () => others().map(({ id, traffic }) => ({ labels: { From: id }, value: traffic.receivedBytes })),
  );
}

/** Adds histograms of disk latencies. */
export function diskLatencies({ unlabelled }: Metrics): Record<'log' | 'store', { observe(seconds: number): void }> {
  const histogram = (name: string, help: string) => unlabelled.histogram(name, help, DISK_BUCKETS);
  return {
    log: histogram('etcd_disk_wal_fsync_duration_seconds', 'Time until writes of the log were durable.'),
    store: histogram('etcd_disk_backend_commit_duration_seconds', 'Time until writes of the store were durable.'),
  };
}

/** Registers the metrics that count gRPC calls. Source: github.com/grpc-ecosystem/go-grpc-prometheus. */
function exposeCalls(metrics: Metrics): void {
  const methods = new Map(SERVICES.flatMap((service) => methodsOf(service)));
  const labelNames = ['grpc_type', 'grpc_service', 'grpc_method'] as const;
  const ended = async () =>
    (await metrics.endedCalls()).flatMap(({ labels: { method, code }, value }) => {
      const labels = methods.get(method);
      return labels === undefined ? [] : [{ method, code, labels, value }];
    });
  metrics.unlabelled.counter(
    'grpc_server_handled_total',
    'Calls that ended, by status.',
    [...labelNames, 'grpc_code'],
    async () =>
      (await ended()).map(({ labels, code, value }) => ({ labels: { ...labels, grpc_code: codeName(code) }, value })),
  );
  metrics.unlabelled.counter(
    'grpc_server_started_total',
    'Calls that ended, and open streams.',
    labelNames,
    async () => {
      const started = new Map([...methods.keys()].map((method) => [method, 0]));
      for (const { method, value } of await ended()) started.set(method, (started.get(method) ?? 0) + value);
      for (const { labels, value } of await metrics.openStreams()) {
        const count = started.get(labels.method);
        if (count !== undefined) started.set(labels.method, count + value);
      }
      return [...methods].map(([method, labels]) => ({ labels, value: started.get(method) ?? 0 }));
    },
  );
}

type CallLabels = Readonly<Record<'grpc_type' | 'grpc_service' | 'grpc_method', string>>;

/** Returns the path and the metric labels of each method of a service. */
function methodsOf(service: ServiceName): [string, CallLabels][] {
  const methods: Readonly<Record<string, { path: string; requestStream: boolean; responseStream: boolean }>> =
    serviceDefinition(service);
  return Object.entries(methods).map(([name, { path, requestStream, responseStream }]) => {
    const type = requestStream
      ? responseStream
        ? 'bidi_stream'
        : 'client_stream'
      : responseStream
        ? 'server_stream'
        : 'unary';
    return [path, { grpc_type: type, grpc_service: service, grpc_method: name }];
  });
}
