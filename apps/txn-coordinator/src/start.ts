import { clusterGuard, guardedNode, identifyWith, openGuard } from '@synod/access';
import { EtcdCoordination } from '@synod/metadata';
import { channelTls, GrpcChannels, GrpcServer, grpcTransport } from '@synod/rpc';
import { FORMATS, noProbes, systemClock, systemRandom, systemTimers } from '@synod/runtime';
import {
  countedRefusals,
  DataFolder,
  Metrics,
  nodeService,
  nodeTracing,
  openTls,
  type Running,
  type ServiceContext,
  ServiceLog,
  StatusServer,
  Vitals,
} from '@synod/service-kit';
import { readConfig } from './config';
import { CoordinatorNode } from './node';
import { coordinatorService } from './service';

const SERVICE = 'txn-coordinator';
const GRPC_SERVICE = 'synod.txn.v1.TransactionCoordinator';
/** Maximum time for commits and calls in progress to finish when the service stops. */
const DRAIN_MS = 1_000;

/** Starts a transaction coordinator. Its data folder contains only the identity of the node, no transactions. */
export async function startTxnCoordinator(context: ServiceContext): Promise<Running> {
  const config = readConfig(context);
  const { end } = context;
  const identity = { service: SERVICE, node: config.nodeId };
  const log = new ServiceLog(identity, config.logLevel, context.output);
  for (const warning of config.warnings) log.warn(warning);
  const metrics = new Metrics(identity);
  const tracer = nodeTracing(identity, log, metrics);
  const refusals = countedRefusals(log, metrics);
  const tls = openTls(config.tls, { log, metrics, refusals });
  const data = await DataFolder.open({
    folder: config.dataDir,
    ...identity,
    nodeId: config.nodeId,
    format: FORMATS.coordinatorFolder,
  });

  const channels = new GrpcChannels({}, channelTls(tls.calls));
  const server = new GrpcServer({
    log,
    fault: end,
    observer: metrics.rpc,
    tracing: 'explicit',
    tracer,
    engine: config.grpcEngine,
  });
  const clocks = { clock: systemClock, timers: systemTimers, random: systemRandom };
  const coordination = new EtcdCoordination(
    { ...clocks, channels },
    { endpoints: config.consensus, identity: 'service', credentials: config.consensusCredentials },
  );
  const transport = grpcTransport({ channels, server, log, fault: end, observer: metrics.rpc });
  const guard =
    config.certsDir === undefined ? openGuard : clusterGuard({ clock: systemClock, coordination, refusals });
  const node: CoordinatorNode = new CoordinatorNode({
    identity: {
      nodeId: config.nodeId,
      incarnation: data.version.incarnation,
      address: config.advertise,
      ...(config.httpListen === undefined ? {} : { httpAddress: config.httpListen }),
    },
    ports: { ...clocks, transport, coordination, log, probes: noProbes, tracer, requests: metrics.requests },
    guard,
    oracle: config.consensus,
    options: { inflightMax: config.inflightMax, sessionsMax: config.sessionsMax },
    readinessChanged: () => showReadiness(node.obstacle(), server, log),
    fault: end,
  });
  server.addService(GRPC_SERVICE, coordinatorService(node, guard), { identify: identifyWith(guard, GRPC_SERVICE) });
  const vitals = new Vitals(data.folder);
  vitals.loop.onSample(metrics.loopDelayed);
  const inside = nodeService({ log, config, vitals, obstacle: () => node.obstacle() });
  server.addService('synod.node.v1.Node', guardedNode(guard, inside), {
    identify: identifyWith(guard, 'synod.node.v1.Node'),
  });
  setServing(server, false);
  exposeLoad(metrics, node);
  const status = new StatusServer(metrics, () => node.obstacle(), tls.clients);
  if (config.httpListen !== undefined) await status.listen(config.httpListen, tls.clients);
  // Accept requests before registering, because clients can find the coordinator as soon as it is registered.
  node.serve();
  await server.listen(config.listen, tls.clients);
  log.info('listening', { clients: config.listen, http: config.httpListen });
  void join(node, data, end);

  return {
    stop: async () => {
      vitals.stop();
      await node.drain(DRAIN_MS * 1_000);
      await server.stop({ drainMs: DRAIN_MS });
      await node.stop();
      coordination.close();
      channels.close();
      await status.stop();
      tls.close();
      await data.release();
      await tracer?.close();
    },
  };
}

/**
 * Waits until the cluster is created, then registers this node.
 * @param end error callback; called, for example, if the data folder belongs to another cluster
 */
async function join(node: CoordinatorNode, data: DataFolder, end: (error: unknown) => void): Promise<void> {
  try {
    await data.join(await node.bootstrapped());
    node.register();
  } catch (error) {
    end(error);
  }
}

/** Brings the gRPC health status in line with the node's readiness. */
function showReadiness(obstacle: string | undefined, server: GrpcServer, log: ServiceLog): void {
  if (server.health.isServing() === (obstacle === undefined)) return;
  setServing(server, obstacle === undefined);
  if (obstacle === undefined) log.info('ready');
  else log.warn(`not ready: ${obstacle}`);
}

function setServing(server: GrpcServer, serving: boolean): void {
  server.health.set(serving);
  server.health.set(serving, GRPC_SERVICE);
}

function exposeLoad(metrics: Metrics, node: CoordinatorNode): void {
  metrics.gauge('synod_txn_commits', 'Commits whose phase 2 is not over.', [], () => [
    { labels: {}, value: node.load.commits },
  ]);
  metrics.gauge('synod_txn_sessions', 'Open transactions of thin clients.', [], () => [
    { labels: {}, value: node.load.sessions },
  ]);
}
