import type { Socket } from 'node:net';
import { isIP } from 'node:net';
import { connect, type TLSSocket } from 'node:tls';
import { CallCredentials, ChannelCredentials } from '@grpc/grpc-js';
import { parseAddress } from './address';
import type { TlsMaterial } from './tls-files';

type ConnectorParameters = Parameters<ChannelCredentials['_createSecureConnector']>;
type SecureConnector = ReturnType<ChannelCredentials['_createSecureConnector']>;

/**
 * Channel credentials that support certificate rotation, unlike those built into grpc-js. Each new connection uses the current
 * certificates.
 */
export class RenewedChannelCredentials extends ChannelCredentials {
  constructor(private readonly material: TlsMaterial) {
    super();
  }

  override _isSecure(): boolean {
    return true;
  }

  override _equals(other: ChannelCredentials): boolean {
    return other instanceof RenewedChannelCredentials && other.material === this.material;
  }

  override _createSecureConnector(...[target, , callCredentials]: ConnectorParameters): SecureConnector {
    const { host } = parseAddress(target.path);
    const credentials = callCredentials ?? CallCredentials.createEmpty();
    return {
      connect: async (socket) => ({ socket: await this.secured(socket, host), secure: true }),
      waitForReady: async () => undefined,
      getCallCredentials: () => credentials,
      destroy: () => undefined,
    };
  }

  /** Does a TLS handshake over a connected socket. Fails if the other end's certificate is not valid for `host`. */
  private secured(socket: Socket, host: string): Promise<TLSSocket> {
    return new Promise((resolve, reject) => {
      // TLS does not allow IP addresses as server names (RFC 6066, §3). The certificate is still checked for the address.
      const servername = isIP(host) === 0 ? host : '';
      const secured = connect({ socket, ...this.material.dialOptions, host, servername, ALPNProtocols: ['h2'] });
      const closed = (): void => reject(new Error('the connection was closed during the handshake'));
      secured.once('error', reject);
      secured.once('close', closed);
      secured.once('secureConnect', () => {
        secured.off('error', reject);
        secured.off('close', closed);
        resolve(secured);
      });
    });
  }
}
