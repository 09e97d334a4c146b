import type { Socket } from 'node:net';
import type { Server, TLSSocket } from 'node:tls';
import { Handshakes } from './handshakes';
import type { TlsMaterial } from './tls-material';

/** Maximum number of unfinished handshakes on one port. Each holds a file descriptor and the buffers of OpenSSL. */
export const HANDSHAKES_MAX = 1_024;

/**
 * Adds certificate reloading, handshake limits and client checks to a TLS server. The server must have been created with
 * `tls.serverOptions`.
 * A rejected client's socket is destroyed before other `secureConnection` listeners run.
 */
export function guardServer<S extends Server>(server: S, tls: TlsMaterial): S {
  const handshakes = new Handshakes<Socket>(HANDSHAKES_MAX);
  const refuse = (socket: Socket, reason: string): void => {
    tls.refusals.note('handshake', { from: socket.remoteAddress, reason });
    socket.destroy();
  };
  server.on('connection', (socket: Socket) => {
    const { remoteAddress, remotePort, localAddress } = socket;
    socket.once('close', () => handshakes.end({ remoteAddress, remotePort, localAddress }));
    const evicted = handshakes.begin(socket);
    if (evicted !== undefined) refuse(evicted, `more than ${HANDSHAKES_MAX} handshakes are unfinished`);
  });
  server.prependListener('tlsClientError', ({ code, message }: NodeJS.ErrnoException, socket: TLSSocket) => {
    // Probes connect and hang up all the time. They are not worth a line.
    if (code !== 'ECONNRESET') refuse(socket, code ?? message);
  });
  server.prependListener('secureConnection', (socket: TLSSocket) => {
    handshakes.end(socket);
    tls.checkClient(socket);
  });
  return server.once(
    'close',
    tls.onChange((options) => server.setSecureContext(options)),
  );
}
