import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { CallCredentials, ChannelCredentials } from '@grpc/grpc-js';
import type { NodeRole } from '@synod/runtime';
import { type Address, parseAddress } from '../address';
import type { TlsMaterial } from './tls-material';

type ConnectorParameters = Parameters<ChannelCredentials['_createSecureConnector']>;
type SecureConnector = ReturnType<ChannelCredentials['_createSecureConnector']>;

/**
 * Channel credentials that support certificate rotation, unlike those built into grpc-js. Each new connection uses the current
 * certificates.
 */
export class RenewedChannelCredentials extends ChannelCredentials {
  constructor(
    private readonly material: TlsMaterial,
    /** Node role that the server's certificate must have; undefined to accept any role. */
    private readonly role: NodeRole | undefined,
  ) {
    super();
  }

  override _isSecure(): boolean {
    return true;
  }

  override _equals(other: ChannelCredentials): boolean {
    return other instanceof RenewedChannelCredentials && other.material === this.material && other.role === this.role;
  }

  override _createSecureConnector(...[target, , callCredentials]: ConnectorParameters): SecureConnector {
    const address = parseAddress(target.path);
    const credentials = callCredentials ?? CallCredentials.createEmpty();
    return {
      connect: async (socket) => ({ socket: await this.secured(socket, address), secure: true }),
      waitForReady: async () => undefined,
      getCallCredentials: () => credentials,
      destroy: () => undefined,
    };
  }

  /** Does a TLS handshake over a connected socket. Fails if the other end's certificate is not valid for the address and the role. */
  private secured(socket: Socket, address: Address): Promise<TLSSocket> {
    return new Promise((resolve, reject) => {
      const secured = this.material.dial({ ...address, socket }, this.role);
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
