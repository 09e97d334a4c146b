import { status } from '@grpc/grpc-js';
import { SynodError } from '@synod/runtime';
import { HINT_KEY, KIND_KEY, StatusError } from '../error-table';
import { DETAILS_KEY } from '../error-trailers';
import { ErrorCode } from '../http2/frames';
import type { Headers } from '../http2/hpack-decoder';
import type { Http2Stream } from '../http2/stream';
import { framed, MessageReader } from '../message-reader';

/** Result of a call. */
export interface CallEnd {
  readonly code: status;
  readonly details: string;
  /** Whether the call failed because nothing listens at the address. */
  readonly refused: boolean;
  /** Kind of the error, if the server has named one. */
  readonly kind?: string | undefined;
  /** See `SynodError.details`. */
  readonly hint?: string | undefined;
  /** Trailer with the google.rpc.Status, in base64. */
  readonly statusDetails?: string | undefined;
  /** Error of a connection through a tunnel that has never opened. The call had no effect. */
  readonly rejection?: SynodError;
}

/** Event callbacks for an outgoing call. */
export interface CallEvents {
  /** Called when the server has accepted the call. */
  answered(): void;
  message(bytes: Buffer): void;
  /** Called once when the call has ended. Not called after `cancel`. */
  ended(end: CallEnd): void;
}

/** Client side of a bidirectional call. Each gRPC engine has its own implementation. */
export interface OutgoingCall {
  /**
   * Sends a message.
   * @param left callback that runs when the write has completed or failed
   */
  write(message: Uint8Array, left: () => void): void;
  /** Ends the call after all written messages have been sent. */
  close(): void;
  /** Cancels the call immediately. The `ended` callback is not called. */
  cancel(): void;
}

/** Client side of a gRPC call over Synod's built-in HTTP/2 implementation. Source: "gRPC over HTTP2" (doc/PROTOCOL-HTTP2.md). */
export class Http2OutgoingCall implements OutgoingCall {
  private over = false;
  /** Whether the final status has arrived. */
  private isEnding = false;

  constructor(
    private readonly stream: Http2Stream,
    /** Returns the error that broke the connection, if there was one. A `SynodError` becomes the `rejection`. */
    private readonly failure: () => Error | undefined,
    messageBytesMax: number,
    private readonly events: CallEvents,
  ) {
    let reader: MessageReader | undefined;
    const take = (message: Buffer): void => {
      if (!this.over) events.message(message);
    };
    stream.receive({
      headers: (headers) => {
        if (headers.get('grpc-status') !== undefined) return this.endBy(headers);
        if (reader !== undefined) return; // Trailers without a status.
        if (headers.get(':status') !== '200') return this.fail(status.UNKNOWN, `HTTP status ${headers.get(':status')}`);
        reader = new MessageReader(messageBytesMax, headers.get('grpc-encoding') ?? 'identity', { trusting: true });
        events.answered();
      },
      data: (chunk) => {
        try {
          reader?.push(chunk, take);
        } catch (error) {
          if (!(error instanceof StatusError)) throw error;
          this.fail(error.code, error.details);
        }
      },
      ended: () => {
        this.brokeOff();
        stream.end(NOTHING);
      },
    });
    stream.onClosed(() => this.brokeOff());
  }

  write(message: Uint8Array, left: () => void): void {
    if (!this.over) this.stream.write(framed(message), left);
  }

  close(): void {
    this.stream.end(NOTHING);
  }

  cancel(): void {
    this.over = true;
    this.stream.reset(ErrorCode.cancel);
  }

  /** Stops the delivery of messages after those of the present chunk. Flow control then soon blocks the server. */
  pause(): void {
    if (!this.isEnding) this.stream.pause();
  }

  resume(): void {
    this.stream.resume();
  }

  /** Calls `listener` when the stream has closed, also after `cancel`. */
  onClosed(listener: () => void): void {
    this.stream.onClosed(listener);
  }

  /** Cancels the call, and reports the given status as its end. */
  fail(code: status, details: string): void {
    this.end({ code, details, refused: false });
    this.stream.reset(ErrorCode.cancel);
  }

  private endBy(headers: Headers): void {
    // The status passes flow control, but must not overtake the messages that a pause has held back.
    this.isEnding = true;
    this.stream.resume();
    const code = Number(headers.get('grpc-status'));
    this.end({
      code: code in status ? code : status.UNKNOWN,
      details: decoded(headers.get('grpc-message') ?? ''),
      refused: false,
      kind: headers.get(KIND_KEY),
      hint: headers.get(HINT_KEY),
      statusDetails: headers.get(DETAILS_KEY),
    });
    this.stream.end(NOTHING); // Nothing more is said to a server that has ended the call, or the stream would stay half open.
  }

  /** Ends the call with UNAVAILABLE if it is still open. */
  private brokeOff(): void {
    if (this.over) return;
    const cause = this.failure() as NodeJS.ErrnoException | undefined;
    const { errorCode } = this.stream;
    const reset =
      errorCode === undefined ? 'the connection was lost' : `the server broke the stream off (error ${errorCode})`;
    this.end({
      code: status.UNAVAILABLE,
      details: cause === undefined ? reset : messageOf(cause),
      refused: cause !== undefined && isRefusal(cause),
      ...(cause instanceof SynodError && { rejection: cause }),
    });
  }

  private end(end: CallEnd): void {
    if (this.over) return;
    this.over = true;
    this.events.ended(end);
  }
}

const NOTHING = Buffer.alloc(0);
/** Errors of an attempt in an address family that this machine lacks. */
const NO_ROUTE = ['ENETUNREACH', 'EADDRNOTAVAIL', 'EAFNOSUPPORT'];

/** Returns the errors of all connection attempts, one for each address of the host. */
function attemptsOf(error: Error): readonly NodeJS.ErrnoException[] {
  return error instanceof AggregateError ? (error.errors as NodeJS.ErrnoException[]) : [error];
}

function messageOf(error: Error): string {
  return attemptsOf(error)
    .map(({ message }) => message)
    .join(', ');
}

/** Reports whether the connection failed because nothing listens at any of the addresses that this machine has a route to. */
function isRefusal(error: Error): boolean {
  const routed = attemptsOf(error).filter(({ code = '' }) => !NO_ROUTE.includes(code));
  return routed.length > 0 && routed.every(({ syscall, code }) => syscall === 'connect' && code === 'ECONNREFUSED');
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text; // As the protocol wants: what is not decodable is shown as it came.
  }
}
