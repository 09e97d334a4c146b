import { createServer, type Server } from 'node:net';
import { SynodError } from '@synod/runtime';
import { formatAddress, isWildcard, loopbackHost } from '@synod/rpc';
import type { ProcessPlan } from './cluster-plan';

/** Returns `count` different loopback ports that are free at the moment. Another process may still take one of them before the caller uses it. */
export async function freePorts(count: number): Promise<number[]> {
  const servers = await Promise.all(Array.from({ length: count }, () => listen(0)));
  const ports = servers.map((server) => {
    const address = server.address();
    if (address === null || typeof address === 'string') throw new TypeError('a TCP server has a port');
    return address.port;
  });
  await Promise.all(servers.map(close));
  return ports;
}

/**
 * Checks that all ports of the given processes are free.
 * @param bind see `ClusterPlan.bind`
 * @throws {SynodError} `failed-precondition` if another program uses one of the ports; the message contains the port and the process that
 * needs it; `invalid-argument` if `bind` is no address of this machine
 */
export async function checkPortsAreFree(processes: readonly ProcessPlan[], bind?: string): Promise<void> {
  if (bind !== undefined && !isWildcard(formatAddress({ host: bind, port: 0 })) && (await isTaken(0, bind)))
    throw new SynodError('invalid-argument', `--bind ${bind} is no address of this machine; 0.0.0.0 stands for all`);
  for (const { id, service, ports } of processes) {
    for (const port of [ports.client, ports.http, ...(ports.peer === undefined ? [] : [ports.peer])]) {
      const isBound = bind !== undefined && service === 'consensus' && port === ports.client;
      // A member that listens on `::` does without IPv6 if the machine has none.
      const isTakenOutside = isBound && (await isTaken(port, bind)) && !(await isTaken(0, bind));
      if (!isTakenOutside && !(await isTaken(port))) continue;
      throw new SynodError(
        'failed-precondition',
        `port ${port} (of ${id}) is in use by another program; stop it, or use another --port-base with a new --data folder`,
      );
    }
  }
}

async function isTaken(port: number, host?: string): Promise<boolean> {
  try {
    await close(await listen(port, host));
    return false;
  } catch {
    return true;
  }
}

function listen(port: number, host = loopbackHost()): Promise<Server> {
  return new Promise((resolve, reject) => {
    const server = createServer();
    server.once('error', reject);
    server.listen({ port, host, exclusive: true }, () => resolve(server));
  });
}

function close(server: Server): Promise<void> {
  return new Promise((resolve) => server.close(() => resolve()));
}
