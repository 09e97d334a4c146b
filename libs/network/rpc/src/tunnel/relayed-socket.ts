import { Duplex } from 'node:stream';
import { serviceDefinition } from '@synod/messages';
import type { Http2OutgoingCall } from '../client/outgoing-call';

const { Relay } = serviceDefinition('synod.consensus.v1.Tunnel');

/** Maximum number of bytes in one request. The member relays each request in one slice of its time. */
const PIECE_BYTES_MAX = 32 << 10;

/**
 * Connection to a node whose bytes travel in a call of `Tunnel/Relay`. It has the part of `net.Socket` that TLS and `Http2Socket` use.
 * Invariant `unopened-relays-carry-nothing`: writes wait for `open`, so no request can have taken effect after an earlier failure.
 */
export class RelayedSocket extends Duplex {
  private call: Http2OutgoingCall | undefined;
  /** Write or end that waits for `open`. A stream has at most one in progress. */
  private waiting: ((call: Http2OutgoingCall) => void) | undefined;
  /** Callback of the write in progress. */
  private written: (() => void) | undefined;
  private isOver = false;

  constructor() {
    super({ allowHalfOpen: false });
  }

  get connecting(): boolean {
    return this.call === undefined;
  }

  setNoDelay(): this {
    return this;
  }

  /** Starts to use a call whose member has connected to the node. */
  open(call: Http2OutgoingCall): void {
    if (this.destroyed) return call.cancel();
    this.call = call;
    this.emit('connect');
    this.waiting?.(call);
    this.waiting = undefined;
  }

  receive(data: Buffer): void {
    if (!this.push(data)) this.call?.pause();
  }

  /** Ends the socket after the received bytes, because the node has closed the connection. */
  nodeClosed(): void {
    this.isOver = true;
    this.push(null);
    this.finishWrite();
  }

  override _read(): void {
    this.call?.resume();
  }

  override _writev(chunks: { chunk: Buffer }[], done: () => void): void {
    if (this.isOver) return done();
    const bytes = Buffer.concat(chunks.map(({ chunk }) => chunk));
    this.written = done;
    this.whenOpen((call) => {
      const send = (at: number, left: () => void): void =>
        call.write(Relay.requestSerialize({ data: bytes.subarray(at, at + PIECE_BYTES_MAX) }), left);
      let at = 0;
      for (; at + PIECE_BYTES_MAX < bytes.length; at += PIECE_BYTES_MAX) send(at, ignore);
      send(at, () => this.finishWrite());
    });
  }

  override _final(done: () => void): void {
    this.whenOpen((call) => {
      call.close();
      done();
    });
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.call?.cancel();
    // A TLS socket on top closes only after its last write has ended.
    this.finishWrite();
    done(error);
  }

  private whenOpen(use: (call: Http2OutgoingCall) => void): void {
    if (this.call === undefined) this.waiting = use;
    else use(this.call);
  }

  private finishWrite(): void {
    const { written } = this;
    this.written = undefined;
    written?.();
  }
}

function ignore(): void {
  return undefined;
}
