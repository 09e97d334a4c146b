import path from 'node:path';
import { type NamedFile, nodeTlsFiles, type TlsFiles } from '@synod/rpc';
import { conflictWithCertsDir, FIXTURES, UsageError } from '@synod/service-kit';
import { isTls13Suite } from './cipher-suites';
import type { Read } from './settings';

/** Names of the TLS settings for the client port. */
const CLIENT_PORT = {
  cert: 'certFile',
  key: 'keyFile',
  ca: 'trustedCaFile',
  certAuth: 'clientCertAuth',
  revoked: 'clientCrlFile',
  host: 'clientCertAllowedHostname',
  commonName: 'clientCertAllowedCn',
  auto: 'autoTls',
} as const;
const PEER_PORT = {
  cert: 'peerCertFile',
  key: 'peerKeyFile',
  ca: 'peerTrustedCaFile',
  certAuth: 'peerClientCertAuth',
  revoked: 'peerCrlFile',
  host: 'peerCertAllowedHostname',
  commonName: 'peerCertAllowedCn',
  auto: 'peerAutoTls',
} as const;
const PORTS = { client: CLIENT_PORT, peer: PEER_PORT };

type Names = typeof CLIENT_PORT | typeof PEER_PORT;
/** Name of a setting whose value is a file. */
type FileName = Extract<keyof Read['values'], `${string}File`>;

/**
 * Returns the TLS files for the client port or the peer port, or undefined if the port has no certificate. With etcd's auto-TLS flags,
 * returns the files that `createCertificate` writes to the data folder.
 * @throws {UsageError} if files are missing, or if a setting would have no effect
 */
export function tlsFilesOf(read: Read, port: 'client' | 'peer', dataDir: string): TlsFiles | undefined {
  const { values, sources } = read;
  const names = PORTS[port];
  const protocols = protocolsOf(read);
  if (values.certsDir !== undefined) {
    const others = [...Object.values(names), 'peerClientCertFile', 'peerClientKeyFile', 'insecureListen'] as const;
    const other = others.find((name) => Boolean(values[name]));
    if (other !== undefined) throw conflictWithCertsDir(sources[other] ?? other);
    return { ...nodeTlsFiles(values.certsDir, { role: 'consensus', nodeId: values.nodeId }, port), ...protocols };
  }
  const [given, ca, revoked] = [
    identityOf(read, names.cert, names.key),
    fileOf(read, names.ca),
    fileOf(read, names.revoked),
  ];
  if (values[names.certAuth] && ca === undefined) {
    throw new UsageError(`${sources[names.certAuth] ?? names.certAuth}: needs the file of a certificate authority`);
  }
  const requiredName = requiredNameOf(read, names);
  const rule = [names.revoked, names.commonName, names.host].find((name) => values[name] !== undefined);
  if (rule !== undefined && ca === undefined) {
    const value = revoked?.path ?? requiredName?.name;
    throw new UsageError(`${sources[rule] ?? rule} ${value} has no effect without the file of a certificate authority`);
  }
  const automatic = given === undefined && values[names.auto];
  const identity = automatic ? ownCertificate(dataDir, port, sources[names.auto] ?? names.auto) : given;
  if (identity === undefined) {
    if (ca !== undefined) throw new UsageError(`${ca.name} ${ca.path} has no effect without a certificate and its key`);
    return undefined;
  }
  return {
    identity,
    ...(ca === undefined ? {} : { ca }),
    ...(revoked === undefined ? {} : { revoked }),
    ...(requiredName === undefined ? {} : { requiredName }),
    ...protocols,
    // Nobody can check a certificate that a member has signed itself.
    ...(automatic && ca === undefined ? { acceptsAnyServer: true } : {}),
  };
}

/**
 * Returns the TLS files for connections to other members, or undefined if they are those of the peer port.
 * @throws {UsageError} if a file is missing, or if the peer port has no TLS
 */
export function peerDialFilesOf(read: Read, peerPort: TlsFiles | undefined): TlsFiles | undefined {
  const identity = identityOf(read, 'peerClientCertFile', 'peerClientKeyFile');
  if (identity === undefined) return undefined;
  if (peerPort === undefined) {
    throw new UsageError(`${identity.cert.name} ${identity.cert.path} has no effect without --peer-cert-file`);
  }
  return { ...peerPort, identity };
}

/** Returns the versions and cipher suites of all TLS connections. */
function protocolsOf({ values, sources }: Read): Pick<TlsFiles, 'ciphers' | 'minVersion' | 'maxVersion'> {
  const { cipherSuites: ciphers, tlsMinVersion: minVersion, tlsMaxVersion } = values;
  if (minVersion === 'TLSv1.3' && tlsMaxVersion === 'TLSv1.2') {
    throw new UsageError(`${sources.tlsMinVersion} TLS1.3 is above ${sources.tlsMaxVersion} TLS1.2`);
  }
  const suites = ciphers?.split(':') ?? [];
  if (minVersion === 'TLSv1.3' && suites.length > 0 && !suites.some(isTls13Suite)) {
    throw new UsageError(`${sources.cipherSuites} has only suites of TLS 1.2, but ${sources.tlsMinVersion} is TLS1.3`);
  }
  if (tlsMaxVersion === 'TLSv1.2' && suites.length > 0 && suites.every(isTls13Suite)) {
    throw new UsageError(`${sources.cipherSuites} has only suites of TLS 1.3, but ${sources.tlsMaxVersion} is TLS1.2`);
  }
  const maxVersion = tlsMaxVersion ?? (suites.some(isTls13Suite) ? 'TLSv1.3' : undefined);
  return {
    ...(ciphers === undefined ? {} : { ciphers }),
    ...(minVersion === undefined ? {} : { minVersion }),
    ...(maxVersion === undefined ? {} : { maxVersion }),
  };
}

function requiredNameOf({ values, sources }: Read, names: Names): TlsFiles['requiredName'] {
  const [commonNames, hosts] = [values[names.commonName], values[names.host]];
  if (commonNames !== undefined && hosts !== undefined) {
    throw new UsageError(`${sources[names.commonName]} and ${sources[names.host]} exclude each other; keep one`);
  }
  const [name, ...alternatives] = commonNames ?? hosts ?? [];
  return name === undefined ? undefined : { kind: hosts === undefined ? 'common-name' : 'host', name, alternatives };
}

function identityOf(read: Read, certName: FileName, keyName: FileName): TlsFiles['identity'] {
  const [cert, key] = [fileOf(read, certName), fileOf(read, keyName)];
  if (cert !== undefined && key !== undefined) return { cert, key };
  const alone = cert ?? key;
  if (alone === undefined) return undefined;
  throw new UsageError(`${alone.name} ${alone.path}: a certificate and its key must be given together`);
}

function fileOf({ values, sources }: Read, name: FileName): NamedFile | undefined {
  const value = values[name];
  return value === undefined ? undefined : { path: value, name: sources[name] ?? name };
}

function ownCertificate(
  dataDir: string,
  port: string,
  name: string,
): { readonly cert: NamedFile; readonly key: NamedFile } {
  const file = (base: string): NamedFile => ({ path: path.join(dataDir, FIXTURES, port, base), name });
  return { cert: file('cert.pem'), key: file('key.pem') };
}
