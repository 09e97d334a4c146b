import type { ServerHttp2Stream } from 'node:http2';
import { type ServerInterceptingCallInterface, status } from '@grpc/grpc-js';
import { failedStatus } from '../error-table';
import { Hold, type Holder, UNCOUNTED_BYTES } from '../memory/byte-budget';
import { MESSAGE_HEADER_BYTES } from '../message-reader';
import type { FinalStatus } from '../server/incoming-call';
import type { Route } from '../server/server-engine';
import { peerOf, trailersOf } from './incoming-call';

/** Number of messages that may wait for room. Flow control lets each client send 64 KiB meanwhile. */
const WAITING_MAX = 512;
/** Largest factor by which deflate shrinks data. */
const DEFLATE_RATIO_MAX = 1_032;
/** Interval at which a waiting message is reported as arriving. */
const WAITING_REPORT_MS = 100;
const NOTHING: Buffer = Buffer.alloc(0);

/** Innermost call of grpc-js, with two private members. The library has no public way to see a message before it has all of it. */
export interface BaseCall extends ServerInterceptingCallInterface {
  readonly stream: ServerHttp2Stream;
  handleDataFrame(data: Buffer): void;
}

/** Stands between a stream and grpc-js. It reads the header of each message, and lets the rest through once the budget has room for it. */
export class Intake implements Holder {
  movedBytes = 0;
  /** See `MessageSink.arriving`. */
  onArriving: (() => void) | undefined;
  private header = NOTHING;
  /** Number of bytes of the admitted message that are still to come. */
  private missingBytes = 0;
  private state: 'open' | 'waiting' | 'closed' = 'open';
  /** Holds of the messages that no handler has received yet, oldest first. A small message has none. */
  private readonly holds: (Hold | undefined)[] = [];
  private readonly pass: (data: Buffer) => void;

  constructor(
    private readonly call: BaseCall,
    private readonly route: Route,
    /** Size at which grpc-js stops decompressing a message. */
    private readonly inflatedBytesMax: number,
  ) {
    this.pass = call.handleDataFrame.bind(call);
    call.handleDataFrame = (data) => this.receive(data);
    call.stream.once('close', () => {
      this.state = 'closed';
      for (const hold of this.holds.splice(0)) hold?.release();
    });
  }

  get peer(): string {
    return peerOf(this.call);
  }

  /** Notes that a handler has received the oldest message. */
  delivered(): void {
    this.holds.shift()?.release();
  }

  reset(): void {
    this.state = 'closed';
    // An error makes Node send INTERNAL_ERROR, and drop what it has not sent.
    this.call.stream.once('error', () => undefined).destroy(new Error('the call was reset'));
  }

  private receive(data: Buffer): void {
    let at = 0;
    while (at < data.length && this.state === 'open') {
      const part = data.subarray(at, at + (this.missingBytes || MESSAGE_HEADER_BYTES - this.header.length));
      at += part.length;
      this.movedBytes += part.length;
      if (this.missingBytes === 0) this.receiveHeader(part);
      else {
        this.missingBytes -= part.length;
        this.pass(part);
      }
    }
    if (this.missingBytes > 0 && this.state !== 'closed') this.onArriving?.();
    if (this.state !== 'waiting') return;
    this.call.stream.pause();
    if (at < data.length) this.call.stream.unshift(data.subarray(at));
  }

  private receiveHeader(part: Buffer): void {
    const header = this.header.length === 0 ? part : Buffer.concat([this.header, part]);
    const isWhole = header.length === MESSAGE_HEADER_BYTES;
    this.header = isWhole ? NOTHING : header;
    if (!isWhole) return;
    const size = header.readUInt32BE(1);
    const { messageBytesMax } = this.route;
    if (size > messageBytesMax) {
      const details = `grpc: received message larger than max (${size} vs. ${messageBytesMax})`;
      return this.refuse({ code: status.RESOURCE_EXHAUSTED, details, metadata: {} });
    }
    this.missingBytes = size;
    this.admit(header[0] === 0 ? size : Math.min(size * DEFLATE_RATIO_MAX, this.inflatedBytesMax));
    this.pass(header);
  }

  private admit(bytes: number): void {
    const { memory, requestStream } = this.route;
    const hold = bytes > UNCOUNTED_BYTES ? new Hold(memory.requests, this) : undefined;
    this.holds.push(hold);
    if (hold === undefined) return;
    if (hold.hasRoom(bytes)) {
      hold.resize(bytes);
      hold.awaitClient();
    } else if (memory.requests.load.waiting < WAITING_MAX) void this.wait(hold, bytes);
    else if (requestStream) this.reset();
    else this.refuse(failedStatus(memory.full, ''));
  }

  private async wait(hold: Hold, bytes: number): Promise<void> {
    this.state = 'waiting';
    const reports = setInterval(() => this.state === 'waiting' && this.onArriving?.(), WAITING_REPORT_MS).unref();
    await hold.reserve(bytes);
    clearInterval(reports);
    if (this.state !== 'waiting') return;
    this.state = 'open';
    hold.awaitClient();
    this.call.stream.resume();
  }

  private refuse({ code, details, metadata }: FinalStatus): void {
    this.state = 'closed';
    this.call.sendStatus({ code, details, metadata: trailersOf(metadata) });
  }
}
