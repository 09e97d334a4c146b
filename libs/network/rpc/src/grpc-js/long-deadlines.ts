import type { IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import type { Server } from '@grpc/grpc-js';
import { DEADLINE_MS_MAX } from '../client/built-in-calls';
import { timeoutMs } from '../server/incoming-call';

/** Private method by which a server of grpc-js takes each new stream. */
interface StreamTaker {
  _streamHandler(interceptors: unknown, stream: ServerHttp2Stream, headers: IncomingHttpHeaders): void;
}

/**
 * Hides each `grpc-timeout` of over 24 days from a server that has no connection yet. grpc-js cuts the milliseconds to 32 bits before any
 * interceptor runs, and would end a call with a deadline of 30 days at once.
 * @returns the hidden deadlines, in milliseconds since 1970. `CallGate` enforces them.
 */
export function hideLongDeadlines(server: Server): WeakMap<ServerHttp2Stream, number> {
  const deadlines = new WeakMap<ServerHttp2Stream, number>();
  const taker = server as unknown as StreamTaker;
  const take = taker._streamHandler.bind(server);
  taker._streamHandler = (interceptors, stream, headers) => {
    const ms = timeoutMs(headers['grpc-timeout']) ?? Infinity;
    if (ms > DEADLINE_MS_MAX && ms < Infinity) {
      deadlines.set(stream, Date.now() + ms);
      delete headers['grpc-timeout'];
    }
    take(interceptors, stream, headers);
  };
  return deadlines;
}
