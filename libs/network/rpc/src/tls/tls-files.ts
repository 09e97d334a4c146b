import { constants, createPrivateKey, X509Certificate } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { createSecureContext, type SecureContext, type SecureContextOptions } from 'node:tls';
import { type CertifiedNode, SynodError } from '@synod/runtime';
import { expiryMsOf, leadsTo } from './certificate-chain';
import { describeIdentity, identityIn } from './certified-identity';
import { revokedSerials } from './revocation-list';

/** File path and the name of the setting that supplied it. Error messages quote this name. */
export interface NamedFile {
  readonly path: string;
  readonly name: string;
}

/** Certificates for one end of a connection, as files in PEM format. */
export interface TlsFiles {
  /** Certificate with its intermediate certificates, and its key. Required for a server, optional for a client. */
  readonly identity?: { readonly cert: NamedFile; readonly key: NamedFile };
  /**
   * File of trusted CA certificates. On a client, they replace Node's default CAs. On a server, this option makes client certificates
   * mandatory. The exception is the client port of a secure cluster, where they stay optional.
   */
  readonly ca?: NamedFile;
  /** Certificate revocation list file, in PEM or DER format. Both clients and servers reject the listed certificates. */
  readonly revoked?: NamedFile;
  /** Required name in the peer's certificate. It may match the common name, a host name or an IP address. */
  readonly requiredName?: {
    readonly kind: 'common-name' | 'host';
    readonly name: string;
    /** Other names that are accepted too. */
    readonly alternatives?: readonly string[];
  };
  /** Allowed cipher suites, in OpenSSL notation. */
  readonly ciphers?: string;
  /** Oldest version of TLS to accept. The default is 1.2. */
  readonly minVersion?: 'TLSv1.2' | 'TLSv1.3';
  /** Newest version of TLS to accept. The default is 1.3, or 1.2 if `ciphers` is set. */
  readonly maxVersion?: 'TLSv1.2' | 'TLSv1.3';
  /** Whether the client skips certificate verification. Connections are still encrypted, but the server is not authenticated. */
  readonly acceptsAnyServer?: boolean;
  /**
   * Addresses of forwarded ports, whose hosts no certificate names. In a secure cluster, the certificate of any consensus member is valid
   * there.
   */
  readonly forwarded?: readonly string[];
  /**
   * Settings for a secure cluster; absent if the cluster is not secure. On a node, they contain the node's identity and the kind of port
   * (see `nodeTlsFiles`). On a client, they are an empty object.
   */
  readonly cluster?: { readonly node?: CertifiedNode; readonly port?: 'client' | 'peer' };
}

type Certificates = readonly [X509Certificate, ...X509Certificate[]];

/** Parsed and validated contents of the certificate files in `TlsFiles`. */
export interface Loaded {
  readonly options: SecureContextOptions;
  readonly context: SecureContext;
  readonly validTo: string | undefined;
  /** Earliest expiry time in this process's certificate chain, in milliseconds since 1970; Infinity without a certificate. */
  readonly expiryMs: number;
  readonly authorities: readonly X509Certificate[];
  /** Serial numbers of revoked certificates. */
  readonly revoked: ReadonlySet<string>;
}

/**
 * OpenSSL options that force exactly one full handshake per connection. They disable renegotiation, which would let a client swap its
 * certificate after the check. They also disable session resumption, which would skip the verification.
 */
const ONE_HANDSHAKE = constants.SSL_OP_NO_RENEGOTIATION | constants.SSL_OP_NO_TICKET;

/**
 * Reads and checks the files.
 * @throws {SynodError} `invalid-argument` if the files cannot be used; the message names the setting
 */
