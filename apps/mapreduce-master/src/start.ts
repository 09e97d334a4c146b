import path from 'node:path';
import { clusterGuard, identifyWith, openGuard } from '@synod/access';
import { channelTls, formatAddress, GrpcChannels, GrpcServer, grpcTransport } from '@synod/rpc';
import { systemClock, systemRandom, systemTimers } from '@synod/runtime';
import {
  countedRefusals,
  DataFolder,
  Metrics,
  openTls,
  type Running,
  type ServiceContext,
  ServiceLog,
  StatusServer,
} from '@synod/service-kit';
import { clientService } from './client-service';
import { ClusterMembership, noStore } from './cluster';
import { readConfig } from './config';
import { JobFolders } from './job-folders';
import { JobToken } from './job-token';
import { MasterNode } from './master-node';
import { exposeMaster } from './master-metrics';
import { OutputFolder } from './output-folder';
import { workerSessionProtocol } from './session-protocol';
import { acceptCertifiedWorker, bundleService } from './worker-service';

const SERVICE = 'mapreduce-master';
/** Version number of the data folder's format. */
const FORMAT = 1;
/** Maximum time for calls in progress to finish when the service stops. */
const DRAIN_MS = 500;
/** Interval at which workers send heartbeats. */
const HEARTBEAT_MS = 500;

/** Starts a MapReduce master, which accepts jobs from clients and assigns their tasks to workers. */
export async function startMapReduceMaster(context: ServiceContext): Promise<Running> {
  const config = readConfig(context);
  const { end } = context;
  const identity = { service: SERVICE, node: config.nodeId };
  const log = new ServiceLog(identity, config.logLevel, context.output);
  for (const warning of config.warnings) log.warn(warning);
  const metrics = new Metrics(identity);
  const refusals = countedRefusals(log, metrics);
  const tls = openTls(config.tls, { log, metrics, refusals });
  const data = await DataFolder.open({ folder: config.dataDir, ...identity, nodeId: config.nodeId, format: FORMAT });
  const ports = { clock: systemClock, timers: systemTimers, random: systemRandom, log };
  const channels = new GrpcChannels({}, channelTls(tls.calls));
  const server = new GrpcServer({ log, fault: end, observer: metrics.rpc, engine: config.grpcEngine });
  const transport = grpcTransport({ channels, server, log, fault: end, observer: metrics.rpc });
  const notes = path.join(data.folder, 'staging');
  await OutputFolder.sweep(notes);

  const cluster =
    config.consensus &&
    new ClusterMembership({ ...ports, transport, channels }, config.consensus, config.consensusCredentials);
  const secure =
    config.certsDir === undefined ? undefined : cluster && { ...ports, coordination: cluster.coordination, refusals };
  const guard = secure ? clusterGuard(secure) : openGuard;
  const folders = new JobFolders(config.jobFolders ?? [], config.certsDir);
  const node = new MasterNode({
    ...ports,
    store: cluster?.store ?? noStore,
    createToken: secure && ((user, job) => new JobToken({ ...secure, guard }, { user, job })),
    notes,
    times: { heartbeatMs: HEARTBEAT_MS, sessionTimeoutMs: config.sessionTimeoutMs },
    fault: end,
  });
  const identify = identifyWith(guard, SERVICE);
  server.addService('synod.mapreduce.v1.MapReduce', clientService({ node, clock: systemClock, guard, folders }), {
    identify,
  });
  server.addService('synod.mapreduce.v1.Master', bundleService(node, guard), { identify });
  transport.serve(workerSessionProtocol(), (connection) =>
    secure ? acceptCertifiedWorker(node, refusals, connection) : node.accept(connection),
  );
  exposeMaster(metrics, node);
  const status = new StatusServer(
    metrics,
    () => (node.workers().length === 0 ? 'no worker is connected' : undefined),
    tls.clients,
  );
  await status.listen(config.httpListen, tls.clients);
  const listening = formatAddress(await server.listen(config.listen, tls.clients));
  log.info('listening', { clients: listening, http: config.httpListen });

  const { nodeId, httpListen: httpAddress } = config;
  const { incarnation } = data.version;
  const joined = cluster?.join({ nodeId, incarnation, address: config.advertise ?? listening, httpAddress });
  joined?.then((clusterId) => data.join(clusterId)).catch(end);

  return {
    stop: async () => {
      // End all jobs first, so that clients receive the reason and no temporary files stay behind.
      await node.stop();
      await cluster?.leave();
      await server.stop({ drainMs: DRAIN_MS });
      channels.close();
      await status.stop();
      tls.close();
      await data.release();
    },
  };
}
