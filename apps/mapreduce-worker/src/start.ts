import { passedVariables } from '@synod/engine';
import { randomUUID } from 'node:crypto';
import { rm } from 'node:fs/promises';
import path from 'node:path';
import { readS3Access } from '@synod/files';
import { channelTls, formatAddress, GrpcChannels, GrpcServer, grpcTransport } from '@synod/rpc';
import { FORMATS, systemClock, systemRandom, systemTimers } from '@synod/runtime';
import {
  countedRefusals,
  DataFolder,
  exposeSpace,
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
import { ClusterMembership } from './cluster';
import { readConfig } from './config';
import { JobFiles } from './jobs/job-files';
import { MapOutputs } from './map-outputs';
import { fetchBundle } from './masters/fetch-bundle';
import { type MasterDirectory, MasterLinks } from './masters/master-links';
import { mastersOnly } from './masters/masters-only';
import { ExecutorPool } from './pool/executor-pool';
import { shuffleService } from './shuffle-service';
import { Worker } from './worker';
import { exposeWorker } from './worker-metrics';

const SERVICE = 'mapreduce-worker';
/** Maximum size of the send queue for one reducer. */
const SHUFFLE_QUEUE_BYTES = 4 * 1024 * 1024;

/** Starts a MapReduce worker, which runs tasks in child processes and sends map outputs to reducers. */
export async function startMapReduceWorker(context: ServiceContext): Promise<Running> {
  const config = readConfig(context);
  const { end } = context;
  const { consensus = [], masters, slots, certsDir, grpcEngine: engine } = config;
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
    format: FORMATS.workerFolder,
  });
  const ports = { clock: systemClock, timers: systemTimers, random: systemRandom, log };
  const scratch = path.resolve(data.folder, 'scratch');
  // No master needs the files of an earlier process. Only earlier releases have the folder `bundles`.
  for (const folder of [scratch, path.join(data.folder, 'bundles')]) await rm(folder, { recursive: true, force: true });

  const channels = new GrpcChannels({}, channelTls(tls.calls), engine);
  const limits = { queueBytesMax: SHUFFLE_QUEUE_BYTES };
  const server = new GrpcServer({ log, fault: end, observer: metrics.rpc, engine, limits });
  const transport = grpcTransport({ channels, log, fault: end, observer: metrics.rpc });
  const outputs = new MapOutputs();
  let shuffledBytes = 0;
  server.addService(
    'synod.mapreduce.v1.Shuffle',
    shuffleService(outputs, (bytes) => (shuffledBytes += bytes), certsDir === undefined ? undefined : refusals),
  );
  const vitals = new Vitals(data.folder);
  vitals.loop.onSample(metrics.loopDelayed);
  let obstacle = (): string | undefined => 'starting';
  const inside = nodeService({ log, config, vitals, obstacle: () => obstacle() });
  server.addService('synod.node.v1.Node', certsDir === undefined ? inside : mastersOnly(inside, refusals));
  const listening = formatAddress(await server.listen(config.listen, tls.clients));
  const address = config.advertise ?? listening;

  // Give the path from the folder of all programs, because `synod up --single` runs this code from a program of its own.
  const entry = path.join(__dirname, '../mapreduce-worker/executor-main.js');
  const { executorHeapMb: heapMb, noProgressMs } = config;
  const pool = new ExecutorPool(ports, {
    entry,
    consensus,
    credentialsFile: config.consensusCredentials?.file,
    certsDir,
    s3Access: () => readS3Access(context.env),
    heapMb,
    environment: passedVariables(config.passEnv, process.env),
    slots,
    noProgressMs,
    scratch,
  });
  const worker = new Worker(
    {
      ...ports,
      tracer,
      pool,
      outputs,
      files: new JobFiles(scratch, log),
      fetchBundle: (master, sha256) => fetchBundle(channels, master, sha256),
    },
    { nodeId: config.nodeId, incarnation: randomUUID().slice(0, 8), address, slots },
  );
  const cluster =
    consensus.length === 0
      ? undefined
      : new ClusterMembership({ ...ports, channels }, consensus, config.consensusCredentials);
  const named: MasterDirectory = { masters: () => masters ?? [], onChange: () => () => undefined };
  const directory = masters === undefined && cluster !== undefined ? cluster.directory : named;
  const links = new MasterLinks({ ...ports, transport, directory }, config.nodeId, (session, message) =>
    worker.receive(session, message),
  );
  exposeWorker(metrics, { pool, outputs, shuffledBytes: () => shuffledBytes });
  exposeSpace(metrics, data.folder);
  obstacle = () => (worker.registered ? undefined : 'no master is connected');
  const status = new StatusServer(metrics, obstacle, tls.clients);
  await status.listen(config.httpListen, tls.clients);
  links.start();
  log.info('listening', { clients: listening, http: config.httpListen });
  const { nodeId, httpListen: httpAddress } = config;
  const joined = cluster?.join({ nodeId, incarnation: data.version.incarnation, address, httpAddress });
  joined?.then((clusterId) => data.join(clusterId)).catch(end);

  return {
    stop: async () => {
      vitals.stop();
      links.stop();
      worker.stop();
      // Close the port early. The master reassigns this worker's tasks as soon as the port refuses connections.
      await Promise.all([server.stop({ drainMs: 0 }), pool.close(), cluster?.leave()]);
      channels.close();
      await status.stop();
      tls.close();
      await rm(scratch, { recursive: true, force: true, maxRetries: 3 });
      await data.release();
      await tracer?.close();
    },
  };
}
