import { clusterKey, EtcdCoordination, type EtcdCredentials } from '@synod/metadata';
import {
  addressOfEndpoint,
  channelTls,
  GrpcChannels,
  grpcTransport,
  hostNames,
  type TlsFiles,
  TlsMaterial,
} from '@synod/rpc';
import {
  type Call,
  type Log,
  onAbort,
  orWithin,
  silentLog,
  SynodError,
  systemClock,
  systemRandom,
  systemTimers,
  type TokenSource,
  type Tracer,
  UNLIMITED,
  waitFor,
} from '@synod/runtime';
import { DirectReach } from './forwarded-port';
import type { ClientPorts } from './ports';
import { tlsMismatch } from './tls-mismatch';
import { resolveAhead, resolveEndpoints } from './slow-names';

export interface DialOptions {
  /** Addresses of consensus members as `host:port` or as URLs, at least one. The client finds all other nodes through these members. */
  readonly endpoints: readonly string[];
  /** Password or token. Required if the cluster has users, unless a certificate in `tls` names the user. */
  readonly credentials?: EtcdCredentials | undefined;
  /**
   * TLS certificate files. If they come from `clientTlsFiles`, the client uses them for all services. Otherwise it uses them only for
   * connections to consensus members.
   */
  readonly tls?: TlsFiles | undefined;
  /** Whether to call all other nodes through the endpoints. */
  readonly tunnel?: boolean | undefined;
  /** Name of this program in `synod top`. */
  readonly application?: string | undefined;
  readonly log?: Log;
  readonly tracer?: Tracer | undefined;
}

/** Real ports to a cluster. */
export interface ClusterLink {
  readonly ports: ClientPorts & { readonly channels: GrpcChannels };
  readonly etcd: EtcdCoordination;
  /** Addresses of the consensus members as `host:port`. */
  readonly endpoints: readonly string[];
  /** Closes all connections. */
  readonly release: () => void;
}

/** Default time limit for reaching a consensus member. It allows for about two elections, and begins after the name lookup. */
const TIMEOUT_US = 8_000_000;
/** Delay before the client checks for a TLS mismatch. The check runs only if no consensus member has answered by then. */
const PROBE_AFTER_US = 1_000_000;

/**
 * Connects to a cluster over gRPC. Leaves nothing open if it fails.
 * @throws {SynodError} `unavailable` if no consensus member answers in time; `invalid-argument` if an endpoint or a certificate file
 * cannot be used; `unimplemented` if the members have no tunnel
 */
export async function dialCluster(options: DialOptions, call = UNLIMITED): Promise<ClusterLink> {
  call.signal?.throwIfAborted();
  const link = linkTo(options);
  const { ports, etcd, endpoints, release } = link;
  const { tunnel } = ports.channels;
  try {
    await resolveEndpoints(ports, endpoints, call);
    await greet(link, options, orWithin(call, systemClock, TIMEOUT_US));
    // Behind a tunnel, the member resolves the names of the nodes.
    if (tunnel === undefined) await resolveAhead(ports, etcd, endpoints, call);
    else await waitFor(ports, call, tunnel.listNodes(), 'the list of nodes');
    return link;
  } catch (cause) {
    release();
    if (!isOutage(cause) || cause === call.signal?.reason) throw cause;
    const message = `no consensus member answers at ${endpoints.join(', ')}: ${cause.message}`;
    throw new SynodError('unavailable', message, { cause });
  }
}

/**
 * Returns ports to a cluster without calling it, for a caller that must also work while the members have no majority.
 * @throws {SynodError} `invalid-argument` if an endpoint or a certificate file cannot be used
 */
export function linkTo(options: DialOptions): ClusterLink {
  const { credentials, tls, tunnel: isTunnelled = false, log = silentLog, tracer } = options;
  const endpoints = options.endpoints.map((endpoint) => addressOfEndpoint(endpoint, tls));
  if (endpoints.length === 0) throw new SynodError('invalid-argument', 'no endpoint is given: name a consensus member');
  const material = tls && new TlsMaterial(isTunnelled ? { ...tls, forwarded: endpoints } : tls, log);
  const tunnel = isTunnelled ? { endpoints, tokens: (): TokenSource => etcd } : undefined;
  const channels = new GrpcChannels({}, channelTls(material), 'built-in', tracer, tunnel);
  const system = { clock: systemClock, timers: systemTimers, random: systemRandom, channels };
  const etcd: EtcdCoordination = new EtcdCoordination(
    { ...system, tracer },
    { endpoints, identity: 'client', credentials },
  );
  channels.relayTokens = etcd;
  // Outside a secure cluster the store's connections are not encrypted, and must not carry the token.
  const tokens = material?.isCluster === true ? etcd : undefined;
  const transport = grpcTransport({ channels, log, fault: crash });
  const reach = isTunnelled ? undefined : new DirectReach(endpoints);
  const ports = { ...system, transport, log, tokens, tracer, isTunnelled, reach, application: options.application };
  const stopLogging = hostNames.logTo(log);
  const release = (): void => {
    stopLogging();
    etcd.close();
    channels.close();
    material?.close();
  };
  return { ports, etcd, endpoints, release };
}

/** Logs in and waits for the first answer of a consensus member. Fails early if the member has other TLS settings than the client. */
async function greet(
  { ports, etcd, endpoints }: ClusterLink,
  { tls, tunnel }: DialOptions,
  given: Call,
): Promise<void> {
  const stop = new AbortController();
  const call = { ...given, signal: stop.signal };
  const cancelAbort = onAbort(given.signal, () => stop.abort(given.signal?.reason));
  const cancelProbe = ports.timers.after(PROBE_AFTER_US, () => {
    tlsMismatch(endpoints, tls, { tunnel }).then(
      (mismatch) => mismatch === undefined || stop.abort(new SynodError('unavailable', mismatch)),
      (error: unknown) => stop.abort(error),
    );
  });
  const logIn = (): Promise<unknown> => waitFor(ports, call, Promise.resolve(ports.tokens?.renewToken()), 'a login');
  try {
    // A login has a time limit of its own, which may be shorter than the caller's.
    await logIn().catch((error: unknown) => {
      if (!isOutage(error) || ports.clock.monotonicUs() >= call.deadlineUs) throw error;
    });
    await etcd.range(clusterKey(), undefined, undefined, call);
    await logIn();
  } finally {
    cancelAbort();
    cancelProbe();
  }
}

function isOutage(error: unknown): error is SynodError {
  return error instanceof SynodError && error.kind === 'unavailable';
}

/** Throws an uncaught exception, which normally ends the process. Called only if this library has a bug. */
function crash(error: unknown): void {
  systemTimers.after(0, () => {
    throw error;
  });
}
