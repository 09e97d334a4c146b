import { randomUUID } from 'node:crypto';
import { rm } from 'node:fs/promises';
import path from 'node:path';
import { passedVariables } from '@synod/engine';
import { s3AccessOf } from '@synod/files';
import { FORMATS } from '@synod/runtime';
import {
  ClusterLink,
  commonOptions,
  openNode,
  type OpenNode,
  openOwner,
  type Running,
  type ServiceContext,
} from '@synod/service-kit';
import { ClusterView } from './cluster';
import { type Config, readConfig } from './config';
import { JobFiles } from './jobs/job-files';
import { MapOutputs } from './map-outputs';
import { fetchBundle } from './masters/fetch-bundle';
import { type MasterDirectory, MasterLinks } from './masters/master-links';
import { mastersOnly } from './masters/masters-only';
import { passCheck } from './owner-grants';
import { ExecutorPool } from './pool/executor-pool';
import { shuffleService } from './shuffle-service';
import { Worker } from './worker';
import { exposeWorker } from './worker-metrics';

const FOLDER = { service: 'mapreduce-worker', format: FORMATS.workerFolder, initialFormat: 1 } as const;
/** Maximum size of the send queue for one reducer. */
const SHUFFLE_QUEUE_BYTES = 4 * 1024 * 1024;

/** Starts a MapReduce worker, which runs tasks in child processes and sends map outputs to reducers. */
export async function startMapReduceWorker(context: ServiceContext): Promise<Running> {
  const config = readConfig(context);
  const { nodeId, consensus, masters, slots } = config;
  return openNode(context, { ...FOLDER, ...commonOptions(config) }, async (node) => {
    const { ports } = node;
    const scratch = await emptyScratch(node);
    const channels = node.channels('grpc-js');
    // Close the port without delay. The master reassigns this worker's tasks as soon as the port refuses connections.
    const server = node.clientServer({ engine: 'grpc-js', limits: { queueBytesMax: SHUFFLE_QUEUE_BYTES }, drainMs: 0 });

    const link = consensus && new ClusterLink(node, channels, { ...config, consensus });
    const owner = await openOwner(node, config, link?.coordination);
    const address = (): string =>
      node.withBoundPort('clients', config.advertise ?? node.addresses.clients ?? config.listen);

    const outputs = new MapOutputs();
    let shuffledBytes = 0;
    const refusals = config.certsDir === undefined ? undefined : node.refusals;
    const shuffle = shuffleService(
      outputs,
      (bytes) => (shuffledBytes += bytes),
      refusals,
      owner && passCheck(owner, address),
    );
    server.addService('synod.mapreduce.v1.Shuffle', shuffle);
    server.addService('synod.node.v1.Node', refusals ? mastersOnly(node.nodeService(), refusals) : node.nodeService());
    node.serveSteps(server, refusals ? 'members' : 'anybody');
    await node.listenForClients(server);

    const pool = startPool(node, config, scratch, context);
    const worker = new Worker(
      {
        ...ports,
        pool,
        outputs,
        owner,
        files: new JobFiles(scratch, node.log),
        fetchBundle: (master, sha256) => fetchBundle(channels, master, sha256, owner?.secret),
      },
      { nodeId, incarnation: randomUUID().slice(0, 8), address: address(), slots },
    );
    node.onStop('resign', () => worker.stop());
    node.readiness.follow(() => (worker.registered ? undefined : 'no master is connected'));
    exposeWorker(node.metrics, { pool, outputs, shuffledBytes: () => shuffledBytes });

    let directory: MasterDirectory = { masters: () => masters ?? [], onChange: () => () => undefined };
    if (link !== undefined) {
      const cluster = new ClusterView({ ...ports, coordination: link.coordination });
      node.onStop('work', () => cluster.close());
      link.register(cluster.clusterId());
      if (masters === undefined) directory = cluster.directory;
    }
    const transport = node.transport(channels);
    const links = new MasterLinks({ ...ports, transport, directory, owner }, nodeId, (session, message) =>
      worker.receive(session, message),
    );
    node.onStop('resign', () => links.stop());
    links.start();
  });
}

/** Returns the folder for the files of jobs. No master needs those of an earlier process, so the folder lasts as long as the process. */
async function emptyScratch(node: OpenNode): Promise<string> {
  const scratch = path.join(node.data.folder, 'scratch');
  // Old data: earlier releases left the folder `bundles`.
  for (const folder of [scratch, path.join(node.data.folder, 'bundles')])
    await rm(folder, { recursive: true, force: true });
  node.onStop('storage', () => rm(scratch, { recursive: true, force: true, maxRetries: 3 }));
  return scratch;
}

function startPool(node: OpenNode, config: Config, scratch: string, { env }: ServiceContext): ExecutorPool {
  const pool = new ExecutorPool(node.ports, {
    // Give the path from the folder of all programs, because `synod up --single` runs this code from a program of its own.
    entry: path.join(__dirname, '../mapreduce-worker/executor-main.js'),
    consensus: config.consensus ?? [],
    credentialsFile: config.consensusCredentials?.file,
    certsDir: config.certsDir,
    s3Access: s3AccessOf(env),
    heapMb: config.executorHeapMb,
    buffersMb: config.buffersMb,
    executorsMb: config.executorsMb,
    environment: passedVariables(config.passEnv, process.env),
    slots: config.slots,
    noProgressMs: config.noProgressMs,
    scratch,
  });
  node.onStop('work', () => pool.close());
  return pool;
}
