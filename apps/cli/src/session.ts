import { isatty } from 'node:tty';
import { UsageError } from '@synod/service-kit';
import { type Command, Option } from 'commander';
import { addressesOf, DEFAULT_PORT_BASE, DEFAULT_SHAPE, fixedPorts, loadPlan, planCluster } from '@synod/launcher';
import { Namespace, serviceDefinition } from '@synod/messages';
import {
  addressOfEndpoint,
  type GrpcChannels,
  hostNames,
  isLoopback,
  listening,
  parseAddress,
  statusOf,
} from '@synod/rpc';
import { linkTo, tunnelWanted } from '@synod/routing';
import { SynodError, type Warn } from '@synod/runtime';
import { type Client, clientTracer, NodeClient, openClient } from '@synod/sdk';
import { DEFAULT_FOLDER } from './foreground';
import { localPlan } from './local-nodes';
import { checkNotEmpty, type Identity, identityOf, type IdentityOptions } from './identity/identity';
import { askPassword } from './identity/password';
import { printingStory } from './story-text';
import { SYNOD } from './terminal';
import { warn } from './warning';

/** Addresses of the consensus members in a local cluster with the default ports. */
export const DEFAULT_ENDPOINTS = addressesOf(planCluster(DEFAULT_SHAPE, fixedPorts(DEFAULT_PORT_BASE)), 'consensus');

/** Heading for the connection options in the help text. */
export const CONNECTION_OPTIONS = 'Connection:';

export const TUNNEL_HELP = 'reach all nodes through the endpoints, as behind a forwarded port (default: SYNOD_TUNNEL)';

/** Options that all client commands share: addresses, certificates and credentials for the cluster. */
export interface EndpointOptions extends IdentityOptions {
  readonly endpoints?: string;
  /** Only the commands of `withNamespace` have this option. */
  readonly namespace?: string | undefined;
  readonly tunnel?: boolean;
  /** Only the commands of `withTrace` have this option. */
  readonly trace?: boolean;
}

/** Cluster that a command connects to: the addresses of its running consensus members, and the credentials to use. */
export interface Target extends Identity {
  readonly endpoints: readonly string[];
  /** Whether to call all other nodes through the endpoints. */
  readonly tunnel?: boolean;
}

export function withEndpoints(command: Command): Command {
  return command
    .optionsGroup(CONNECTION_OPTIONS)
    .option(
      '--endpoints <addresses>',
      'consensus members, host:port,… (default: SYNOD_ENDPOINTS, or the cluster on this machine)',
    )
    .option('--tunnel', TUNNEL_HELP)
    .addOption(
      new Option(
        '--certs-dir <folder>',
        `certificates of a secure cluster (default: SYNOD_CERTS_DIR, or those in ${DEFAULT_FOLDER})`,
      ).conflicts('cacert'),
    )
    .addOption(
      new Option(
        '--user <name>',
        'user with a certificate or SYNOD_PASSWORD (default: SYNOD_TOKEN, SYNOD_USER, or root)',
      ).conflicts('credentials'),
    )
    .option(
      '--credentials <file>',
      'file with user:password, for a cluster that checks users (default: SYNOD_CREDENTIALS)',
    )
    .option('--cacert <file>', "certificate authority of consensus members that run with etcd's TLS flags")
    .option('--cert <file>', 'with --cacert: client certificate')
    .option('--key <file>', 'private key of the client certificate')
    .optionsGroup('Options:');
}

/** Adds the connection options of a command that works with the data of one namespace. */
export function withNamespace(command: Command): Command {
  const option = new Option('--namespace <name>', 'namespace of the data')
    .env('SYNOD_NAMESPACE')
    .argParser(namespaceName);
  return withEndpoints(command).addOption(option.helpGroup(CONNECTION_OPTIONS));
}

/**
 * Refuses to run a command for all namespaces in a shell that has chosen one.
 * @param subject thing that holds all namespaces, such as `a backup`
 */
export function checkNoNamespace(subject: string): void {
  if (process.env['SYNOD_NAMESPACE'] === undefined) return;
  throw new UsageError(
    `SYNOD_NAMESPACE is set, but ${subject} holds all namespaces; to use all, put "env -u SYNOD_NAMESPACE" before the command`,
  );
}

