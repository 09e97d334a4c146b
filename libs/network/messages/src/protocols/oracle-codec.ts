import { leadToWire, withRound } from '../storage/attestation';
import type { consensusV1 } from '../gen/types';
import { responseCodec, withTraceparent } from './exchange';
import { withFastPath } from '../protobuf/fast-path';
import * as fastRequests from '../gen/fast/timestamp-requests';
import * as fastResponses from '../gen/fast/timestamps';
import { messageCodec } from '../protobuf/message-codec';
import { CLIENT_METHODS } from '../methods/client-methods';
import type { DeclaredProtocol } from '../requests/declaration';
import { ORACLE_REQUESTS } from '../requests/tables';
import { required } from '../protobuf/required';
import { unreachable } from '@synod/invariant';
import type { TimestampRequest, TimestampResponse } from '../requests/oracle';
import type { ErrorResponse, Numbered } from '@synod/runtime';
import { errorFromWire, errorToWire } from './wire';
import { wireInt64 } from '../protobuf/wire-int64';
import { WireError } from '../protobuf/wire-error';

export type OracleProtocol = DeclaredProtocol<TimestampRequest, TimestampResponse>;

/** Returns the protocol (name and codecs) for requests to the timestamp oracle. */
export function oracleProtocol(): OracleProtocol {
  const { up, down, ...rest } = generalOracleProtocol();
  return { ...rest, up: withFastPath(up, fastRequests), down: withFastPath(down, fastResponses) };
}

/** Returns the same protocol with the codecs that protobufjs generates, which know every message. */
export function generalOracleProtocol(): OracleProtocol {
  const up = messageCodec('synod.consensus.v1.ExchangeRequest');
  const toWire = withTraceparent(({ id, body }: Numbered<TimestampRequest>) =>
    body.kind === 'attest' ? { id, attest: true } : { id, count: body.count, ...(body.attested && { attested: true }) },
  );
  return {
    name: '/synod.consensus.v1.TimestampOracle/Exchange',
    requests: ORACLE_REQUESTS,
    upBytesMax: CLIENT_METHODS['synod.consensus.v1.TimestampOracle'].Exchange.requestBytesMax,
    up: {
      encode: (batch) => up.encode({ requests: batch.map(toWire) }),
      decode: (bytes) =>
        up.decode(bytes).requests.map(({ id, count, attested, attest, traceparent }) => ({
          id,
          body: attest ? { kind: 'attest' } : { kind: 'timestamps', count, attested: attested || undefined },
          traceparent: traceparent || undefined,
        })),
    },
    down: responseCodec(messageCodec('synod.consensus.v1.ExchangeResponse'), responseToWire, responseFromWire),
  };
}

function responseToWire({ id, body }: Numbered<TimestampResponse | ErrorResponse>): consensusV1.TimestampsResponse {
  switch (body.kind) {
    case 'timestamps': {
      const { first, count, lead, aheadMs } = body;
      const ahead = aheadMs === undefined ? {} : { aheadMs };
      return { id, timestamps: { first: wireInt64(first), count, ...leadToWire(lead), ...ahead } };
    }
    case 'attestation':
      return { id, attestation: body };
    case 'error':
      return { id, error: errorToWire(body.error) };
  }
}

function responseFromWire(message: consensusV1.TimestampsResponse__Output): TimestampResponse {
  switch (message.outcome) {
    case 'timestamps': {
      const { first, count, lead, aheadMs } = required(message.timestamps, 'timestamps');
      const ahead = aheadMs === undefined ? {} : { aheadMs: Number(aheadMs) };
      return {
        kind: 'timestamps',
        first: BigInt(first),
        count,
        lead: lead === null ? undefined : withRound(lead),
        ...ahead,
      };
    }
    case 'attestation':
      return { kind: 'attestation', ...withRound(required(message.attestation, 'attestation')) };
    case 'error':
      return { kind: 'error', error: errorFromWire(message.error) };
    case undefined:
      throw new WireError('the oracle response has no outcome that this release knows');
    default:
      return unreachable(message.outcome);
  }
}
