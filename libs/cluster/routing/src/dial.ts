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
  type Tracer,
  UNLIMITED,
  waitFor,
} from '@synod/runtime';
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
  readonly log?: Log;
  readonly tracer?: Tracer | undefined;
}

/** Real ports to a cluster that has answered. */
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
 * cannot be used
 */
export async function dialCluster(options: DialOptions, call = UNLIMITED): Promise<ClusterLink> {
  const { credentials, tls, log = silentLog, tracer } = options;
  const endpoints = options.endpoints.map((endpoint) => addressOfEndpoint(endpoint, tls));
  if (endpoints.length === 0) throw new SynodError('invalid-argument', 'no endpoint is given: name a consensus member');
  call.signal?.throwIfAborted();
  const material = tls && new TlsMaterial(tls, log);
  const channels = new GrpcChannels({}, channelTls(material), 'built-in', tracer);
  const system = { clock: systemClock, timers: systemTimers, random: systemRandom, channels };
  const etcd = new EtcdCoordination({ ...system, tracer }, { endpoints, identity: 'client', credentials });
  // Outside a secure cluster the store's connections are not encrypted, and must not carry the token.
  const tokens = material?.isCluster === true ? etcd : undefined;
  const ports = { ...system, transport: grpcTransport({ channels, log, fault: crash }), log, tokens, tracer };
  const stopLogging = hostNames.logTo(log);
  const release = (): void => {
    stopLogging();
    etcd.close();
    channels.close();
    material?.close();
  };
  const link = { ports, etcd, endpoints, release };
  try {
    await resolveEndpoints(ports, endpoints, call);
    await greet(link, tls, orWithin(call, systemClock, TIMEOUT_US));
    await resolveAhead(ports, etcd, endpoints, call);
    return link;
  } catch (cause) {
    release();
    if (!isOutage(cause) || cause === call.signal?.reason) throw cause;
    const message = `no consensus member answers at ${endpoints.join(', ')}: ${cause.message}`;
    throw new SynodError('unavailable', message, { cause });
  }
}

/** Logs in and waits for the first answer of a consensus member. Fails early if the member has other TLS settings than the client. */
async function greet({ ports, etcd, endpoints }: ClusterLink, tls: TlsFiles | undefined, given: Call): Promise<void> {
  const stop = new AbortController();
  const call = { ...given, signal: stop.signal };
  const cancelAbort = onAbort(given.signal, () => stop.abort(given.signal?.reason));
  const cancelProbe = ports.timers.after(PROBE_AFTER_US, () => {
    tlsMismatch(endpoints, tls).then(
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