export function load({ identity, ca, revoked, ciphers, minVersion, maxVersion, cluster }: TlsFiles): Loaded {
  const options: SecureContextOptions = cluster === undefined ? {} : { secureOptions: ONE_HANDSHAKE };
  const authorities = ca === undefined ? [] : certificatesIn(ca, (options.ca = read(ca)));
  let own: X509Certificate[] = [];
  if (identity !== undefined) {
    const { cert, key } = identity;
    options.cert = read(cert);
    options.key = read(key);
    const chain = certificatesIn(cert, options.cert);
    if (!chain[0].checkPrivateKey(privateKeyIn(key, options.key))) {
      throw refusal(key, `is not the key of ${cert.name} ${cert.path}`);
    }
    const flaw = cluster && flawOf(chain, authorities, cluster.node);
    if (flaw !== undefined) throw refusal(cert, flaw);
    own = [...chain, ...authorities.filter((authority) => leadsTo([authority], chain))];
  }
  if (ciphers !== undefined) Object.assign(options, { ciphers, maxVersion: 'TLSv1.2' });
  if (minVersion !== undefined) options.minVersion = minVersion;
  if (maxVersion !== undefined) options.maxVersion = maxVersion;
  const serials = revoked === undefined ? new Set<string>() : serialsIn(revoked);
  try {
    const context = createSecureContext(options);
    return { options, context, validTo: own[0]?.validTo, expiryMs: expiryMsOf(own), authorities, revoked: serials };
  } catch (cause) {
    const file = identity?.cert ?? ca;
    throw new SynodError('invalid-argument', `${file?.name} ${file?.path}: ${(cause as Error).message}`, { cause });
  }
}

/** Returns the reason why the cluster would reject this process's certificate; undefined if the certificate is acceptable. */
function flawOf(
  chain: Certificates,
  authorities: readonly X509Certificate[],
  node: CertifiedNode | undefined,
): string | undefined {
  const [{ validFrom, validTo }] = chain;
  const holder = describeIdentity(identityIn(chain[0].toLegacyObject()));
  if (node !== undefined && holder !== describeIdentity({ node })) {
    return `is for ${holder}, but this is ${describeIdentity({ node })}; see synod certs add --help`;
  }
  if (Date.now() < Date.parse(validFrom)) return `is not valid before ${validFrom}; check the clock of this machine`;
  if (Date.now() > Date.parse(validTo)) return `expired on ${validTo}; run synod certs renew`;
  const valid = authorities.filter((authority) => Date.now() <= expiryMsOf([authority]));
  return leadsTo(valid, chain) ? undefined : 'is not signed by a valid authority of this cluster; see synod certs list';
}

function read(file: NamedFile): Buffer {
  try {
    return readFileSync(file.path);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    const why = code === 'ENOENT' ? 'there is no such file' : code === 'EACCES' ? 'this user may not read it' : code;
    throw refusal(file, `cannot be read: ${why ?? (error as Error).message}`);
  }
}

function certificatesIn(file: NamedFile, pem: Buffer): Certificates {
  const [, ...further] = pem.toString().match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  try {
    return [new X509Certificate(pem), ...further.map((each) => new X509Certificate(each))];
  } catch {
    throw refusal(file, 'holds no certificate in PEM form');
  }
}

function serialsIn(file: NamedFile): ReadonlySet<string> {
  const bytes = read(file);
  try {
    return revokedSerials(bytes);
  } catch {
    throw refusal(file, 'holds no certificate revocation list');
  }
}

function privateKeyIn(file: NamedFile, pem: Buffer): ReturnType<typeof createPrivateKey> {
  try {
    return createPrivateKey(pem);
  } catch {
    throw refusal(file, 'holds no private key in PEM form, or one under a passphrase');
  }
}

function refusal(file: NamedFile, what: string): SynodError {
  return new SynodError('invalid-argument', `${file.name} ${file.path} ${what}`);
}

/** Returns a fingerprint that changes whenever one of the TLS files is modified or replaced. */
export function versionsOf({ identity, ca, revoked }: TlsFiles): string {
  const files = [identity?.cert, identity?.key, ca, revoked].filter((file) => file !== undefined);
  return files.map(({ path }) => versionOf(path)).join();
}

function versionOf(path: string): string {
  try {
    const { mtimeNs, size, ino } = statSync(path, { bigint: true });
    return `${mtimeNs}/${size}/${ino}`;
  } catch {
    return 'gone';
  }
}
