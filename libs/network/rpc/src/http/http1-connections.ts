import { createServer, type Server } from 'node:http';
import type { Socket } from 'node:net';
import { Http1Exchange, type ServeHttp } from './http-exchange';
import { PREFACE } from '../http2/frames';
import { acceptedConnections } from '../accepted/accepted-connections';

/** Time that a client has to send the headers of its request. */
const PATIENCE_MS = 10_000;

/**
 * Serves HTTP/1.1 connections on an HTTP/2 port, for clients such as health probes that do not support HTTP/2. Each connection serves one
 * request.
 */
export class Http1Connections {
  private readonly server: Server;
  /** Open connections, with their time limits. */
  private readonly sockets = new Map<Socket, NodeJS.Timeout>();

  constructor(serve: ServeHttp) {
    this.server = createServer((request, response) => {
      clearTimeout(this.sockets.get(request.socket));
      response.setHeader('connection', 'close');
      serve(new Http1Exchange(request, response));
    });
    acceptedConnections.followRequests(this.server);
  }

  /** Serves a connection if its first bytes are HTTP/1.1. Otherwise calls `serveHttp2`. */
  serveUnlessHttp2(socket: Socket, serveHttp2: (socket: Socket) => void): void {
    const release = this.hold(socket);
    socket.once('data', (first: Buffer) => {
      socket.pause();
      socket.unshift(first);
      if (beginsPreface(first)) {
        release();
        return serveHttp2(socket);
      }
      this.server.emit('connection', socket);
      socket.resume();
    });
  }

  /** Waits until all open connections are closed. */
  async close(): Promise<void> {
    await Promise.all(
      [...this.sockets.keys()].map((socket) => new Promise((resolve) => socket.once('close', resolve))),
    );
  }

  /**
   * Starts a timer that closes the connection when it fires.
   * @returns function that cancels the timer
   */
  private hold(socket: Socket): () => void {
    const limit = setTimeout(() => socket.destroy(), PATIENCE_MS);
    const release = (): void => {
      clearTimeout(limit);
      this.sockets.delete(socket);
    };
    this.sockets.set(socket, limit);
    socket.on('error', ignored);
    socket.once('close', release);
    return release;
  }
}

function beginsPreface(first: Buffer): boolean {
  const length = Math.min(first.length, PREFACE.length);
  return PREFACE.subarray(0, length).equals(first.subarray(0, length));
}

/** Ignores a connection error. No handling is needed, because the connection closes after an error anyway. */
function ignored(): void {}
