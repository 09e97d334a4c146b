import type { X509Certificate } from 'node:crypto';
import { isIP, type Socket } from 'node:net';
import {
  checkServerIdentity,
  connect,
  type DetailedPeerCertificate,
  type PeerCertificate,
  type SecureContextOptions,
  type TlsOptions,
  type TLSSocket,
} from 'node:tls';
import { conceal, type Log, type NodeRole, RefusalLog, systemClock } from '@synod/runtime';
import { type Address, formatAddress } from '../address';
import { hostNames } from '../host-names';
import { chainOf, expiryMsOf, leadsTo } from './certificate-chain';
import { describeIdentity, identityIn } from './certified-identity';
import { roleServing } from './server-roles';
import { load, type Loaded, type TlsFiles, versionsOf } from './tls-files';

/** Interval between checks for changed certificate files and for connections with expired certificates. */
const LOOK_MS = 1_000;
/** Time limit for a client's TLS handshake. */
export const HANDSHAKE_MS = 10_000;
const UNTRUSTED = 'the authority of the certificate is no longer trusted';

/** Certificate chain that the peer of an open connection has presented. */
interface Presented {
  readonly chain: readonly X509Certificate[];
  readonly expiryMs: number;
}

/**
 * Certificates that can be renewed while they are in use. When the files change, new connections use the new certificates. If the new files
 * cannot be used, the old certificates stay in use.
 */
export class TlsMaterial {
  static {
    conceal(this, 'TlsMaterial');
  }

  private current: Loaded;
  /** Fingerprint of the TLS files that are currently loaded. */
  private loaded: string;
  /** Fingerprint of the files that last failed to load. Used to avoid repeating the same warning. */
  private unusable: string | undefined;
  /**
   * Open connections of a secure cluster. Each is closed when its certificate becomes invalid (invariant
   * `connection-ends-with-certificate`).
   */
  private readonly connections = new Map<TLSSocket, Presented>();
  private readonly listeners = new Set<(options: SecureContextOptions) => void>();
  private readonly looking: NodeJS.Timeout;

  /**
   * Loads the certificates.
   * @throws {SynodError} `invalid-argument` if the files cannot be used; the message names the setting
   */
  constructor(
    private readonly files: TlsFiles,
    private readonly log: Log,
    readonly refusals = new RefusalLog(log, systemClock),
  ) {
    this.loaded = versionsOf(files);
    this.current = load(files);
    this.looking = setInterval(() => this.look(), LOOK_MS);
    this.looking.unref();
  }

  /** Whether the certificates belong to a secure cluster. */
  get isCluster(): boolean {
    return this.files.cluster !== undefined;
  }

  /** Expiry of the certificate in use or of its authority, whichever comes first, in milliseconds since 1970. */
  get expiryMs(): number {
    return this.current.expiryMs;
  }

  /** Options for a TLS server. The server must then be passed to `guardServer`. */
  get serverOptions(): TlsOptions {
    const requestCert = this.files.ca !== undefined;
    // Node.js cannot make a certificate optional and still reject invalid ones. In a secure cluster, `checkClient` rejects them.
    const rejectUnauthorized = requestCert && !this.isCluster;
    return { ...this.current.options, requestCert, rejectUnauthorized, handshakeTimeout: HANDSHAKE_MS };
  }

  /** Returns the role that a server's certificate must have to serve the method at `path`; undefined if any role is accepted. */
  serverRole(path: string): NodeRole | undefined {
    return this.isCluster ? (this.peerRole ?? roleServing(path)) : undefined;
  }

  /**
   * Opens an HTTP/2 connection. No data is sent unless the server's certificate is valid for the host and the role.
   * @param target address of the server, and optionally a socket that is already connected to the server
   */
  dial(target: Address & { readonly socket?: Socket }, role: NodeRole | undefined): TLSSocket {
    const socket: TLSSocket = connect({
      ...target,
      lookup: hostNames.lookup,
      // TLS does not allow IP addresses as server names (RFC 6066, §3). The certificate is still checked for the address.
      ...(isIP(target.host) === 0 && { servername: target.host }),
      ALPNProtocols: ['h2'],
      secureContext: this.current.context,
      rejectUnauthorized: this.files.acceptsAnyServer !== true,
      checkServerIdentity: (host, certificate) => {
        const objection = this.admit(socket, certificate as DetailedPeerCertificate, role);
        const mismatch = this.isForwardedMember(target, certificate)
          ? undefined
          : checkServerIdentity(host, certificate);
        return mismatch ?? (objection === undefined ? undefined : new Error(objection));
      },
    });
    return socket.once('error', () => {
      if (!socket.authorizationError || this.files.acceptsAnyServer === true) return;
      this.refusals.note('server-certificate', {
        server: formatAddress(target),
        reason: String(socket.authorizationError),
      });
    });
  }

