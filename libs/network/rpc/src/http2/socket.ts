import { connect, type Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { peerAddress } from '../address';
import { hostNames } from '../host-names';
import { keepAlive } from '../keep-alive';
import type { RpcLimits } from '../limits';
import { identityIn } from '../tls/certified-identity';
import { Http2Connection } from './connection';
import type { Http2Stream, Peer } from './stream';

/** Grace period for the peer to read the remaining data of a closing connection, before the socket is destroyed. */
const FAREWELL_MS = 10_000;
/**
 * Hard limit on output buffered for a stalled peer, in bytes. Exceeding it destroys the socket. Backpressure pauses streams well below this
 * limit.
 */
const UNREAD_BYTES_MAX = 128 * 1024 * 1024;

const NOTHING = Buffer.alloc(0);

/** Limits of a connection. */
export type ConnectionLimits = Pick<RpcLimits, 'keepaliveTimeMs' | 'keepaliveTimeoutMs' | 'connectionStreamsMax'>;

/** Binds an HTTP/2 connection to a socket. All frames from one event-loop turn are written together. */
export class Http2Socket {
  readonly connection: Http2Connection;
  /** Error that broke the connection, if there was one. */
  failure: Error | undefined;
  private ending: NodeJS.Timeout | undefined;

  constructor(
    private readonly socket: Socket,
    /** Handler for each new incoming stream. Undefined on the client side. */
    opened: ((stream: Http2Stream) => void) | undefined,
    limits: ConnectionLimits,
  ) {
    this.connection = new Http2Connection({
      ...(opened === undefined ? {} : { opened }),
      streamsMax: limits.connectionStreamsMax,
      output: () => process.nextTick(() => this.flush()),
      peer: peerOf(socket),
    });
    socket.setNoDelay(true);
    socket.on('error', (error) => (this.failure = error)); // The socket closes after an error.
    socket.on('drain', () => {
      this.connection.heard();
      this.connection.sent(false);
    });
    socket.on('close', () => {
      clearTimeout(this.ending);
      this.connection.lost();
    });
    // The other end may close its direction first, and still wait for answers.
    socket.on('end', () => this.connection.remoteEnded());
    socket.on('data', (chunk: Buffer) => this.connection.receive(chunk));
    socket.resume();
    socket.once('close', keepAlive(this, limits));
  }

  get destroyed(): boolean {
    return this.socket.destroyed;
  }

  get connecting(): boolean {
    return this.socket.connecting;
  }

  onClose(listener: () => void): void {
    this.socket.once('close', listener);
  }

  listen(heard: () => void): void {
    this.connection.listen(heard);
  }

  ping(): void {
    this.connection.ping();
  }

  /** Closes the connection gracefully, once all open streams have finished. */
  close(): void {
    this.connection.close();
  }

  destroy(): void {
    this.socket.destroy();
  }

  private flush(): void {
    const { socket, connection } = this;
    const { chunks, left } = connection.takeOutput();
    if (this.ending !== undefined) return runAll(left); // The last byte is already written.
    const last = chunks.pop();
    if (last !== undefined && !socket.destroyed) {
      if (chunks.length > 0) socket.cork();
      for (const chunk of chunks) socket.write(chunk);
      // A callback costs a tick of its own. A plain socket mostly takes the bytes at once, and then needs none.
      const mayEndAtOnce = chunks.length === 0 && !this.connection.peer.encrypted && socket.writableLength === 0;
      socket.write(last, mayEndAtOnce || left.length === 0 ? undefined : () => runAll(left));
      if (chunks.length > 0) socket.uncork();
      if (mayEndAtOnce && left.length > 0) this.afterWrite(left);
      if (socket.writableLength > UNREAD_BYTES_MAX) socket.destroy();
      connection.sent(socket.writableLength >= socket.writableHighWaterMark);
    } else runAll(left);
    if (!connection.isOver) return;
    socket.end();
    this.ending = setTimeout(() => socket.destroy(), FAREWELL_MS).unref();
  }

  /** Runs callbacks once everything written so far has left. */
  private afterWrite(left: readonly (() => void)[]): void {
    if (this.socket.writableLength === 0) runAll(left);
    else this.socket.write(NOTHING, () => runAll(left));
  }
}

/** Size of one read from a socket, as in Node. */
const READ_BYTES = 64 << 10;
let readBuffer: Buffer | undefined;

/**
 * Opens a plain connection whose reads bypass Node's readable stream, which allocates 64 KiB and schedules a tick for every read. The
 * socket still emits `data`.
 */
export function connectPlain(target: { readonly host: string; readonly port: number }): Socket {
  const buffer = (readBuffer ??= Buffer.allocUnsafeSlow(READ_BYTES));
  const callback = (length: number): boolean => {
    // Messages keep views of their chunk, and the next read overwrites the shared buffer.
    const chunk = Buffer.allocUnsafe(length);
    buffer.copy(chunk, 0, 0, length);
    socket.emit('data', chunk);
    return true;
  };
  const socket = connect({ ...target, lookup: hostNames.lookup, onread: { buffer, callback } });
  return socket;
}

function runAll(functions: readonly (() => void)[]): void {
  for (const run of functions) run();
}

/** Returns information about the peer of a connection. */
export function peerOf(socket: Socket): Peer {
  const encrypted = socket instanceof TLSSocket;
  const certified = encrypted && socket.authorized && !socket.destroyed;
  return { address: addressOf(socket), encrypted, ...(certified ? identityIn(socket.getPeerCertificate()) : {}) };
}

function addressOf({ remoteAddress, remotePort }: Socket): string {
  return remoteAddress === undefined ? 'unknown' : peerAddress(remoteAddress, remotePort ?? 0);
}
