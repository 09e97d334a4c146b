import path from 'node:path';
import { workerSessionProtocol } from '@synod/messages';
import { guardedService, identifyWith, openGuard } from '@synod/access';
import { filesOf } from '@synod/files';
import { existingSecrets } from '@synod/rpc';
import { FORMATS } from '@synod/runtime';
import { ClusterLink, commonOptions, openNode, openOwner, type Running, type ServiceContext } from '@synod/service-kit';
import { clientService } from './clients/client-service';
import { ClusterMembership } from './cluster';
import { readConfig } from './config';
import { JobFolders } from './files/job-folders';
import { leadAlone } from './leadership/term';
import { Master } from './master';
import { exposeMaster } from './master-metrics';
import { acceptOwnWorker } from './owner/sealed-sessions';
import { noStore } from './store/job-store';
import { withWorkerRelay } from './workers/node-relay';
import { refusesConnections } from './workers/port-probe';
import { acceptCertifiedWorker, masterService } from './worker-service';
import { WorkerSessions } from './workers/worker-sessions';

const FOLDER = { service: 'mapreduce-master', format: FORMATS.masterFolder, initialFormat: 1 } as const;
/** Maximum time for calls in progress to finish when the service stops. */
const DRAIN_MS = 500;

/** Starts a MapReduce master, which accepts jobs from clients and assigns their tasks to workers. */
export async function startMapReduceMaster(context: ServiceContext): Promise<Running> {
  const config = readConfig(context);
  const { nodeId, consensus, certsDir, sessionTimeoutMs } = config;
  return openNode(context, { ...FOLDER, ...commonOptions(config) }, async (node) => {
    const ports = { ...node.ports, fault: node.end };
    const channels = node.channels();
    const server = node.clientServer({
      engine: 'grpc-js',
      limitsGarbage: true,
      drainMs: DRAIN_MS,
    });
    const transport = node.transport(channels, server);
    const link = consensus && new ClusterLink(node, channels, { ...config, consensus });
    const cluster = link && new ClusterMembership({ ...ports, transport, channels }, link.coordination, consensus);
    node.onStop('work', () => cluster?.close());
    const guard = link?.guard ?? openGuard;
    const owner = await openOwner(node, config, link?.coordination);

    const runsOlderRelease = (worker: string): boolean => cluster?.refusesWorker(worker) === true;
    const sessions = new WorkerSessions({
      ...ports,
      sessionTimeoutMs,
      refusesConnections,
      runsOlderRelease,
      isLogPublic: owner !== undefined,
    });
    node.onStop('resign', () => sessions.close());
    const parts = {
      ...ports,
      guard,
      owner,
      sessions,
      folders: new JobFolders(config.jobFolders, certsDir, config.scratch),
      fileSystem: filesOf(context.env),
      store: cluster?.store ?? noStore,
    };
    const master = new Master(
      parts,
      cluster && {
        formerSecrets: existingSecrets,
        dropSealedJobs: config.dropSealedJobs,
        finalized: cluster.finalized,
      },
    );
    node.readiness.follow(() => master.obstacle());
    exposeMaster(node.metrics, master);

    const guarded = { identify: identifyWith(guard, FOLDER.service) };
    const inside = node.nodeService(() => master.leader && { sinceMs: master.leader.sinceMs });
    const relaying = withWorkerRelay(inside, channels, async (id) => cluster?.workerAddress(id));
    const address = (): string =>
      node.withBoundPort('clients', config.advertise ?? node.addresses.clients ?? config.listen);
    server.addService(
      'synod.mapreduce.v1.MapReduce',
      clientService({ ...parts, codeFromUsers: config.codeFromUsers, master, nodeId, address, channels }),
      guarded,
    );
    server.addService('synod.mapreduce.v1.Master', masterService(master, guard, owner), guarded);
    server.addService('synod.node.v1.Node', guardedService(guard, 'synod.node.v1.Node', relaying), guarded);
    node.serveSteps(server, certsDir === undefined ? 'anybody' : 'members');
    transport.serve(workerSessionProtocol(), (connection) => {
      if (owner !== undefined) return acceptOwnWorker(owner, sessions, node.refusals, connection);
      return certsDir === undefined
        ? sessions.accept(connection)
        : acceptCertifiedWorker(sessions, node.refusals, connection);
    });
    await node.listenForClients(server);

    // A term ends before the sessions do, so that all jobs go on unchanged under the next leader.
    if (link && cluster) {
      const { incarnation, address } = link.self;
      node.onStop('resign', () => cluster.resign());
      link.register(cluster.clusterId(), () => cluster.standForElection({ nodeId, incarnation, address }, master));
    } else {
      const term = await leadAlone(master, path.join(node.data.folder, 'journal'), ports.timers);
      node.onStop('resign', () => term.stop());
    }
  });
}
