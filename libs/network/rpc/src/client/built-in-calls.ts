import { Metadata, status } from '@grpc/grpc-js';
import { type CallOptions, type NodeRole, onAbort, SynodError } from '@synod/runtime';
import { callError, HINT_KEY, KIND_KEY } from '../error-table';
import { DETAILS_KEY } from '../error-trailers';
import type { TlsMaterial } from '../tls/tls-material';
import { currentTraceId, LOG_ID_KEY } from '../trace';
import type { Http2Dialler } from './http2-dialler';
import type { CallEnd, CallEvents, Http2OutgoingCall } from './outgoing-call';

export type TimedOptions = CallOptions & { readonly deadlineMs?: number };

/** Longest time limit that a timer of Node can hold, about 24 days. A call with a longer limit is sent without one. */
export const DEADLINE_MS_MAX = 2 ** 31 - 1;
/** Largest number in the header `grpc-timeout`. */
const TIMEOUT_MAX = 99_999_999;

/** Method at a server. */
export interface Destination {
  readonly address: string;
  /** `/package.Service/Method` */
  readonly path: string;
  /** Certificates; undefined for an unencrypted connection. */
  readonly tls: TlsMaterial | undefined;
  /** See `CallOptions.serverRole`. */
  readonly serverRole?: NodeRole | undefined;
}

/** Calls with time limits and signals on the built-in engine. A tunnel needs them, because grpc-js opens its TCP connections itself. */
export class BuiltInCalls {
  constructor(readonly dialler: Http2Dialler) {}

  /** Returns the single response. Throws the errors of `Channels.callUnary`. */
  async unary(to: Destination, request: Buffer, options: TimedOptions): Promise<Buffer> {
    let answer: Buffer | undefined;
    for await (const bytes of this.serverStream(to, request, options)) answer = bytes;
    if (answer === undefined)
      throw new SynodError('outcome-unknown', `${to.address} ended ${to.path} without an answer`);
    return answer;
  }

  /** Yields the responses, with backpressure. Ending the iteration early cancels the call. */
  async *serverStream(
    to: Destination,
    request: Buffer,
    options: TimedOptions,
  ): AsyncGenerator<Buffer, void, undefined> {
    const waiting: Buffer[] = [];
    let end: CallEnd | undefined;
    let wake = (): void => undefined;
    const call = this.open(to, options, {
      answered: () => undefined,
      message: (bytes) => {
        waiting.push(bytes);
        call.pause();
        wake();
      },
      ended: (final) => {
        end = final;
        wake();
      },
    });
    try {
      call.write(request, () => undefined);
      call.close();
      while (waiting.length > 0 || end === undefined) {
        const bytes = waiting.shift();
        if (bytes !== undefined) yield bytes;
        else
          await new Promise<void>((resolve) => {
            wake = resolve;
            call.resume();
          });
      }
      const error = errorOf(end, to.address, options);
      if (error !== undefined) throw error;
    } finally {
      call.cancel();
    }
  }

  /** Opens a call that also ends at its time limit and at its signal. */
  open({ address, path, tls, serverRole }: Destination, options: TimedOptions, events: CallEvents): Http2OutgoingCall {
    const { deadlineMs = Infinity, signal, metadata } = options;
    const isTimed = deadlineMs <= DEADLINE_MS_MAX;
    const traceId = currentTraceId();
    const headers = {
      ...(isTimed && { 'grpc-timeout': timeoutHeader(deadlineMs) }),
      ...(traceId !== undefined && { [LOG_ID_KEY]: traceId }),
      ...metadata,
    };
    const call = this.dialler.open(address, path, tls, events, headers, '', serverRole);
    const late = (): void => call.fail(status.DEADLINE_EXCEEDED, `Deadline exceeded after ${deadlineMs} ms`);
    const timer = isTimed ? setTimeout(late, deadlineMs) : undefined;
    const cancelAbort = onAbort(signal, () => call.fail(status.CANCELLED, 'Cancelled on client'));
    call.onClosed(() => {
      clearTimeout(timer);
      cancelAbort();
    });
    return call;
  }
}

/** Returns the error with which a call has ended; undefined after a success. */
export function errorOf(end: CallEnd, address: string, { idempotent = false }: CallOptions): SynodError | undefined {
  const { code, details, kind, hint, statusDetails, rejection } = end;
  if (code === status.OK) return undefined;
  const trailers = {
    ...(kind !== undefined && { [KIND_KEY]: kind }),
    ...(hint !== undefined && { [HINT_KEY]: hint }),
    ...(statusDetails !== undefined && { [DETAILS_KEY]: statusDetails }),
  };
  return (
    rejection ?? callError({ code, details, metadata: Metadata.fromHttp2Headers(trailers) }, address, { idempotent })
  );
}

function timeoutHeader(ms: number): string {
  return ms <= TIMEOUT_MAX ? `${Math.ceil(ms)}m` : `${Math.ceil(ms / 1_000)}S`;
}
