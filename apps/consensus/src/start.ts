import { awaitStartingRoom, reportQuarantine, type SelfRepair } from '@synod/membership';
import { formatUrl } from '@synod/rpc';
import { type Disk, type Log, openDisk, type Store } from '@synod/runtime';
import {
  type NodeOptions,
  hostNamesOf,
  openNode,
  type OpenNode,
  type Running,
  type ServiceContext,
  ServiceLog,
  timedDisk,
} from '@synod/service-kit';
import { ABSENT_REASON } from './alarms/member-room';
import { AuditLog } from './auth/security';
import { BackgroundTasks } from './background-task';
import { type ConsensusConfig, readConfig } from './config/config';
import { openLogOutputs } from './config/log-outputs';
import { nodeSettings } from './config/node-settings';
import { createCertificate } from './config/own-certificate';
import { DATA_FOLDER } from './data-format';
import { diskLatencies, exposeAsEtcd } from './metrics/etcd-metrics';
import { checkInitialState } from './health/initial-check';
import { LeaderChanges } from './metrics/leader-changes';
import { exposeNode } from './metrics/node-metrics';
import { DamageWatch } from './disk/damage-watch';
import { NodeStorage } from './disk/node-storage';
import { QuorumProbe } from './health/quorum-probe';
import { ClusterPlanner } from './leader/cluster-planner';
import { MemberServers } from './member-servers';
import { MIGRATIONS } from './migrations';
import { ConsensusNode } from './node';

/** Starts one member of the coordination service. The service is a Paxos group that serves the etcd v3 API. */
export async function startConsensus(context: ServiceContext): Promise<Running> {
  const config = readConfig(context);
  const outputs = openLogOutputs(config.log.outputs, context.output);
  return openNode(context, nodeOptions(config, outputs), async (node) => {
    const { data, log, metrics, readiness } = node;
    const latencies = diskLatencies(metrics);
    const disk = timedDisk(openDisk(data.folder), metrics, latencies.log);
    const ports = { ...node.ports, disk };
    const servers = new MemberServers(config, node);
    readiness.follow(() => 'waiting for all initial members');
    await servers.listen();

    const storage = new NodeStorage(data, config, node.ports.scheduler);
    await awaitStartingRoom(storage, ports, (reason) => readiness.follow(() => reason));
    readiness.follow(() => 'waiting for all initial members');
    await checkFolder(node, storage, disk, servers);
    const { quotaBytes, diskReserveBytes: reserveBytes, retention, stateCheckUs: periodUs } = config;
    const damage = new DamageWatch({ folder: storage, periodUs, end: node.end, ports });
    const store = await storage.openStore(damage.found, (seconds) => latencies.store.observe(seconds));
    node.onStop('storage', () => closeStore(store, damage.repair, log));

    const gauge = storage.gaugeOf(store);
    const security =
      config.certsDir === undefined ? undefined : { audit: auditLog(config, outputs), refusals: node.refusals };
    const member = await ConsensusNode.start({
      ...nodeSettings(config),
      ...storage.identity,
      ...servers.transports,
      ports: { ...ports, timers: damage.timers },
      store,
      security,
      maintenance: { storage: { gauge, limits: { quotaBytes, reserveBytes } }, retention, digestPeriodUs: periodUs },
      storeVersion: data.version.storeVersion,
      recordStoreVersion: (storeVersion) => data.recordStoreVersion(storeVersion),
      stateDiffers: damage.differs,
      failed: damage.failed,
    });
    node.onStop('work', () => member.stop());
    const { host, coordination, cluster } = member;
    const hasEarlierState = storage.identity.joined;
    await data.join(cluster.clusterId);
    const hashes = servers.exchangeHashes(member);
    if (config.initialCorruptCheck && hasEarlierState) {
      readiness.follow(() => 'comparing the keys with those of the other members');
      await checkInitialState(hashes, ports);
    }

    const leaderChanges = new LeaderChanges(
      () => host.group.status().leader,
      (previous) => servers.leaderChanged(member, previous),
    );
    member.tasks.add(
      new ClusterPlanner({ ...ports, ...security, coordination }, { ...config, clusterId: cluster.clusterId }),
      leaderChanges,
    );
    exposeNode(metrics, member, damage.repair);
    exposeAsEtcd(metrics, member, servers.clients, leaderChanges);
    await servers.serveClients(member);

    const tasks = new BackgroundTasks();
    tasks.add(damage, probeQuorum(node, member, config));
    node.onStop('resign', () => tasks.stop());
    damage.start(member, store);
  });
}

