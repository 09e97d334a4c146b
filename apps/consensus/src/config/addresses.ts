import { type Endpoint, formatUrl, isWildcard, type TlsFiles } from '@synod/rpc';
import { UsageError } from '@synod/service-kit';
import type { InitialMember } from '../membership/bootstrap';
import { type Listener, listenersOf } from './listeners';
import type { Read } from './settings';
import { peerDialFilesOf, tlsFilesOf } from './tls-config';

/** Listen addresses and TLS certificate for either client or peer traffic. */
export interface Served {
  readonly listeners: readonly Listener[];
  /** Advertised addresses, which clients or peers use to reach this member. */
  readonly advertised: readonly Endpoint[];
  readonly tls: TlsFiles | undefined;
  /** Lifetime in years of the certificate that the member creates itself; undefined if the member creates none. */
  readonly ownCertificateYears: number | undefined;
}

/**
 * Returns the addresses of a member and of the initial members, with the certificates for them.
 * @param notes list to which notes are added
 * @throws {UsageError} if an address is not allowed
 */
export function addressesOf(read: Read, dataDir: string, notes: string[]) {
  if (read.values.certsDir !== undefined) refusePlaintext(read);
  const clients = readClients(read, dataDir, notes);
  const { peers, initialMembers } = readPeers(read, dataDir, notes);
  return {
    clients,
    peers,
    /** Certificates for connections to other members; undefined if they are those of the peer port. */
    peerDialTls: peerDialFilesOf(read, peers.tls),
    /** Listeners for the HTTP requests of clients. If there are any, the listeners of `clients` serve only gRPC. */
    clientHttp: readClientHttp(read, clients, notes),
    http: readHttp(read, clients, notes),
    initialMembers,
  };
}

/** Throws a `UsageError` if a setting has an `http://` address. */
function refusePlaintext({ values, sources }: Read): void {
  for (const name of [
    'listen',
    'advertise',
    'peerListen',
    'peerAdvertise',
    'httpListen',
    'listenClientHttpUrls',
    'initialCluster',
  ] as const) {
    const plain = values[name]?.find(({ scheme }) => scheme === 'http');
    if (plain === undefined) continue;
    throw new UsageError(
      `${sources[name] ?? name} ${formatUrl(plain)}: with --certs-dir every port has TLS; write https://`,
    );
  }
}

function readClients(read: Read, dataDir: string, notes: string[]): Served {
  const { values, sources } = read;
  const tls = tlsFilesOf(read, 'client', dataDir);
  const flag = sources.listen ?? '--listen';
  const { listeners } = readListeners(read, values.listen, { flag, certFlag: '--cert-file', tls }, notes);
  const advertised = values.advertise ?? values.listen;
  const wildcard = advertised.find(({ address }) => isWildcard(address));
  if (wildcard !== undefined) {
    throw new UsageError(
      `${sources.advertise ?? flag} ${formatUrl(wildcard)} is no address that clients can connect to: set one with --advertise or --advertise-client-urls`,
    );
  }
  return {
    listeners,
    tls,
    ownCertificateYears: values.autoTls && values.certFile === undefined ? values.selfSignedCertValidity : undefined,
    advertised: withScheme(advertised, listeners),
  };
}

function readPeers(read: Read, dataDir: string, notes: string[]): { peers: Served; initialMembers: InitialMember[] } {
  const { values, sources } = read;
  const { nodeId, peerListen } = values;
  const tls = tlsFilesOf(read, 'peer', dataDir);
  const flag = sources.peerListen ?? '--peer-listen';
  const { listeners } = readListeners(read, peerListen, { flag, certFlag: '--peer-cert-file', tls }, notes);
  const advertised = values.peerAdvertise?.[0];
  if ((values.peerAdvertise?.length ?? 0) > 1) {
    throw new UsageError(
      `${sources.peerAdvertise ?? ''}: a member has one peer address; give the one that other members connect to`,
    );
  }
  const own = advertised ?? peerListen[0];
  const initialMembers = values.initialCluster ?? [{ nodeId, address: '', scheme: undefined, ...own }];
  const listed = initialMembers.find((member) => member.nodeId === nodeId);
  if (listed === undefined) {
    throw new UsageError(`${sources.initialCluster ?? '--initial-cluster'} does not contain this node, ${nodeId}`);
  }
  // Use the scheme in the list of members, because the other members use it too. If the list has none, use https if a listener of this node
  // has TLS.
  const scheme = listed.scheme ?? (listeners.some((each) => each.tls) ? 'https' : 'http');
  if (!listeners.some((each) => each.tls === (scheme === 'https'))) {
    throw new UsageError(
      `${sources.initialCluster ?? flag} has this node at ${scheme}://${listed.address}, but ${flag} serves no ${scheme}`,
    );
  }
  if (advertised?.scheme !== undefined && advertised.scheme !== scheme) {
    throw new UsageError(
      `${sources.peerAdvertise ?? ''} ${formatUrl(advertised)}: --initial-cluster has this node with ${scheme}`,
    );
  }
  const { address } = advertised ?? listed;
  return {
    peers: {
      listeners,
      tls,
      ownCertificateYears:
        values.peerAutoTls && values.peerCertFile === undefined ? values.selfSignedCertValidity : undefined,
      advertised: [{ scheme, address }],
    },
    initialMembers: initialMembers.map((member) => ({
      nodeId: member.nodeId,
      address: member === listed ? address : member.address,
    })),
  };
}

function readClientHttp(read: Read, { tls }: Served, notes: string[]): readonly Listener[] {
  const { listenClientHttpUrls: endpoints = [] } = read.values;
  const flag = read.sources.listenClientHttpUrls ?? '--listen-client-http-urls';
  return readListeners(read, endpoints, { flag, certFlag: '--cert-file', tls }, notes).listeners;
}

/** Returns the additional listeners for metrics and health. The client port serves the same pages. */
function readHttp(read: Read, clients: Served, notes: string[]): readonly Listener[] {
  const { values, sources } = read;
  const flag = sources.httpListen ?? '--http-listen';
  // Outside a secure cluster, these listeners use plain HTTP unless the URL says https, because most health probes have no client certificate.
  return (values.httpListen ?? []).flatMap((endpoint) => {
    const tls = endpoint.scheme === 'https' || values.certsDir !== undefined ? clients.tls : undefined;
    return readListeners(read, [endpoint], { flag, certFlag: '--cert-file', tls }, notes).listeners;
  });
}

function readListeners(
  { values }: Read,
  endpoints: readonly Endpoint[],
  { flag, certFlag, tls }: { flag: string; certFlag: string; tls: TlsFiles | undefined },
  notes: string[],
): { readonly listeners: readonly Listener[] } {
  const { insecureListen } = values;
  const found = listenersOf(endpoints, { flag, certFlag, hasCertificate: tls !== undefined, insecureListen });
  notes.push(...found.notes);
  return found;
}

/** Adds a scheme to endpoints that have none: https if any listener uses TLS, otherwise http. */
function withScheme(endpoints: readonly Endpoint[], listeners: readonly Listener[]): Endpoint[] {
  const tls = listeners.some((each) => each.tls);
  return endpoints.map(({ scheme, address }) => ({ scheme: scheme ?? (tls ? 'https' : 'http'), address }));
}
