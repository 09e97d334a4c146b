import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { Worker } from 'node:worker_threads';
import type { FileSystem } from '@synod/files';
import { SynodError } from '@synod/runtime';
import { Executor, type ExecutorReport, type Order } from '@synod/engine';
import { type ExecutorMessage, MESSAGES_FD } from './executor/channels';
import type { ClusterAccess, ClusterPorts } from './executor/cluster-ports';
import { containUserCode } from './executor/containment';
import { GrantedKeys, type KeysRefused, type Renewal, type S3Grant } from './executor/s3-grant';
import { TraceRelay } from './executor/trace-relay';
import type { TracedOrder } from './pool/assignment';

/**
 * Runs an executor: a child process of the worker that executes map and reduce attempts with user code. Receives orders from the worker and
 * sends reports back.
 */
function main(): void {
  let bundle: string | undefined;
  containUserCode(send, () => bundle);
  const pulse = new Int32Array(new SharedArrayBuffer(4));
  const watchdog = new Worker(path.join(__dirname, 'watchdog-main.js'), { execArgv: [], workerData: pulse });
  const watched = once(watchdog, 'message');
  const tracer = new TraceRelay();
  const keys = new GrantedKeys(send);
  let executor: Executor | undefined;
  process.on('message', ({ s3, ...order }: (Order & TracedOrder & S3Grant) | Renewal) => {
    keys.receive(s3, order.kind === 'keys');
    if (order.kind === 'keys') return;
    if (order.program.kind === 'user') bundle = order.program.path;
    if (order.settings.timeZone !== undefined) process.env['TZ'] = order.settings.timeZone;
    tracer.follow(order.traceparent);
    executor ??= createExecutor(order.token, tracer, keys.files, pulse);
    if (order.placeFile === undefined) void executor.run(order);
    // A careful attempt must not fail before the watchdog can say where.
    else void watched.then(() => executor?.run(order));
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
  const [consensus = '', ...paths] = process.argv.slice(2);
  // User code may change the working folder.
  const [credentialsFile = '', certsDir = ''] = paths.map((it) => it && path.resolve(it));
  const endpoints = consensus.split(',').filter((address) => address !== '');
  const ports = onFirstUse({ endpoints, credentialsFile, certsDir, token, tracer });
  return new Executor({ ...ports, report, fileSystem, pulse });
}

function onFirstUse(access: ClusterAccess): ClusterPorts {
  let loaded: ClusterPorts | undefined;
  const ports = async (): Promise<ClusterPorts> => {
    const { clusterPorts } = await import('./executor/cluster-ports.js');
    try {
      return (loaded ??= clusterPorts(access));
    } catch (cause) {
      // A wrong setting of this worker must not fail the job.
      throw new SynodError('unavailable', `cannot connect to the cluster: ${(cause as Error).message}`, { cause });
    }
  };
  return {
    shuffle: {
      async *fetch(...request) {
        yield* (await ports()).shuffle.fetch(...request);
      },
    },
    store: {
      async *pages(split) {
        yield* (await ports()).store.pages(split);
      },
      read: async (...request) => (await ports()).store.read(...request),
      scan: async (...request) => (await ports()).store.scan(...request),
      openSink: async (...request) => (await ports()).store.openSink(...request),
    },
  };
}

function report(message: ExecutorReport): void {
  if (message.kind === 'progress') return send(message);
  // Node.js finds unhandled rejections only between turns of the event loop. They must fail this attempt, not the next.
  setImmediate(send, message);
}

function send(message: ExecutorMessage | KeysRefused): void {
  try {
    writeFileSync(MESSAGES_FD, `${JSON.stringify(message)}\n`);
  } catch (error) {
    if (error instanceof RangeError) throw error; // User code has filled the stack.
    // The worker is dead. Wait for the watchdog, because an exit would leave the descendants alive.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
  }
}

main();