function nodeOptions(config: ConsensusConfig, outputs: readonly NodeJS.WritableStream[]): NodeOptions {
  const { clients, peers, http } = config;
  const own = [...clients.advertised, ...clients.listeners, ...config.clientHttp, ...http].map(
    ({ address }) => address,
  );
  const createCertificates = async (): Promise<void> => {
    for (const served of [clients, peers]) await createCertificate(served);
  };
  return {
    ...DATA_FOLDER,
    migrations: MIGRATIONS,
    config,
    log: { ...config.log, outputs, addresses: 'url' },
    listeners: { clients: clients.listeners, peers: peers.listeners, http, pages: config.clientHttp },
    hostNames: hostNamesOf([...own, ...(config.httpAccess.hosts ?? [])]),
    tls: { clients: clients.tls, peers: peers.tls, calls: config.peerDialTls },
    createCertificates: (clients.ownCertificateYears ?? peers.ownCertificateYears) ? createCertificates : undefined,
  };
}

/** Checks the files of the data folder. If they are corrupt, waits until the other members take this one back with an empty folder. */
async function checkFolder(node: OpenNode, storage: NodeStorage, disk: Disk, servers: MemberServers): Promise<void> {
  await storage.claimLog();
  const corruption = await storage.findCorruption(disk);
  if (corruption !== undefined) {
    node.readiness.follow(() => 'the data folder is corrupt; waiting for the other members to take this one back');
    await storage.recover(corruption, node.ports, servers.transports.peerTransport);
    node.readiness.follow(() => 'waiting for the other members');
  }
  await reportQuarantine(node.data, node.metrics, node.log);
}

/** Returns the audit log, which writes its entries whatever the log level is. */
function auditLog({ nodeId, log }: ConsensusConfig, outputs: readonly NodeJS.WritableStream[]): AuditLog {
  const identity = { service: DATA_FOLDER.service, node: nodeId };
  return new AuditLog(new ServiceLog(identity, 'info', outputs, log.format), nodeId);
}

/** Starts the probe that decides whether the member is ready. A member is ready if it can serve linearizable requests. */
function probeQuorum({ ports, readiness }: OpenNode, member: ConsensusNode, config: ConsensusConfig): QuorumProbe {
  const { host, membership, cluster } = member;
  const evidence = {
    barrier: () => host.serviceBarrier(),
    hearsQuorum: () => membership.hearsQuorum(host.group.status().leader),
  };
  const probe = new QuorumProbe(ports, evidence, () => readiness.check(), config.times.electionTimeoutUs);
  ports.scheduler.shedding.excuseWhile(() => !probe.ready && !evidence.hearsQuorum());
  readiness.follow(
    () => {
      if (host.room.isAbsent) return ABSENT_REASON;
      return probe.ready ? member.upgrade.obstacle : 'no majority of members answers';
    },
    () => ({ cluster: cluster.clusterId, clients: config.clients.advertised.map(formatUrl).join() }),
  );
  return probe;
}

async function closeStore(store: Store, repair: SelfRepair, log: Log): Promise<void> {
  for (const step of [() => store.flush(), () => store.close()]) {
    await step().catch((error: unknown) => {
      // Ignore the error if the store is corrupt: its files go to quarantine as they are.
      if (repair.corruption === undefined) throw error;
      log.warn('the corrupt store cannot be written', { error: String(error) });
    });
  }
}
