import { noProbes, openDisk, systemClock, systemRandom, systemTimers } from '@synod/runtime';
import {
  countedRefusals,
  DataFolder,
  exposeSpace,
  Metrics,
  nodeTracing,
  notifySystemd,
  RestartRequested,
  type Running,
  type ServiceContext,
  ServiceLog,
  timedDisk,
} from '@synod/service-kit';
import type { LmdbStore } from '@synod/store';
import { reportQuarantine, Scrubber, SelfRepair } from '@synod/membership';
import { AuditLog } from './auth/security';
import { BackgroundTasks } from './background-task';
import { readConfig } from './config/config';
import { openLogOutputs } from './config/log-outputs';
import { nodeSettings } from './config/node-settings';
import { createCertificate } from './config/own-certificate';
import { DATA_FOLDER } from './data-format';
import { diskLatencies, exposeAsEtcd } from './metrics/etcd-metrics';
import { checkInitialState } from './health/initial-check';
import { LeaderChanges } from './metrics/leader-changes';
import { exposeNode, firstSyncHistogram } from './metrics/node-metrics';
import { NodeStorage } from './disk/node-storage';
import { QuorumProbe } from './health/quorum-probe';
import { ClusterPlanner } from './leader/cluster-planner';
import { MemberServers } from './member-servers';
import { ConsensusNode } from './node';

/** Starts one member of the coordination service. The service is a Paxos group that serves the etcd v3 API. */
export async function startConsensus(context: ServiceContext): Promise<Running> {
  const config = readConfig(context);
  const { end } = context;
  const identity = { service: DATA_FOLDER.service, node: config.nodeId };
  const outputs = openLogOutputs(config.log.outputs, context.output);
  const log = new ServiceLog(identity, config.log.level, outputs, config.log.format);
  for (const warning of config.warnings) log.warn(warning);
  const metrics = new Metrics(identity);
  const tracer = nodeTracing(identity, log, metrics);
  const refusals = countedRefusals(log, metrics);
  const data = await DataFolder.open({ folder: config.dataDir, nodeId: config.nodeId, ...DATA_FOLDER });
  const latencies = diskLatencies(metrics);
  const disk = timedDisk(openDisk(data.folder), metrics, latencies.log, firstSyncHistogram(metrics));
  exposeSpace(metrics, data.folder);
  const ports = {
    clock: systemClock,
    timers: systemTimers,
    random: systemRandom,
    disk,
    log,
    probes: noProbes,
    tracer,
    requests: metrics.requests,
  };
  for (const served of [config.clients, config.peers]) await createCertificate(served);
  const servers = new MemberServers(config, { log, metrics, refusals, tracer, fault: end });
  await servers.listen();

  const storage = new NodeStorage(data, config);
  await storage.claimLog();
  const corruption = await storage.findCorruption(ports.disk);
  if (corruption !== undefined) {
    servers.obstacle = () => 'the data folder is corrupt; waiting for the other members to take this one back';
    await storage.recover(corruption, ports, servers.transports.peerTransport);
    servers.obstacle = () => 'waiting for the other members';
  }
  await reportQuarantine(data, metrics, log);
  const store = await storage.openStore((seconds) => latencies.store.observe(seconds));

  const repair = new SelfRepair({
    checkRepairable: () => storage.checkRepairable(),
    record: (found) => data.recordCorruption(found),
    restart: () => end(new RestartRequested('the data folder is corrupt')),
    ports,
  });
  const { quotaBytes, diskReserveBytes: reserveBytes, retention, stateCheckUs: checkPeriodUs } = config;
  const gauge = { usage: () => store.usage(), freeBytes: () => storage.freeBytes() };
  // Audit entries are written whatever the log level is.
  const audit = new AuditLog(new ServiceLog(identity, 'info', outputs, config.log.format), config.nodeId);
  const security = config.certsDir === undefined ? undefined : { audit, refusals };
  const node = await ConsensusNode.start({
    ...nodeSettings(config),
    ...storage.identity,
    ...servers.transports,
    ports,
    store,
    security,
    maintenance: { storage: { gauge, limits: { quotaBytes, reserveBytes } }, retention, digestPeriodUs: checkPeriodUs },
    stateDiffers: () => void repair.handleCorruption(storage.differentState),
    failed: end,
  });
  const { host, coordination, cluster } = node;
  const hasEarlierState = storage.identity.joined;
  await data.join(cluster.clusterId);
  const hashes = servers.exchangeHashes(node);
  if (config.initialCorruptCheck && hasEarlierState) {
    servers.obstacle = () => 'comparing the keys with those of the other members';
    await checkInitialState(hashes, ports);
  }
  repair.membership = node.membership;
  node.tasks.add(
    new ClusterPlanner({ ...ports, ...security, coordination }, { ...config, clusterId: cluster.clusterId }),
  );
  const leaderChanges = new LeaderChanges(
    () => host.group.status().leader,
    (previous) => servers.leaderChanged(node, previous),
  );
  node.tasks.add(leaderChanges);
  exposeNode(metrics, node, repair);
  exposeAsEtcd(metrics, node, servers.clients, leaderChanges);
  await servers.serveClients(node);

  let wasReady = false;
  const probe = new QuorumProbe(
    ports,
    {
      barrier: () => host.serviceBarrier(),
      hearsQuorum: () => node.membership.hearsQuorum(host.group.status().leader),
    },
    (ready) => {
      servers.setReady(ready, cluster.clusterId);
      if (!ready || wasReady) return;
      wasReady = true;
      notifySystemd('READY=1', { env: context.env, log });
    },
    config.times.electionTimeoutUs,
  );
  servers.obstacle = () => (probe.ready ? undefined : 'no majority of members answers');
  const scrubber = new Scrubber({
    store,
    periodUs: checkPeriodUs,
    found: (found) => {
      node.host.machine.hasCorruptPage = true;
      void repair.handleCorruption(found);
    },
    ports,
  });
  const tasks = new BackgroundTasks();
  tasks.add(repair, probe, scrubber);

  return {
    stop: async () => {
      notifySystemd('STOPPING=1', { env: context.env, log });
      tasks.stop();
      // Keep this order: first accept no more requests, then send no more messages, then close the log.
      await servers.stopClients();
      await node.stop();
      await servers.close();
      await closeStore(store, repair, log);
      await data.release();
      await tracer?.close();
    },
  };
}

async function closeStore(store: LmdbStore, repair: SelfRepair, log: ServiceLog): Promise<void> {
  for (const step of [() => store.flush(), () => store.close()]) {
    await step().catch((error: unknown) => {
      // Ignore the error if the store is corrupt: its files go to quarantine as they are.
      if (repair.corruption === undefined) throw error;
      log.warn('the corrupt store cannot be written', { error: String(error) });
    });
  }
}