/** Checks the name of a namespace on the command line. */
export function namespaceName(text: string): string {
  try {
    return Namespace.of(text, JSON.stringify(text)).name;
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
}

/**
 * Finds the cluster's addresses and selects the credentials to use. May prompt for a password.
 * @throws {SynodError} `unavailable` if no member accepts a connection
 */
export async function targetOf(options: EndpointOptions): Promise<Target> {
  return { ...(await namedTarget(options)), endpoints: await endpointsOf(options) };
}

/** Returns the connection target: the caller's identity and all members named in the options, running or not. May prompt for a password. */
export async function namedTarget(options: EndpointOptions): Promise<Target> {
  const { addresses: endpoints } = namedEndpoints(options);
  const identity = await identityOf(options, {
    env: process.env,
    localCertsDir: (await localPlan(DEFAULT_FOLDER, endpoints))?.security?.certsDir,
    askPassword: isatty(0) ? (user) => askPassword(`Password of ${user}`) : undefined,
  });
  for (const endpoint of endpointText(options).split(','))
    if (/^\s*https:/i.test(endpoint)) addressOfEndpoint(endpoint.trim(), identity.tls);
  return { ...identity, tunnel: tunnelWanted(options.tunnel, process.env), endpoints };
}

/**
 * Returns the addresses of the consensus members that accept connections. The members come from the options, the environment or the default.
 * @throws {SynodError} `unavailable` if no member accepts a connection
 */
async function endpointsOf(options: EndpointOptions): Promise<string[]> {
  const { addresses, source } = namedEndpoints(options);
  const stopWarning = hostNames.observe((event) => {
    if (event.kind !== 'slow') return;
    const seconds = (event.tookMs / 1_000).toFixed(1);
    warn('slow-lookup', `the lookup of ${event.host} took ${seconds} s; check the name servers`);
  });
  const running = await listening(addresses).finally(stopWarning);
  if (running.length > 0) return running;
  const plan = source === undefined ? await loadPlan(DEFAULT_FOLDER).catch(() => undefined) : undefined;
  const saved = plan === undefined ? [] : addressesOf(plan, 'consensus');
  if ((await listening(saved)).length > 0)
    throw new SynodError(
      'unavailable',
      `the cluster of this folder has other ports; set SYNOD_ENDPOINTS=${saved.join()}`,
    );
  const unresolved = addresses.map((address) => parseAddress(address).host).filter((host) => hostNames.hasFailed(host));
  const cause = unresolved.length === 0 ? '' : ` (cannot resolve ${[...new Set(unresolved)].join(', ')})`;
  const start = `start one with "${SYNOD} up"`;
  const isLocal = addresses.every((address) => isLoopback(parseAddress(address)));
  const remedy = isLocal ? start : 'check that the nodes run there, and that no firewall blocks these ports';
  throw new SynodError(
    'unavailable',
    source === undefined
      ? `no cluster runs on this machine; ${start}, or name another with --endpoints`
      : `no cluster answers at ${addresses.join(', ')}${cause}; correct ${source}, or ${remedy}`,
  );
}

/** Returns the endpoint addresses and their `source`: the flag or environment variable that set them. Default addresses have no `source`. */
export function namedEndpoints({ endpoints }: EndpointOptions): { addresses: readonly string[]; source?: string } {
  const text = endpointText({ endpoints });
  if (endpoints === undefined && text === '') {
    checkNotEmpty(process.env, 'SYNOD_ENDPOINTS');
    return { addresses: DEFAULT_ENDPOINTS };
  }
  const source = endpoints === undefined ? 'SYNOD_ENDPOINTS' : '--endpoints';
  const addresses = text.split(',').map((endpoint) => {
    try {
      // Whether `https://` has its TLS settings is checked in `namedTarget`.
      return addressOfEndpoint(endpoint.trim(), {});
    } catch (error) {
      throw new UsageError(`${source}: ${(error as Error).message}`);
    }
  });
  return { addresses, source };
}

function endpointText({ endpoints }: { readonly endpoints?: string | undefined }): string {
  return endpoints ?? process.env['SYNOD_ENDPOINTS'] ?? '';
}

/**
 * Connects to the cluster, runs `work` with the client, and closes the client.
 * @throws {SynodError} `unavailable` if no consensus member answers; the message contains the addresses
 */
export async function withClient<T>(
  options: EndpointOptions,
  work: (client: Client, target: Target) => Promise<T>,
  warnings?: { readonly warn: Warn },
): Promise<T> {
  const target = await targetOf(options);
  const tracer = options.trace === true ? clientTracer() : undefined;
  const client = await openClient({
    ...target,
    ...warnings,
    namespace: options.namespace,
    tracer,
    application: 'synod cli',
  });
  try {
    return await (tracer === undefined ? work(client, target) : printingStory(client, () => work(client, target)));
  } catch (error) {
    if (options.cacert === undefined || !(error instanceof SynodError) || error.kind !== 'unavailable') throw error;
    const hint = '--cacert covers only the consensus members, so use --certs-dir for a secure cluster';
    throw new SynodError('unavailable', `${error.message}; ${hint}`, { cause: error });
  } finally {
    await client.close();
  }
}

/** Runs `work` with channels for gRPC calls to single nodes, and closes the channels. */
export async function withChannels<T>(target: Target, work: (channels: GrpcChannels) => Promise<T>): Promise<T> {
  const { ports, release } = linkTo(target);
  try {
    return await work(ports.channels);
  } finally {
    release();
  }
}

/**
 * Like `withClient`, with a client that asks single storage nodes.
 * @param deadlineMs time limit for the answer of one node; by default a few seconds
 */
export function withNodeClient<T>(
  options: EndpointOptions,
  deadlineMs: number | undefined,
  work: (nodes: NodeClient, client: Client) => Promise<T>,
): Promise<T> {
  return withClient(options, (client, target) =>
    withChannels(target, (channels) => {
      const secure = target.tls?.cluster !== undefined;
      const token = (): string | undefined => client.etcd.token;
      return work(
        new NodeClient({ channels, secure, token, nodes: () => [], ...(deadlineMs && { deadlineMs }) }),
        client,
      );
    }),
  );
}

/** Logs in with the given credentials, and returns the access token as metadata for calls. Returns no token if the cluster requires no login. */
export async function tokenFor(
  channels: GrpcChannels,
  endpoint: string,
  { credentials }: Target,
): Promise<Readonly<Record<string, string>>> {
  if (credentials === undefined) return {};
  if ('token' in credentials) return { token: credentials.token };
  const { Authenticate } = serviceDefinition('etcdserverpb.Auth');
  const { user: name, password } = credentials;
  try {
    const { token } = await channels.callUnary(endpoint, Authenticate, { name, password }, { deadlineMs: 10_000 });
    return { token };
  } catch (error) {
    if (statusOf(error)?.details === 'etcdserver: authentication is not enabled') return {};
    throw error;
  }
}
