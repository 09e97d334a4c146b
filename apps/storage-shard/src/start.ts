import { clusterGuard, guardedNode, identifyWith, openGuard } from '@synod/access';
import { reportQuarantine } from '@synod/membership';
import { EtcdCoordination } from '@synod/metadata';
import { channelTls, GrpcChannels, GrpcServer, grpcTransport } from '@synod/rpc';
import { noProbes, openDisk, systemClock, systemRandom, systemTimers } from '@synod/runtime';
import {
  countedRefusals,
  exposeSpace,
  Metrics,
  nodeService,
  nodeTracing,
  openTls,
  type Running,
  type ServiceContext,
  ServiceLog,
  StatusServer,
  timedDisk,
  Vitals,
} from '@synod/service-kit';
import { activityService } from './activity/activity-service';
import { HotKeys } from './activity/hot-keys';
import { requestMeter } from './activity/request-meter';
import { readConfig } from './config';
import { DiskWatch } from './disk/disk-watch';
import { NodeStorage } from './disk/node-storage';
import { recoverDisk } from './health/disk-recovery';
import { Readiness } from './health/readiness';
import { StorageNode } from './node';
import { exposeNode } from './node-metrics';
import { OutageLog } from './rescue/outage-log';
import { storageService } from './service';
import { watchService } from './watches/watch-service';

export { revertFolder } from './older-formats/revert-folder';
// `synod backup save --data-dir` reads the folders of stopped nodes.
export { type Rescue, rescue, type RescuedShard, shardsText } from './rescue/rescue';
export { StoppedFolders } from './rescue/stopped-folders';

const SERVICE = 'storage-shard';
/** Maximum time for calls in progress to finish when the service stops. */
const DRAIN_MS = 1_000;

/** Starts a storage node, which stores replicas of shards and serves the shards that it leads. */
export async function startStorageShard(context: ServiceContext): Promise<Running> {
  const config = readConfig(context);
  const { end } = context;
  const identity = { service: SERVICE, node: config.nodeId };
  const log = new ServiceLog(identity, config.logLevel, context.output);
  for (const warning of config.warnings) log.warn(warning);
  const metrics = new Metrics(identity);
  const tracer = nodeTracing(identity, log, metrics);
  const refusals = countedRefusals(log, metrics);
  const tls = openTls(config.tls, { log, metrics, refusals });
  const { dataDir: folder, nodeId, diskReserveBytes: reserveBytes, checkPeriodUs } = config;
  const storage = await NodeStorage.open({ folder, nodeId, reserveBytes, log });
  const { data } = storage;
  const ports = {
    clock: systemClock,
    timers: systemTimers,
    random: systemRandom,
    disk: timedDisk(openDisk(data.folder), metrics),
    log,
    probes: noProbes,
    tracer,
    requests: metrics.requests,
  };

  // Peers and clients have separate servers and connections. Otherwise, a large scan or snapshot could delay heartbeats.
  const peerChannels = new GrpcChannels({}, channelTls(tls.peers));
  const bulkChannels = new GrpcChannels({}, channelTls(tls.peers));
  const channels = new GrpcChannels({}, channelTls(tls.calls));
  const peerServer = new GrpcServer({ log, fault: end, observer: metrics.rpc, tracing: 'explicit' });
  const clientServer = new GrpcServer({ log, fault: end, observer: metrics.rpc, tracing: 'explicit', tracer });
  const transport = { log, fault: end, observer: metrics.rpc };
  const coordination = new EtcdCoordination(
    { ...ports, channels },
    { endpoints: config.consensus, identity: 'service', credentials: config.consensusCredentials },
  );
  const clientTransport = grpcTransport({ ...transport, channels, server: clientServer });
  const store = await storage.openStore((corruption) =>
    recoverDisk(corruption, {
      self: data.version,
      folder: storage.corrupt,
      ports: { ...ports, coordination, transport: clientTransport },
    }),
  );
  await reportQuarantine(data, metrics, log);
  const failed = (error: unknown): void => void watch.failed(error);
  const { incarnation, clusterId, returnsTo } = data.version;
  const guard =
    config.certsDir === undefined ? openGuard : clusterGuard({ clock: systemClock, coordination, refusals });
  const vitals = new Vitals(data.folder);
  vitals.loop.onSample(metrics.loopDelayed);
  const hotKeys = new HotKeys(ports);
  const node = new StorageNode({
    nodeId,
    incarnation,
    clusterId,
    returnsTo,
    join: (cluster) => data.join(cluster),
    recordStoreVersion: (storeVersion) => data.recordStoreVersion(storeVersion),
    advertised: {
      address: config.advertise,
      peerAddress: config.peerAdvertise,
      zone: config.zone,
      weight: config.weight,
      ...(config.httpListen === undefined ? {} : { httpAddress: config.httpListen }),
    },
    ports,
    store,
    space: storage,
    checkPeriodUs,
    peerTransport: grpcTransport({ ...transport, channels: peerChannels, server: peerServer }),
    bulkTransport: grpcTransport({ ...transport, channels: bulkChannels, server: peerServer }),
    clientTransport,
    coordination,
    guard,
    consensus: config.consensus,
    failed,
    applied: () => watch.written(),
    metered: requestMeter(ports.clock, vitals, hotKeys),
  });
  const watch: DiskWatch = new DiskWatch({
    folder: storage,
    store,
    withdrawal: node.withdrawal,
    periodUs: checkPeriodUs,
    end,
    ports,
  });
  exposeNode(metrics, node);
  exposeSpace(metrics, data.folder);
  const handlers = {
    ...storageService(node, guard),
    ...watchService(node.clientWatches, guard),
    ...activityService(node.replicas.hosts, hotKeys, guard),
  };
  const inside = nodeService({ log, config, vitals, obstacle: () => node.obstacle });
  clientServer.addService('synod.storage.v1.Storage', handlers, {
    identify: identifyWith(guard, 'synod.storage.v1.Storage'),
  });
  clientServer.addService('synod.node.v1.Node', guardedNode(guard, inside), {
    identify: identifyWith(guard, 'synod.node.v1.Node'),
  });
  clientServer.health.set(false);
  const status = new StatusServer(metrics, () => node.obstacle, tls.clients);
  if (config.httpListen !== undefined) await status.listen(config.httpListen, tls.clients);
  await peerServer.listen(config.peerListen, tls.peers);
  await clientServer.listen(config.listen, tls.clients);
  log.info('listening', { clients: config.listen, peers: config.peerListen, http: config.httpListen });

  const announce = (obstacle: string | undefined): void => {
    clientServer.health.set(obstacle === undefined);
    if (obstacle === undefined) log.info('ready', { shards: node.statuses().length });
    else log.warn('not ready', { reason: obstacle });
  };
  node.tasks.add(new Readiness(ports.timers, () => node.obstacle, announce));
  // `start` waits until the cluster is created, without a time limit. Meanwhile, the service runs and reports that it is not ready.
  node.start().catch(failed);
  const outages = new OutageLog({ ...ports, coordination }, () => node.vacantCount);
  outages.start();

  return {
    stop: async () => {
      outages.stop();
      vitals.stop();
      await node.resign();
      // Stop the client server first, so that no new requests arrive. Close the log last.
      await clientServer.stop({ drainMs: DRAIN_MS });
      await node.stop();
      await peerServer.stop({ drainMs: 0 });
      coordination.close();
      channels.close();
      peerChannels.close();
      bulkChannels.close();
      if (config.httpListen !== undefined) await status.stop();
      tls.close();
      await watch.close();
      await tracer?.close();
    },
  };
}
