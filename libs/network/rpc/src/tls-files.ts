import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import {
  checkServerIdentity,
  type ConnectionOptions,
  createSecureContext,
  type DetailedPeerCertificate,
  type SecureContext,
  type SecureContextOptions,
  type TLSSocket,
} from 'node:tls';
import { type Log, SynodError } from '@synod/runtime';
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
   * File of trusted CA certificates. On a server, setting it makes client certificates mandatory. On a client, it replaces Node's default
   * CAs.
   */
  readonly ca?: NamedFile;
  /** Certificate revocation list file, in PEM or DER format. Both clients and servers reject the listed certificates. */
  readonly revoked?: NamedFile;
  /** Required name in the peer's certificate. It may match the common name, a host name or an IP address. */
  readonly requiredName?: { readonly kind: 'common-name' | 'host'; readonly name: string };
  /** Allowed TLS 1.2 cipher suites, in OpenSSL notation. Setting this option disables TLS 1.3. */
  readonly ciphers?: string;
  /** Whether the client skips certificate verification. Connections are still encrypted, but the server is not authenticated. */
  readonly acceptsAnyServer?: boolean;
}

/** Interval at which the files are checked for changes. */
const LOOK_MS = 1_000;

/**
 * Certificates that can be renewed while they are in use. When the files change, new connections use the new certificates. If the new files
 * cannot be used, the old certificates stay in use.
 */
export class TlsMaterial {
  private current: Loaded;
  private seen: string;
  private readonly listeners = new Set<(options: SecureContextOptions) => void>();
  private readonly looking: NodeJS.Timeout;

  /**
   * Loads the certificates.
   * @throws {SynodError} `invalid-argument` if the files cannot be used; the message names the setting
   */
  constructor(
    private readonly files: TlsFiles,
    private readonly log: Log,
  ) {
    this.seen = versionsOf(files);
    this.current = load(files);
    this.looking = setInterval(() => this.look(), LOOK_MS);
    this.looking.unref();
  }

  /** True if `TlsFiles.ca` is set. In this case, a server requires a certificate from every client. */
  get checksOthers(): boolean {
    return this.files.ca !== undefined;
  }

  get options(): SecureContextOptions {
    return this.current.options;
  }

  get context(): SecureContext {
    return this.current.context;
  }

  /** TLS options for an outgoing connection. */
  get dialOptions(): ConnectionOptions {
    return {
      secureContext: this.context,
      rejectUnauthorized: this.files.acceptsAnyServer !== true,
      checkServerIdentity: (host, certificate) => {
        const objection = this.objection(certificate as DetailedPeerCertificate);
        return checkServerIdentity(host, certificate) ?? (objection === undefined ? undefined : new Error(objection));
      },
    };
  }

  /** Checks the certificate of a client after the handshake. Closes the connection if the certificate is rejected. */
  admits(socket: TLSSocket): boolean {
    if (this.files.revoked === undefined && this.files.requiredName === undefined) return true;
    const objection = this.objection(socket.getPeerCertificate(true));
    if (objection === undefined) return true;
    this.log.warn('rejected a connection', { from: socket.remoteAddress ?? 'unknown', reason: objection });
    socket.destroy();
    return false;
  }

  /**
   * Checks that a CA-signed certificate has the required name and is not revoked.
   * @returns the reason to reject it, or undefined if it is acceptable
   */
  private objection(certificate: DetailedPeerCertificate): string | undefined {
    const { requiredName } = this.files;
    if (requiredName !== undefined && !hasName(certificate, requiredName)) {
      return `the certificate is not for ${requiredName.name}`;
    }
    const { revoked } = this.current;
    for (let each = certificate; ; each = each.issuerCertificate) {
      if (revoked.has(each.serialNumber)) return `certificate ${each.serialNumber} is revoked`;
      // The certificate of an authority is its own issuer.
      if (each.issuerCertificate === undefined || each.issuerCertificate === each) return undefined;
    }
  }

  /**
   * Calls `listener` after each successful reload of the certificates.
   * @returns function that removes the listener
   */
  onChange(listener: (options: SecureContextOptions) => void): () => void {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }

  /** Checks the files for changes now, and loads changed certificates. */
  look(): void {
    const versions = versionsOf(this.files);
    if (versions === this.seen) return;
    this.seen = versions;
    try {
      this.current = load(this.files);
    } catch (error) {
      this.log.warn('changed certificates cannot be used; those from before stay in use', {
        reason: (error as Error).message,
      });
      return;
    }
    this.log.info('changed certificates are in use', { validTo: this.current.validTo });
    for (const listener of this.listeners) listener(this.current.options);
  }

  close(): void {
    clearInterval(this.looking);
    this.listeners.clear();
  }
}

interface Loaded {
  readonly options: SecureContextOptions;
  readonly context: SecureContext;
  readonly validTo: string | undefined;
  /** Serial numbers of revoked certificates. */
  readonly revoked: ReadonlySet<string>;
}

function hasName(certificate: DetailedPeerCertificate, { kind, name }: NonNullable<TlsFiles['requiredName']>): boolean {
  if (kind === 'common-name') return certificate.subject?.CN === name;
  // Without alternative names, Node.js would accept the common name.
  return certificate.subjectaltname !== undefined && checkServerIdentity(name, certificate) === undefined;
}

function load({ identity, ca, revoked, ciphers }: TlsFiles): Loaded {
  const options: SecureContextOptions = {};
  let validTo: string | undefined;
  if (identity !== undefined) {
    const { cert, key } = identity;
    const [certPem, keyPem] = [read(cert), read(key)];
    const certificate = certificateIn(cert, certPem);
    if (!certificate.checkPrivateKey(privateKeyIn(key, keyPem))) {
      throw refusal(key, `is not the key of ${cert.name} ${cert.path}`);
    }
    validTo = certificate.validTo;
    Object.assign(options, { cert: certPem, key: keyPem });
  }
  if (ca !== undefined) {
    const pem = read(ca);
    certificateIn(ca, pem);
    options.ca = pem;
  }
  if (ciphers !== undefined) Object.assign(options, { ciphers, maxVersion: 'TLSv1.2' });
  const serials = revoked === undefined ? new Set<string>() : serialsIn(revoked);
  try {
    return { options, context: createSecureContext(options), validTo, revoked: serials };
  } catch (cause) {
    const file = identity?.cert ?? ca;
    throw new SynodError('invalid-argument', `${file?.name} ${file?.path}: ${(cause as Error).message}`, { cause });
  }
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

function certificateIn(file: NamedFile, pem: Buffer): X509Certificate {
  try {
    return new X509Certificate(pem);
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
function versionsOf({ identity, ca, revoked }: TlsFiles): string {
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
