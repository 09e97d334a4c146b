import { identifyWith } from '@synod/access';
import { FORMATS } from '@synod/runtime';
import {
  ClusterLink,
  commonOptions,
  type Metrics,
  openNode,
  type Running,
  type ServiceContext,
} from '@synod/service-kit';
import { readConfig } from './config';
import { CoordinatorNode } from './node';
import { coordinatorService } from './service';

const FOLDER = { service: 'txn-coordinator', format: FORMATS.coordinatorFolder } as const;
const GRPC_SERVICE = 'synod.txn.v1.TransactionCoordinator';
/** Maximum time for commits in progress to finish when the service stops. */
const COMMITS_DRAIN_US = 1_000_000;

/** Starts a transaction coordinator. Its data folder contains only the identity of the node, no transactions. */
export async function startTxnCoordinator(context: ServiceContext): Promise<Running> {
  const config = readConfig(context);
  return openNode(context, { ...FOLDER, ...commonOptions(config) }, async (node) => {
    const channels = node.channels();
    const server = node.clientServer({ engine: config.grpcEngine, tracing: 'explicit', pacesReads: 'batches' });
    const cluster = new ClusterLink(node, channels, config);
    const { coordination, guard } = cluster;

    const coordinator = new CoordinatorNode({
      identity: cluster.self,
      ports: { ...node.ports, transport: node.transport(channels, server), coordination, zone: config.zone },
      guard,
      oracle: config.consensus,
      options: { inflightMax: config.inflightMax, sessionsMax: config.sessionsMax },
      readinessChanged: () => node.readiness.check(),
      fault: node.end,
    });
    node.onStop('resign', () => coordinator.drain(COMMITS_DRAIN_US));
    node.onStop('work', () => coordinator.stop());
    node.readiness.follow(() => coordinator.obstacle());
    exposeLoad(node.metrics, coordinator);

    server.addService(GRPC_SERVICE, coordinatorService(coordinator, guard), {
      identify: identifyWith(guard, GRPC_SERVICE),
    });
    cluster.serveNode(server);
    // Accept requests before registering, because clients can find the coordinator as soon as it is registered.
    coordinator.serve();
    await node.listenForClients(server);
    cluster.join(coordinator.bootstrapped(), () => coordinator.register(cluster.self.address));
  });
}

function exposeLoad(metrics: Metrics, coordinator: CoordinatorNode): void {
  metrics.gauge('synod_txn_commits', 'Commits whose phase 2 is not over.', [], () => [
    { labels: {}, value: coordinator.load.commits },
  ]);
  metrics.gauge('synod_txn_sessions', 'Open transactions of thin clients.', [], () => [
    { labels: {}, value: coordinator.load.sessions },
  ]);
}
