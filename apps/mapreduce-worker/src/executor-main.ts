import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { Worker } from 'node:worker_threads';
import type { FileSystem } from '@synod/files';
import { dialCluster, StoreClient } from '@synod/routing';
import { readCredentials } from '@synod/metadata';
import { channelTls, clientTlsFiles, GrpcChannels, TlsMaterial } from '@synod/rpc';
import { silentLog } from '@synod/runtime';
import { Executor, type ExecutorReport, type Order } from '@synod/engine';
import { type ExecutorMessage, MESSAGES_FD } from './executor/channels';
import { containUserCode } from './executor/containment';
import { grpcShuffle } from './executor/grpc-shuffle';
import { grantedFiles, type S3Grant } from './executor/s3-grant';
import { TraceRelay } from './executor/trace-relay';
import type { TracedOrder } from './pool/assignment';
import { clusterStore } from './store/cluster-store';

/**
 * Runs an executor: a child process of the worker that executes map and reduce attempts with user code. Receives orders from the worker and
 * sends reports back.
 */
function main(): void {
  let bundle: string | undefined;
  containUserCode(send, () => bundle);
  const pulse = new Int32Array(new SharedArrayBuffer(4));
  new Worker(path.join(__dirname, 'watchdog-main.js'), { execArgv: [], workerData: pulse });
  const tracer = new TraceRelay();
  let grant: S3Grant['s3'];
  const fileSystem = grantedFiles(() => grant);
  let executor: Executor | undefined;
  process.on('message', ({ s3, ...order }: Order & TracedOrder & S3Grant) => {
    grant = s3;
    if (order.program.kind === 'user') bundle = order.program.path;
    tracer.follow(order.traceparent);
    executor ??= createExecutor(order.token, tracer, fileSystem, pulse);
    void executor.run(order);
  });
  send({ kind: 'ready' });
}

/** @param token secret of the job in a secure cluster. Never passed on the command line, which any local user can read. */
function createExecutor(
  token: string | undefined,
  tracer: TraceRelay,
  fileSystem: FileSystem,
  pulse: Int32Array,
): Executor {
  const [consensus = '', credentialsFile = '', certsDir = ''] = process.argv.slice(2);
  const endpoints = consensus.split(',').filter((address) => address !== '');
  const password = credentialsFile === '' ? undefined : readCredentials(credentialsFile);
  const tls = certsDir === '' ? undefined : clientTlsFiles(certsDir);
  const credentials = token === undefined ? password : { token };
  const store = clusterStore(async () => {
    const link = await dialCluster({ endpoints, credentials, tls, tracer });
    return new StoreClient(link.etcd, () => link.endpoints, link.ports);
  });
  const channels = new GrpcChannels({}, channelTls(tls && new TlsMaterial(tls, silentLog)));
  return new Executor({ report, shuffle: grpcShuffle(channels, token), store, fileSystem, pulse });
}

function report(message: ExecutorReport): void {
  if (message.kind === 'progress') return send(message);
  // Node.js finds unhandled rejections only between turns of the event loop. They must fail this attempt, not the next.
  setImmediate(send, message);
}

function send(message: ExecutorMessage): void {
  try {
    writeFileSync(MESSAGES_FD, `${JSON.stringify(message)}\n`);
  } catch (error) {
    if (error instanceof RangeError) throw error; // User code has filled the stack.
    // The worker is dead. Wait for the watchdog, because an exit would leave the descendants alive.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
  }
}

main();
