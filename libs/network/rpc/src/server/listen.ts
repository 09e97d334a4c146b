import type { AddressInfo, Server } from 'node:net';
import { SynodError } from '@synod/runtime';
import { type Address, formatAddress, parseAddress } from '../address';
import { hostNames } from '../host-names';
import { acceptedConnections } from '../accepted/accepted-connections';

/** Sockets that listen at one address. */
interface Listening<S> {
  /** Address with the chosen port. */
  readonly address: Address;
  /** One server for each IP address of the host. */
  readonly servers: readonly S[];
}

/**
 * Starts to listen at an address. If a host name has several addresses, listens at all of them. The connections count against the
 * limits of the process.
 * @param address `host:port`; port 0 chooses a free port
 * @param createServer returns a new server that does not listen yet
 * @throws {SynodError} `unavailable` with the cause; no server is left listening
 */
export async function listenAt<S extends Server>(address: string, createServer: () => S): Promise<Listening<S>> {
  const { host, port: wanted } = parseAddress(address);
  const servers: S[] = [];
  let port: number | undefined;
  let failure: unknown;
  try {
    for (const each of await hostNames.resolve(host)) {
      try {
        const server = createServer();
        port = await bind(server, each.address, port ?? wanted);
        acceptedConnections.limit(server, formatAddress({ host, port }));
        servers.push(server);
      } catch (error) {
        // Ignore an address that this machine does not support. For `localhost`, this is usually the IPv6 address.
        if (!isAbsent(error)) throw error;
        failure = error;
      }
    }
    if (port === undefined) throw failure;
    return { address: { host, port }, servers };
  } catch (error) {
    for (const server of servers) server.close();
    throw listenError({ host, port: wanted }, error as NodeJS.ErrnoException);
  }
}

function bind(server: Server, host: string, port: number): Promise<number> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    // Without a host, Node.js listens at `::` in both families, or at `0.0.0.0` on a kernel without IPv6.
    server.listen(host === '::' ? { port } : { host, port }, () => {
      server.off('error', reject);
      resolve((server.address() as AddressInfo).port);
    });
  });
}

/** Reports whether the error means that the address is not available on this machine. */
function isAbsent(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException;
  return code === 'EADDRNOTAVAIL' || code === 'EAFNOSUPPORT';
}

function listenError(address: Address, cause: NodeJS.ErrnoException): SynodError {
  const message = `cannot listen on ${formatAddress(address)}: ${reasonOf(address, cause)}`;
  return new SynodError('unavailable', message, { cause });
}

function reasonOf({ host, port }: Address, cause: NodeJS.ErrnoException): string {
  if (cause.syscall === 'getaddrinfo') return `the name ${host} does not resolve (${cause.code})`;
  if (cause.code === 'EADDRINUSE') return `port ${port} is in use; stop what uses it or listen on another`;
  if (cause.code === 'EACCES') return `this user may not use port ${port}`;
  return isAbsent(cause) ? `${host} is not an address of this machine` : cause.message;
}
