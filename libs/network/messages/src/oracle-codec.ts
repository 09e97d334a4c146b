import type { consensusV1 } from './gen/types';
import { type DirectCoding, readMessages, withDirectCoding, writeMessages } from './direct-codec';
import { messageCodec } from './message-codec';
import { required } from './required';
import { unreachable } from '@synod/invariant';
import type { TimestampRequest, TimestampResponse } from './oracle';
import type { ErrorResponse, Numbered, RequestProtocol } from '@synod/runtime';
import { errorFromWire, errorToWire, withTraceparent } from './wire';
import { wireInt64 } from './wire-int64';
import type { WireReader } from './wire-reader';
import type { WireWriter } from './wire-writer';

export type OracleProtocol = RequestProtocol<TimestampRequest, TimestampResponse>;

type Request = Numbered<TimestampRequest>;
type Response = Numbered<TimestampResponse | ErrorResponse>;

const UNTRACED_REQUESTS: DirectCoding<Request> = {
  covers: ({ traceparent }) => traceparent === undefined,
  write: (writer, batch) => writeMessages(writer, batch, writeRequest),
  read: (reader) => readMessages(reader, readRequest),
};

const ISSUED_TIMESTAMPS: DirectCoding<Response> = {
  covers: ({ body }) => body.kind === 'timestamps',
  write: (writer, batch) => writeMessages(writer, batch, writeIssued),
  read: (reader) => readMessages(reader, readIssued),
};

/** Returns the protocol (name and codecs) for requests to the timestamp oracle. */
export function oracleProtocol(): OracleProtocol {
  const { up, down, ...rest } = generatedOracleProtocol();
  return { ...rest, up: withDirectCoding(up, UNTRACED_REQUESTS), down: withDirectCoding(down, ISSUED_TIMESTAMPS) };
}

/** Returns the same protocol with the codecs that protobufjs generates, which know every message. */
export function generatedOracleProtocol(): OracleProtocol {
  const up = messageCodec('synod.consensus.v1.ExchangeRequest');
  const down = messageCodec('synod.consensus.v1.ExchangeResponse');
  const toWire = withTraceparent(({ id, body }: Numbered<TimestampRequest>) => ({ id, count: body.count }));
  return {
    name: '/synod.consensus.v1.TimestampOracle/Exchange',
    // Clients split their batches at this size.
    upBytesMax: 1024 * 1024,
    up: {
      encode: (batch) => up.encode({ requests: batch.map(toWire) }),
      decode: (bytes) =>
        up.decode(bytes).requests.map(({ id, count, traceparent }) => ({
          id,
          body: { kind: 'timestamps', count },
          traceparent: traceparent || undefined,
        })),
    },
    down: {
      encode: (batch) => down.encode({ responses: batch.map(responseToWire) }),
      decode: (bytes) =>
        down.decode(bytes).responses.map((message) => ({ id: message.id, body: responseFromWire(message) })),
    },
  };
}

function writeRequest(writer: WireWriter, { id, body }: Request): void {
  writer.number(1, id >>> 0).number(2, body.count >>> 0);
}

function readRequest(reader: WireReader): Request {
  const id = reader.number(1) >>> 0;
  return { id, body: { kind: 'timestamps', count: reader.number(2) >>> 0 }, traceparent: undefined };
}

function writeIssued(writer: WireWriter, { id, body }: Response): void {
  writer.number(1, id >>> 0);
  if (body.kind === 'timestamps') writer.delimited(2).fork().bigint(1, body.first).number(2, body.count).ldelim();
}

function readIssued(reader: WireReader): Response | undefined {
  const id = reader.number(1) >>> 0;
  const issued = reader.delimited(2);
  if (issued === undefined) return undefined;
  const body = { kind: 'timestamps', first: issued.bigint(1), count: issued.number(2) >>> 0 } as const;
  return issued.isAtEnd ? { id, body } : undefined;
}

function responseToWire({ id, body }: Numbered<TimestampResponse | ErrorResponse>): consensusV1.TimestampsResponse {
  switch (body.kind) {
    case 'timestamps':
      return { id, timestamps: { first: wireInt64(body.first), count: body.count } };
    case 'error':
      return { id, error: errorToWire(body.error) };
  }
}

function responseFromWire(message: consensusV1.TimestampsResponse__Output): TimestampResponse {
  switch (message.outcome) {
    case 'timestamps': {
      const { first, count } = required(message.timestamps, 'timestamps');
      return { kind: 'timestamps', first: BigInt(first), count };
    }
    case 'error':
      return { kind: 'error', error: errorFromWire(message.error) };
    case undefined:
      throw new TypeError('the oracle response has no outcome that this release knows');
    default:
      return unreachable(message.outcome);
  }
}
