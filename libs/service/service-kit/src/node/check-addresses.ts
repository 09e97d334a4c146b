import { createServer, type Server } from 'node:net';
import path from 'node:path';
import { bareHost, hostNames, listenAt, parseAddress } from '@synod/rpc';
import { FolderInUse, SynodError } from '@synod/runtime';
import type { ConfigSources } from '../config';
import { processUsing } from '../data-folder';
import type { NodeOptions } from './node-options';

/** Time for which a node in Kubernetes waits for its name. DNS learns of a pod after its start, and keeps "no such name" for 30 s. */
const POD_NAME_MS = 60_000;
const RETRY_MS = 500;

type Resolve = (name: string) => Promise<unknown>;

/**
 * Checks that a node's name resolves, and that the node can listen at all its addresses. Changes nothing on disk.
 * The ports are free again afterwards. While a node opens its data, its callers must be refused, so that they go elsewhere at once.
 * @throws {SynodError} with the cause in one line
 */
export async function checkAddresses(
  { config, listeners }: Pick<NodeOptions, 'config' | 'listeners'>,
  env: ConfigSources['env'],
  resolve: Resolve = (name) => hostNames.resolve(name),
): Promise<void> {
  const patienceMs = (env['KUBERNETES_SERVICE_HOST'] ?? '') === '' ? 0 : POD_NAME_MS;
  if (config.host !== undefined) await checkName(bareHost(config.host), patienceMs, resolve);
  try {
    await checkPorts(
      Object.values(listeners)
        .flat()
        .map(({ address }) => address),
    );
  } catch (error) {
    // If the same node runs already, its process is the more useful cause.
    const folder = path.resolve(config.dataDir);
    const holder = await processUsing(folder).catch(() => undefined);
    throw holder === undefined ? error : new FolderInUse(folder, holder);
  }
}

async function checkName(host: string, patienceMs: number, resolve: Resolve): Promise<void> {
  const deadlineMs = performance.now() + patienceMs;
  for (;;) {
    try {
      await resolve(host);
      return;
    } catch (cause) {
      const reason = `the name does not resolve (${(cause as NodeJS.ErrnoException).code})`;
      const message = `--host ${host}: ${reason}; correct the name, or give an IP address`;
      if (performance.now() >= deadlineMs) throw new SynodError('unavailable', message, { cause });
    }
    await new Promise((retry) => setTimeout(retry, RETRY_MS));
  }
}

/** Holds all ports at the same time, so that two settings with the same port are found too. */
async function checkPorts(addresses: readonly string[]): Promise<void> {
  const repeated = addresses.find((each, index) => addresses.indexOf(each) < index && parseAddress(each).port !== 0);
  if (repeated !== undefined)
    throw new SynodError('invalid-argument', `cannot listen on ${repeated} twice; give each server a port of its own`);
  const held: Server[] = [];
  try {
    for (const address of addresses) {
      const { servers } = await listenAt(address, () => createServer((socket) => socket.destroy()));
      held.push(...servers);
    }
  } finally {
    await Promise.all(held.map((server) => new Promise((resolve) => server.close(resolve))));
  }
}
