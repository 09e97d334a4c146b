import path from 'node:path';
import { type NamedFile, nodeTlsFiles, type TlsFiles } from '@synod/rpc';
import { conflictWithCertsDir, FIXTURES, type ReadSettings, UsageError } from '@synod/service-kit';
import type { SETTINGS } from './settings';

/** Names of the TLS settings for the client port. */
const CLIENT_PORT = {
  cert: 'certFile',
  key: 'keyFile',
  ca: 'trustedCaFile',
  certAuth: 'clientCertAuth',
  revoked: 'clientCrlFile',
  host: 'clientCertAllowedHostname',
  commonName: undefined,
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

/**
 * Returns the TLS files for the client port or the peer port, or undefined if the port has no certificate. With etcd's auto-TLS flags,
 * returns the files that `createCertificate` writes to the data folder.
 * @throws {UsageError} if files are missing, or if a setting would have no effect
 */
export function tlsFilesOf(
  { values, sources }: ReadSettings<typeof SETTINGS>,
  port: 'client' | 'peer',
  dataDir: string,
): TlsFiles | undefined {
  const names = PORTS[port];
  const ciphers = values.cipherSuites === undefined ? {} : { ciphers: values.cipherSuites };
  if (values.certsDir !== undefined) {
    const other = [...Object.values(names), 'insecureListen' as const].find(
      (name) => name !== undefined && Boolean(values[name]),
    );
    if (other !== undefined) throw conflictWithCertsDir(sources[other] ?? other);
    return { ...nodeTlsFiles(values.certsDir, { role: 'consensus', nodeId: values.nodeId }, port), ...ciphers };
  }
  const given = (name: keyof typeof SETTINGS | undefined): NamedFile | undefined => {
    const value = name === undefined ? undefined : values[name];
    return name === undefined || typeof value !== 'string' ? undefined : { path: value, name: sources[name] ?? name };
  };
  const [cert, key, ca] = [given(names.cert), given(names.key), given(names.ca)];
  const alone = cert === undefined ? key : key === undefined ? cert : undefined;
  if (alone !== undefined)
    throw new UsageError(`${alone.name} ${alone.path}: a certificate and its key must be given together`);
  if (values[names.certAuth] && ca === undefined) {
    throw new UsageError(`${sources[names.certAuth] ?? names.certAuth}: needs the file of a certificate authority`);
  }
  const [revoked, commonName, host] = [given(names.revoked), given(names.commonName), given(names.host)];
  if (commonName !== undefined && host !== undefined) {
    throw new UsageError(`${commonName.name} and ${host.name} exclude each other; keep one`);
  }
  const rule = revoked ?? commonName ?? host;
  if (rule !== undefined && ca === undefined) {
    throw new UsageError(`${rule.name} ${rule.path} has no effect without the file of a certificate authority`);
  }
  const automatic = cert === undefined && values[names.auto];
  const identity = automatic ? ownCertificate(dataDir, port, sources[names.auto] ?? names.auto) : { cert, key };
  if (identity.cert === undefined || identity.key === undefined) {
    if (ca !== undefined) throw new UsageError(`${ca.name} ${ca.path} has no effect without a certificate and its key`);
    return undefined;
  }
  const required =
    commonName === undefined
      ? host && { kind: 'host' as const, name: host.path }
      : { kind: 'common-name' as const, name: commonName.path };
  return {
    identity: { cert: identity.cert, key: identity.key },
    ...(ca === undefined ? {} : { ca }),
    ...(revoked === undefined ? {} : { revoked }),
    ...(required === undefined ? {} : { requiredName: required }),
    ...ciphers,
    // Nobody can check a certificate that a member has signed itself.
    ...(automatic && ca === undefined ? { acceptsAnyServer: true } : {}),
  };
}

function ownCertificate(
  dataDir: string,
  port: string,
  name: string,
): { readonly cert: NamedFile; readonly key: NamedFile } {
  const file = (base: string): NamedFile => ({ path: path.join(dataDir, FIXTURES, port, base), name });
  return { cert: file('cert.pem'), key: file('key.pem') };
}
