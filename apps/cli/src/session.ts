import type { Command } from 'commander';
import { connect, type SynodClient } from '@synod/client';
import { type PasswordCredentials, readCredentials } from '@synod/metadata';
import { addressesOf, DEFAULT_PORT_BASE, DEFAULT_SHAPE, fixedPorts, planCluster } from '@synod/launcher';
import { listening, parseAddress, type TlsFiles } from '@synod/rpc';
import { SynodError } from '@synod/runtime';
import { UsageError } from './failure';
import { SYNOD } from './terminal';

/** Addresses of the consensus members in a local cluster with the default ports. */
export const DEFAULT_ENDPOINTS = addressesOf(planCluster(DEFAULT_SHAPE, fixedPorts(DEFAULT_PORT_BASE)), 'consensus');

/** Heading for the connection options in the help text. */
export const CONNECTION_OPTIONS = 'Connection:';

/** Options that all client commands share: addresses, certificates and credentials for the cluster. */
export interface EndpointOptions {
  readonly endpoints?: string;
  readonly credentials?: string;
  readonly cacert?: string;
  readonly cert?: string;
  readonly key?: string;
}

export function withEndpoints(command: Command): Command {
  return command
    .optionsGroup(CONNECTION_OPTIONS)
    .option(
      '--endpoints <addresses>',
      'consensus members, host:port,… (default: SYNOD_ENDPOINTS, or the cluster on this machine)',
    )
    .option(
      '--credentials <file>',
      'file with user:password, for a cluster that checks users (default: SYNOD_CREDENTIALS)',
    )
    .option('--cacert <file>', 'certificate authority of the consensus members; turns on TLS')
    .option('--cert <file>', 'client certificate')
    .option('--key <file>', 'private key of the client certificate')
    .optionsGroup('Options:');
}

/** Returns the TLS certificates that the options specify; undefined if TLS is off. */
export function tlsOf({ cacert, cert, key }: EndpointOptions): TlsFiles | undefined {
  const alone = cert === undefined ? key : key === undefined || cacert === undefined ? cert : undefined;
  if (alone !== undefined) throw new UsageError('--cert needs --key and --cacert, and --key needs the other two');
  if (cacert === undefined) return undefined;
  const ca = { path: cacert, name: '--cacert' };
  if (cert === undefined || key === undefined) return { ca };
  return { ca, identity: { cert: { path: cert, name: '--cert' }, key: { path: key, name: '--key' } } };
}

/**
 * Returns the addresses of the consensus members that accept connections. The members come from the options, the environment or the default.
 * @throws {SynodError} `unavailable` if no member accepts a connection
 */
export async function endpointsOf(options: EndpointOptions): Promise<string[]> {
  const { addresses, source } = namedEndpoints(options);
  const running = await listening(addresses);
  if (running.length > 0) return running;
  const start = `start one with "${SYNOD} up"`;
  throw new SynodError(
    'unavailable',
    source === undefined
      ? `no cluster runs on this machine; ${start}, or name another with --endpoints`
      : `no cluster answers at ${addresses.join(', ')}; correct ${source}, or ${start}`,
  );
}

/** Returns the endpoint addresses and their `source`: the flag or environment variable that set them. Default addresses have no `source`. */
function namedEndpoints({ endpoints }: EndpointOptions): { addresses: readonly string[]; source?: string } {
  const text = endpoints ?? process.env['SYNOD_ENDPOINTS'] ?? '';
  if (endpoints === undefined && text === '') return { addresses: DEFAULT_ENDPOINTS };
  const source = endpoints === undefined ? 'SYNOD_ENDPOINTS' : '--endpoints';
  const addresses = text.split(',').map((address) => address.trim());
  for (const address of addresses) {
    try {
      parseAddress(address);
    } catch (error) {
      throw new UsageError(`${source}: ${(error as Error).message}`);
    }
  }
  return { addresses, source };
}

/** Reads the user and password from the credentials file. Returns undefined if no file is specified. */
export function credentialsOf({ credentials }: EndpointOptions): PasswordCredentials | undefined {
  const file = credentials ?? process.env['SYNOD_CREDENTIALS'];
  if (file === undefined || file === '') return undefined;
  try {
    return readCredentials(file);
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
}

/**
 * Connects to the cluster, runs `work` with the client, and closes the client.
 * @throws {SynodError} `unavailable` if no consensus member answers; the message contains the addresses
 */
export async function withClient<T>(options: EndpointOptions, work: (client: SynodClient) => Promise<T>): Promise<T> {
  const tls = tlsOf(options);
  const client = await connect({
    endpoints: await endpointsOf(options),
    credentials: credentialsOf(options),
    ...(tls === undefined ? {} : { tls }),
  });
  try {
    return await work(client);
  } finally {
    client.close();
  }
}
