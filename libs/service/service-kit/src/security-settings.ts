import { isLoopback, isWildcard, type NamedFile, nodeTlsFiles, parseAddress, type TlsFiles } from '@synod/rpc';
import type { NodeRole } from '@synod/runtime';
import type { NodeTlsFiles } from './node-tls';
import { fileSetting } from './settings';
import { UsageError } from './usage-error';

/** Network and TLS settings of a storage node, a transaction coordinator or a MapReduce node. */
export interface SecuritySettings {
  readonly nodeId: string;
  readonly listen: string;
  readonly advertise?: string | undefined;
  readonly peerListen?: string;
  readonly peerAdvertise?: string | undefined;
  readonly httpListen?: string | undefined;
  readonly certsDir?: string | undefined;
  readonly insecureListen: boolean;
  readonly consensusCaFile?: string | undefined;
  readonly consensusCertFile?: string | undefined;
  readonly consensusKeyFile?: string | undefined;
  readonly consensusCredentials?: unknown;
}

/**
 * Returns the certificate files of a node, and the notes to log.
 * @throws {UsageError} if settings conflict, or if an unprotected port would be exposed without `--insecure-listen`
 */
export function readSecurity(
  role: NodeRole,
  config: SecuritySettings,
): { readonly tls: NodeTlsFiles; readonly notes: readonly string[] } {
  const { certsDir, nodeId, listen, peerListen, httpListen, insecureListen } = config;
  const calls = consensusTlsFiles(config);
  if (certsDir === undefined) {
    const addresses = { '--listen': listen, '--peer-listen': peerListen, '--http-listen': httpListen };
    return { tls: { calls }, notes: checkPlaintext(addresses, insecureListen) };
  }
  if (insecureListen) throw conflictWithCertsDir('--insecure-listen');
  if (calls !== undefined) throw conflictWithCertsDir('--consensus-ca-file');
  if (config.consensusCredentials !== undefined) throw conflictWithCertsDir('--consensus-credentials');
  const wildcard = [config.advertise ?? listen, config.peerAdvertise ?? peerListen].find(
    (each) => each && isWildcard(each),
  );
  if (wildcard !== undefined) {
    throw new UsageError(
      `${wildcard} is no address that others can connect to; add --host with a host of the certificate`,
    );
  }
  const clients = nodeTlsFiles(certsDir, { role, nodeId }, 'client');
  const peers = peerListen === undefined ? undefined : nodeTlsFiles(certsDir, { role, nodeId }, 'peer');
  return { tls: { clients, peers, calls: clients }, notes: [] };
}

/** Returns the error for a setting that is not allowed in a secure cluster. */
export function conflictWithCertsDir(setting: string): UsageError {
  return new UsageError(`${setting} and --certs-dir exclude each other; keep one`);
}

/**
 * Checks the addresses on which a service listens without TLS. Returns a note for each address that other machines can reach.
 * @param addresses listen addresses, keyed by flag name (such as `--listen`)
 * @throws {UsageError} if other machines can reach an address and `insecureListen` is false
 */
export function checkPlaintext(
  addresses: Readonly<Record<string, string | undefined>>,
  insecureListen: boolean,
): string[] {
  return Object.entries(addresses).flatMap(([flag, address]) => {
    if (address === undefined || isLoopback(parseAddress(address))) return [];
    const danger = `${flag} ${address} is reachable from other machines and has no TLS`;
    if (insecureListen) return `${danger}; anybody on the network can use this port and read its traffic`;
    throw new UsageError(`${danger}; add --certs-dir (see synod certs create), or --insecure-listen to allow it`);
  });
}

/** TLS settings for connecting to the coordination service: the trusted CA and the client certificate. */
export function consensusTlsSettings() {
  return {
    consensusCaFile: fileSetting(
      'certificate authority of the coordination service, PEM file; enables TLS for its calls',
    ),
    consensusCertFile: fileSetting('client certificate for the coordination service, PEM file'),
    consensusKeyFile: fileSetting('key of that client certificate, PEM file'),
  };
}

/**
 * Returns the TLS files for the coordination service; undefined if no certificate authority is given.
 * @throws {UsageError} if a client certificate lacks its key or a certificate authority, or if a key lacks its certificate
 */
function consensusTlsFiles(config: SecuritySettings): TlsFiles | undefined {
  const ca = named('--consensus-ca-file', config.consensusCaFile);
  const cert = named('--consensus-cert-file', config.consensusCertFile);
  const key = named('--consensus-key-file', config.consensusKeyFile);
  const alone = cert === undefined ? key : key === undefined || ca === undefined ? cert : undefined;
  if (alone !== undefined) {
    throw new UsageError(`${alone.name} ${alone.path}: a client certificate needs its key and --consensus-ca-file`);
  }
  if (ca === undefined) return undefined;
  return { ca, ...(cert === undefined || key === undefined ? {} : { identity: { cert, key } }) };
}

function named(name: string, path: string | undefined): NamedFile | undefined {
  return path === undefined ? undefined : { name, path };
}
