import path from 'node:path';
import { clusterGuard, guardedNode, identifyWith, openGuard } from '@synod/access';
import { filesOf } from '@synod/files';
import { channelTls, formatAddress, GrpcChannels, GrpcServer, grpcTransport } from '@synod/rpc';
import { FORMATS, systemClock, systemRandom, systemTimers } from '@synod/runtime';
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
import { clientService } from './clients/client-service';
import { ClusterMembership } from './cluster';
import { readConfig } from './config';
import { JobFolders } from './files/job-folders';
import { leadAlone } from './leadership/term';
import { Master } from './master';
import { exposeMaster } from './master-metrics';
import { noStore } from './store/job-store';
import { withWorkerRelay } from './workers/node-relay';
import { refusesConnections } from './workers/port-probe';
import { workerSessionProtocol } from './workers/session-protocol';
import { acceptCertifiedWorker, masterService } from './workers/worker-service';
import { WorkerSessions } from './workers/worker-sessions';

const SERVICE = 'mapreduce-master';
/** Maximum time for calls in progress to finish when the service stops. */
const DRAIN_MS = 500;

/** Starts a MapReduce master, which accepts jobs from clients and assigns their tasks to workers. */
export async function startMapReduceMaster(context: ServiceContext): Promise<Running> {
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
    format: FORMATS.masterFolder,
  });
  const ports = { clock: systemClock, timers: systemTimers, random: systemRandom, log, tracer, fault: end };
  const channels = new GrpcChannels({}, channelTls(tls.calls), 'built-in', tracer);
  const server = new GrpcServer({ log, fault: end, observer: metrics.rpc, engine: config.grpcEngine, tracer });
  const transport = grpcTransport({ channels, server, log, fault: end, observer: metrics.rpc });

  const cluster =
    config.consensus &&
    new ClusterMembership({ ...ports, transport, channels }, config.consensus, config.consensusCredentials);
  const secure =
    config.certsDir === undefined ? undefined : cluster && { ...ports, coordination: cluster.coordination, refusals };
  const guard = secure ? clusterGuard(secure) : openGuard;
  const { nodeId, httpListen: httpAddress, sessionTimeoutMs } = config;
  const folders = new JobFolders(config.jobFolders, config.certsDir);
  const sessions = new WorkerSessions({ ...ports, sessionTimeoutMs, refusesConnections });
  const parts = {
    ...ports,
    guard,
    folders,
    fileSystem: filesOf(context.env),
    sessions,
    store: cluster?.store ?? noStore,
  };
  const master = new Master(parts);
  const identify = identifyWith(guard, SERVICE);
  server.addService('synod.mapreduce.v1.MapReduce', clientService({ ...parts, master, nodeId, channels }), {
    identify,
  });
  server.addService('synod.mapreduce.v1.Master', masterService(master, guard, systemTimers), { identify });
  const vitals = new Vitals(data.folder);
  vitals.loop.onSample(metrics.loopDelayed);
  const leadership = () => master.leader && { sinceMs: master.leader.sinceMs };
  const inside = nodeService({ log, config, vitals, leadership, obstacle: () => master.obstacle() });
  const relaying = withWorkerRelay(inside, channels, async (id) => cluster?.workerAddress(id));
  server.addService('synod.node.v1.Node', guardedNode(guard, relaying), { identify });
  transport.serve(workerSessionProtocol(), (connection) =>
    secure ? acceptCertifiedWorker(sessions, refusals, connection) : sessions.accept(connection),
  );
  exposeMaster(metrics, master);
  const status = new StatusServer(metrics, () => master.obstacle(), tls.clients);
  await status.listen(config.httpListen, tls.clients);
  const listening = formatAddress(await server.listen(config.listen, tls.clients));
  log.info('listening', { clients: listening, http: config.httpListen });

  const self = { nodeId, incarnation: data.version.incarnation, address: config.advertise ?? listening };
  cluster
    ?.join({ ...self, httpAddress })
    .then((clusterId) => data.join(clusterId))
    .catch(end);
  cluster?.standForElection(self, master);
  const alone = cluster ? undefined : await leadAlone(master, path.join(data.folder, 'journal'), systemTimers);

  return {
    stop: async () => {
      vitals.stop();
      // All jobs go on under the next leader.
      await alone?.stop();
      await cluster?.leave();
      sessions.close();
      await server.stop({ drainMs: DRAIN_MS });
      channels.close();
      await status.stop();
      tls.close();
      await data.release();
      await tracer?.close();
    },
  };
}
