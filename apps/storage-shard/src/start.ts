import { identifyWith } from '@synod/access';
import { ACCOUNTS_SERVICE } from '@synod/accounts';
import { awaitStartingRoom, reportQuarantine } from '@synod/membership';
import { openDisk } from '@synod/runtime';
import { ClusterLink, commonOptions, openNode, type Running, type ServiceContext, timedDisk } from '@synod/service-kit';
import { accountsService } from './node/activity/accounts-service';
import { activityService, requestMeter } from './node/activity/activity-service';
import { HotKeys } from './node/activity/hot-keys';
import { readConfig } from './node/config';
import { DiskWatch } from './maintenance/disk/disk-watch';
import { DATA_FOLDER, NodeStorage } from './maintenance/disk/node-storage';
import { recoverDisk } from './maintenance/disk/disk-recovery';
import { readinessChecks } from './node/readiness-checks';
import { StorageNode } from './node/storage-node';
import { exposeNode } from './node/node-metrics';
import { exposeStore } from './maintenance/disk/store-metrics';
import { OutageLog } from './maintenance/disk/outage-log';
import { storageService } from './node/service';

// `synod backup save --data-dir` reads the folders of stopped nodes.
export { type Rescue, rescue, type RescuedShard, shardsText } from './maintenance/rescue/rescue';
export { StoppedFolders } from './maintenance/rescue/stopped-folders';

const SERVICE = 'synod.storage.v1.Storage';

/** Starts a storage node, which stores replicas of shards and serves the shards that it leads. */
export async function startStorageShard(context: ServiceContext): Promise<Running> {
  const config = readConfig(context);
  return openNode(context, { ...DATA_FOLDER, ...commonOptions(config) }, async (node) => {
    const { data, log, metrics, tls } = node;
    const ports = { ...node.ports, disk: timedDisk(openDisk(data.folder), metrics) };

    // Peers and clients have separate servers and connections. Otherwise, a large scan or snapshot could delay heartbeats.
    const channels = node.channels();
    const clients = node.clientServer({ tracing: 'explicit', pacesReads: 'batches' });
    const clientTransport = node.transport(channels, clients);
    const peers = node.peerServer({ tracing: 'explicit' });
    const cluster = new ClusterLink(node, channels, config);
    const { coordination, guard } = cluster;

    const storage = new NodeStorage(data, {
      reserveBytes: config.diskReserveBytes,
      cacheBytes: config.cacheBytes,
      scheduler: ports.scheduler,
    });
    await awaitStartingRoom(storage, ports, (reason) => node.readiness.follow(() => reason));
    const store = await storage.openStore((corruption) =>
      recoverDisk(corruption, {
        self: data.version,
        folder: storage.corrupt,
        ports: { ...ports, coordination, transport: clientTransport },
      }),
    );

    const failed = (error: unknown): void => void watch.failed(error);
    const hotKeys = new HotKeys(ports);
    const { nodeId, incarnation, ...addresses } = cluster.self;
    const advertised = { ...addresses, peerAddress: config.peerAdvertise, zone: config.zone, weight: config.weight };
    const shards = new StorageNode({
      nodeId,
      incarnation,
      clusterId: data.version.clusterId,
      returnsTo: data.version.returnsTo,
      join: (clusterId) => data.join(clusterId),
      recordStoreVersion: (storeVersion) => data.recordStoreVersion(storeVersion),
      recordOrderedShard: (shard) => data.recordOrderedShard(shard),
      advertised,
      ports: { ...ports, channels },
      store,
      space: storage,
      checkPeriodUs: config.checkPeriodUs,
      peerTransport: node.transport(node.peerChannels(tls.peers), peers),
      bulkTransport: node.transport(node.peerChannels(tls.peers), peers),
      clientTransport,
      coordination,
      guard,
      consensus: config.consensus,
      failed,
      applied: () => watch.written(),
      answered: requestMeter(node.vitals, hotKeys),
    });
    const watch: DiskWatch = new DiskWatch({
      folder: storage,
      store,
      withdrawal: shards.withdrawal,
      periodUs: config.checkPeriodUs,
      end: node.end,
      ports,
    });
    node.onStop('resign', () => shards.resign());
    node.onStop('work', () => shards.stop());
    node.onStop('storage', () => watch.close());
    node.readiness.follow(
      () => shards.obstacle,
      () => ({ shards: shards.statuses().length }),
    );
    shards.tasks.add(readinessChecks(ports.timers, () => node.readiness.check()));
    exposeNode(metrics, shards);
    exposeStore(metrics, store);
    await reportQuarantine(data, metrics, log);

    const handlers = { ...storageService(shards, guard), ...activityService(shards.replicas.hosts, hotKeys, guard) };
    clients.addService(SERVICE, handlers, { identify: identifyWith(guard, SERVICE) });
    clients.addService(ACCOUNTS_SERVICE, accountsService(shards, guard), {
      identify: identifyWith(guard, ACCOUNTS_SERVICE),
    });
    cluster.serveNode(clients);
    await node.listenForPeers(peers);
    await node.listenForClients(clients);
    // A port that the system chooses is known only now.
    advertised.address = cluster.self.address;
    advertised.peerAddress = node.withBoundPort('peers', config.peerAdvertise);

    // `start` waits until the cluster is created, without a time limit. Meanwhile, the service runs and reports that it is not ready.
    shards.start().catch(failed);
    const outages = new OutageLog({ ...ports, coordination }, () => shards.vacancies.countWithoutMajority());
    outages.start();
    node.onStop('resign', () => outages.stop());
  });
}