  /** Checks a client after the handshake. Closes the connection if the client is refused. */
  checkClient(socket: TLSSocket): void {
    const reason = this.objectionToClient(socket);
    if (reason !== undefined) this.refuse(socket, reason);
  }

  /**
   * Calls `listener` after each successful reload of the certificates.
   * @returns function that removes the listener
   */
  onChange(listener: (options: SecureContextOptions) => void): () => void {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }

  /** Loads changed certificates now. In a secure cluster, also closes connections whose certificates are no longer valid. */
  look(): void {
    const reloaded = this.reload();
    const nowMs = Date.now();
    for (const [socket, { chain, expiryMs }] of this.connections) {
      if (nowMs > expiryMs) this.refuse(socket, 'the certificate of an open connection has expired');
      else if (reloaded && !leadsTo(this.current.authorities, chain)) this.refuse(socket, UNTRUSTED);
    }
  }

  close(): void {
    clearInterval(this.looking);
    this.listeners.clear();
  }

  /** Node role that a peer's certificate must have. Defined only for a peer port. */
  private get peerRole(): NodeRole | undefined {
    const { cluster } = this.files;
    return cluster?.port === 'peer' ? cluster.node?.role : undefined;
  }

  /** Only a secure cluster has an authority of its own. Another authority may also certify the members of strangers. */
  private isForwardedMember(target: Address, certificate: PeerCertificate): boolean {
    const isForwarded = this.isCluster && this.files.forwarded?.includes(formatAddress(target)) === true;
    return isForwarded && identityIn(certificate).node?.role === 'consensus';
  }

  /** Loads the files if they have changed. Returns whether new certificates are in use. */
  private reload(): boolean {
    const versions = versionsOf(this.files);
    if (versions === this.loaded) return false;
    try {
      this.current = load(this.files);
    } catch (error) {
      // The next look tries again, because a certificate that is not yet valid becomes valid without a change.
      if (versions !== this.unusable) {
        this.log.warn('changed certificates cannot be used; those from before stay in use', {
          reason: (error as Error).message,
        });
      }
      this.unusable = versions;
      return false;
    }
    this.loaded = versions;
    this.log.info('changed certificates are in use', { validTo: this.current.validTo });
    for (const listener of this.listeners) listener(this.current.options);
    return true;
  }

  private objectionToClient(socket: TLSSocket): string | undefined {
    if (this.files.ca === undefined) return undefined;
    const certificate = socket.getPeerCertificate(true);
    // Node.js returns an empty object if there is no certificate.
    if (certificate.raw === undefined) {
      return this.files.cluster?.port === 'client' ? undefined : 'this port requires a certificate';
    }
    return socket.authorized ? this.admit(socket, certificate, this.peerRole) : String(socket.authorizationError);
  }

  /**
   * Checks the name, role and revocation of a certificate that has passed the handshake. In a secure cluster, also tracks the connection,
   * to close it when the certificate becomes invalid.
   * @returns the reason to refuse the certificate, or undefined if it is acceptable
   */
  private admit(
    socket: TLSSocket,
    certificate: DetailedPeerCertificate,
    role: NodeRole | undefined,
  ): string | undefined {
    const { requiredName } = this.files;
    if (requiredName !== undefined) {
      const { kind, name: first, alternatives = [] } = requiredName;
      const names = [first, ...alternatives];
      if (!names.some((name) => hasName(certificate, { kind, name }))) {
        return `the certificate is not for ${names.join(' or ')}`;
      }
    }
    const holder = identityIn(certificate);
    if (role !== undefined && holder.node?.role !== role) {
      return `the certificate is for ${describeIdentity(holder)}, but a ${role} node is required`;
    }
    const chain = chainOf(certificate);
    const revoked = chain.find(({ serialNumber }) => this.current.revoked.has(serialNumber));
    if (revoked !== undefined) return `certificate ${revoked.serialNumber} is revoked`;
    if (!this.isCluster) return undefined;
    // The handshake may have begun before the authority was removed.
    if (!leadsTo(this.current.authorities, chain)) return UNTRUSTED;
    this.connections.set(socket, { chain, expiryMs: expiryMsOf(chain) });
    socket.once('close', () => this.connections.delete(socket));
    return undefined;
  }

  private refuse(socket: TLSSocket, reason: string): void {
    this.refusals.note('certificate', { from: socket.remoteAddress, reason });
    socket.destroy();
  }
}

function hasName(certificate: DetailedPeerCertificate, { kind, name }: NonNullable<TlsFiles['requiredName']>): boolean {
  if (kind === 'common-name') return certificate.subject?.CN === name;
  // Without alternative names, Node.js would accept the common name.
  return certificate.subjectaltname !== undefined && checkServerIdentity(name, certificate) === undefined;
}
