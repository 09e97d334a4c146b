import { readCredentials } from '@synod/metadata';
import { channelTls, clientTlsFiles, GrpcChannels, TlsMaterial } from '@synod/rpc';
import { silentLog } from '@synod/runtime';
import { Executor } from '@synod/engine';
import { grpcShuffle } from './executor/grpc-shuffle';
import type { ExecutorReport, Order } from '@synod/engine';
import { StoreSnapshot } from './executor/store-snapshot';
import { startWatchdog } from './executor/watchdog';

/**
 * Runs an executor: a child process of the worker that executes map and reduce attempts with user code. Receives orders from the worker and
 * sends reports back.
 */
function main(): void {
  startWatchdog(Number(process.argv[2]));
  process.on('disconnect', () => process.exit(0));
  // Ignore Ctrl-C in a terminal. The worker also receives the signal, and ends its executors.
  process.on('SIGINT', () => undefined);
  let executor: Executor | undefined;
  process.on('message', (order: Order) => {
    executor ??= createExecutor(order.token);
    void executor.run(order);
  });
  report({ kind: 'ready' });
}

/** @param token secret of the job in a secure cluster. The token arrives with an order, because anybody can list a process's arguments. */
function createExecutor(token: string | undefined): Executor {
  const [consensus = '', credentialsFile = '', certsDir = ''] = process.argv.slice(3);
  const endpoints = consensus.split(',').filter((address) => address !== '');
  const password = credentialsFile === '' ? undefined : readCredentials(credentialsFile);
  const tls = certsDir === '' ? undefined : clientTlsFiles(certsDir);
  const credentials = token === undefined ? password : { token };
  const store = new StoreSnapshot({ endpoints, credentials, ...(tls && { tls }) });
  const channels = new GrpcChannels({}, channelTls(tls && new TlsMaterial(tls, silentLog)));
  return new Executor({ report, shuffle: grpcShuffle(channels, token), store });
}

function report(message: ExecutorReport): void {
  process.send?.(message);
}

main();
