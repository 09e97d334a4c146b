import { identifyWith } from '@synod/access';
import { EtcdCoordination } from '@synod/metadata';
import { FORMATS } from '@synod/runtime';
import {
  ClusterLink,
  commonOptions,
  exposeLinks,
  type Metrics,
  openNode,
  type Running,
  type ServiceContext,
} from '@synod/service-kit';
import { StoreClient } from '@synod/store-client';
import { readConfig } from './config';
import { CoordinatorNode } from './node';
import { sealOlderCollections } from './older-collections';
import { coordinatorService } from './service';
import { STORE_SERVICE, StoreHost, storeService } from './store';

const FOLDER = { service: 'txn-coordinator', format: FORMATS.coordinatorFolder } as const;
const GRPC_SERVICE = 'synod.txn.v1.TransactionCoordinator';
/** Maximum time for the calls of `Store`, and then for commits, to finish when the service stops. */
const DRAIN_US = 1_000_000;

/** Starts a transaction coordinator. Its data folder contains only the identity of the node, no transactions. */
export async function startTxnCoordinator(context: ServiceContext): Promise<Running> {
  const config = readConfig(context);
  return openNode(context, { ...FOLDER, ...commonOptions(config) }, async (node) => {
    const channels = node.channels();
    const server = node.clientServer({
      engine: 'grpc-js',
      limitsGarbage: true,
      tracing: 'explicit',
      pacesReads: 'batches',
    });
    const cluster = new ClusterLink(node, channels, config);
    const { coordination, guard } = cluster;
    const ports = { ...node.ports, transport: node.transport(channels, server), zone: config.zone };

    const coordinator = new CoordinatorNode({
      identity: cluster.self,
      ports: { ...ports, channels, coordination },
      guard,
      oracle: config.consensus,
      options: { inflightMax: config.inflightMax, sessionsMax: config.sessionsMax },
      readinessChanged: () => node.readiness.check(),
      fault: node.end,
    });
    const { consensus: endpoints, consensusCredentials: credentials } = config;
    const store = new StoreHost({
      ports: { ...ports, channels },
      endpoints,
      coordination: () => new EtcdCoordination({ ...ports, channels }, { endpoints, identity: 'service', credentials }),
    });
    const stopping = new AbortController();
    let sealed: Promise<void> | undefined;
    node.onStop('resign', () => stopping.abort());
    node.onStop('work', () => sealed);
    // The calls of `Store` commit through a coordinator, which may be this one.
    node.onStop('resign', () => store.drain(DRAIN_US).then(() => coordinator.drain(DRAIN_US)));
    node.onStop('work', () => store.stop());
    node.onStop('work', () => coordinator.stop());
    node.readiness.follow(() => coordinator.obstacle());
    exposeLoad(node.metrics, coordinator, store);
    exposeLinks(node.metrics, coordinator.links);

    server.addService(GRPC_SERVICE, coordinatorService(coordinator, guard), {
      identify: identifyWith(guard, GRPC_SERVICE),
    });
    server.addService(STORE_SERVICE, storeService(store, guard), {
      identify: identifyWith(guard, STORE_SERVICE),
    });
    cluster.serveNode(server);
    // Accept requests before registering, because clients can find the coordinator as soon as it is registered.
    coordinator.serve();
    await node.listenForClients(server);
    cluster.join(coordinator.bootstrapped(), () => {
      coordinator.register(cluster.self.address);
      const client = new StoreClient(coordination, () => endpoints, { ...ports, channels });
      sealed = sealOlderCollections(client, ports, stopping.signal)
        .catch(node.end)
        .finally(() => client.close());
    });
  });
}

function exposeLoad(metrics: Metrics, coordinator: CoordinatorNode, store: StoreHost): void {
  metrics.gauge('synod_txn_commits', 'Commits whose phase 2 is not over.', [], () => [
    { labels: {}, value: coordinator.load.commits },
  ]);
  metrics.gauge('synod_txn_sessions', 'Open transactions of thin clients.', [], () => [
    { labels: {}, value: coordinator.load.sessions },
  ]);
  metrics.gauge(
    'synod_txn_store_calls',
    'Calls of the service Store in progress, including those that wait.',
    [],
    () => [{ labels: {}, value: store.load.calls }],
  );
}
