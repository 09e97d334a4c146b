import { InvariantViolation } from '@synod/invariant';
import { type ErrorKind, SynodError } from '@synod/runtime';
import { status, type Metadata, type StatusObject } from '@grpc/grpc-js';
import { DETAILS_KEY, detailsIn, errorInfoOf, fittedMessage, withErrorInfo } from './error-trailers';

/** gRPC status for each error kind. A missing kind causes a compile error. */
export const STATUS_OF = {
  'invalid-argument': status.INVALID_ARGUMENT,
  'not-found': status.NOT_FOUND,
  'already-exists': status.ALREADY_EXISTS,
  'failed-precondition': status.FAILED_PRECONDITION,
  unauthenticated: status.UNAUTHENTICATED,
  'permission-denied': status.PERMISSION_DENIED,
  conflict: status.ABORTED,
  busy: status.ABORTED,
  'not-leader': status.FAILED_PRECONDITION,
  expired: status.OUT_OF_RANGE,
  'wrong-shard': status.FAILED_PRECONDITION,
  unavailable: status.UNAVAILABLE,
  overloaded: status.RESOURCE_EXHAUSTED,
  'no-space': status.RESOURCE_EXHAUSTED,
  disputed: status.FAILED_PRECONDITION,
  'outcome-unknown': status.UNKNOWN,
  corrupt: status.DATA_LOSS,
  unimplemented: status.UNIMPLEMENTED,
} satisfies Record<ErrorKind, status>;

/** Name of the gRPC trailer that contains the error kind. The gRPC status is not enough, because several kinds share a status. */
export const KIND_KEY = 'synod-error-kind';
/** Name of the gRPC trailer that contains the field `hint` of a `SynodError`. */
export const HINT_KEY = 'synod-hint';
/** Length of the longest host name with a port. */
const HINT_LENGTH_MAX = 260;

/** Error with an exact gRPC status and text, for APIs that prescribe both, such as etcd's. All other code throws `SynodError`. */
export class StatusError extends Error {
  constructor(
    readonly code: status,
    /** Error text, which the client receives unchanged. */
    readonly details: string,
  ) {
    super(details);
    this.name = 'StatusError';
  }
}

/** gRPC status of a failed call. */
export interface FailedStatus {
  readonly code: status;
  readonly details: string;
  /** Additional gRPC trailers for the client. */
  readonly metadata: Readonly<Record<string, string>>;
  /** Whether the error indicates a server bug. If so, the error text is hidden from the client. */
  readonly bug: boolean;
}

/** Statuses of errors that were sent before. The refused calls of a flood share one error, which is encoded only once. */
const statuses = new WeakMap<SynodError, FailedStatus>();

/**
 * Returns the gRPC status for an error. If the error is a bug, the status contains the trace id, but no stack trace or internal details.
 * @param method path of the call. A `StatusError` gets an ErrorInfo only in Synod's own services.
 */
export function failedStatus(error: unknown, traceId: string, method = ''): FailedStatus {
  if (error instanceof SynodError) return statuses.get(error) ?? newStatusOf(error);
  if (error instanceof StatusError) {
    const { code, details } = error;
    if (!method.startsWith('/synod.')) return { code, details: fittedMessage(details), metadata: {}, bug: false };
    const info = errorInfoOf({ kind: kindOfStatus(code, details, false), details: {} });
    return { code, ...withErrorInfo(code, details, info), bug: false };
  }
  const fault = error instanceof InvariantViolation ? 'a broken invariant' : 'an internal error';
  const message = `${fault}; the server's log has it under trace id ${traceId}`;
  const code = status.INTERNAL;
  return { code, ...withErrorInfo(code, message, { reason: 'INTERNAL', metadata: {} }), bug: true };
}

function newStatusOf(error: SynodError): FailedStatus {
  const code = STATUS_OF[error.kind];
  const { details, metadata } = withErrorInfo(code, error.message, errorInfoOf(error));
  const { hint } = error.details;
  metadata[KIND_KEY] = error.kind;
  if (hint !== undefined && hint.length <= HINT_LENGTH_MAX) metadata[HINT_KEY] = hint;
  const failed = { code, details, metadata, bug: false };
  statuses.set(error, failed);
  return failed;
}

/** Failure of one request on a stream. The stream itself stays open. */
export interface RequestFailure {
  readonly code: status;
  readonly details: string;
  readonly kind: ErrorKind;
}

/**
 * Converts an expected error into a failure response for a single request.
 * @returns undefined for an unexpected error (a bug); the caller must then log it and end the stream
 */
export function failureOf(error: unknown, { idempotent }: CallKind): RequestFailure | undefined {
  if (error instanceof SynodError) {
    return { code: STATUS_OF[error.kind], details: error.message, kind: error.kind };
  }
  if (!(error instanceof StatusError)) return undefined;
  const { code, details } = error;
  return { code, details, kind: kindOfStatus(code, details, idempotent) };
}

/** Pattern of the grpc-js error messages which prove that a call was never sent. */
const NEVER_SENT = /^(No connection established|Name resolution failed|Failed to connect|The channel has been closed)/;
/** Pattern of the words with which grpc-js reports a dial that `Dials` has aborted. */
const ABORTED_DIAL = /(?<=^No connection established\. Last error: )(AbortError: )?The operation was aborted.*/;

export interface CallKind {
  /** Whether the call is idempotent, and therefore safe to retry after a lost reply. */
  readonly idempotent: boolean;
}

/**
 * Converts the gRPC status of a failed call into an error for the caller.
 * @param address address of the server, for the message
 */
export function callError(error: StatusObject, address: string, { idempotent }: CallKind): SynodError {
  const hint = metadataText(error.metadata, HINT_KEY);
  // Remove the empty note that grpc-js adds to the message.
  const details = error.details
    .replace(/\.? Resolution note: $/, '')
    .replace(ABORTED_DIAL, 'the server did not answer');
  const message = details === '' ? (status[error.code] ?? 'unknown error') : details;
  return new SynodError(kindOf(error, idempotent), `${address}: ${message}`, {
    cause: error,
    ...detailsIn(error.metadata?.get(DETAILS_KEY)[0]),
    ...(hint === undefined ? {} : { hint }),
  });
}

function kindOf(error: StatusObject, idempotent: boolean): ErrorKind {
  const told = metadataText(error.metadata, KIND_KEY);
  if (told !== undefined && isErrorKind(told)) return told;
  return kindOfStatus(error.code, error.details, idempotent);
}

function kindOfStatus(code: status, details: string, idempotent: boolean): ErrorKind {
  switch (code) {
    case status.INVALID_ARGUMENT:
    case status.OUT_OF_RANGE:
      return 'invalid-argument';
    case status.NOT_FOUND:
      return 'not-found';
    case status.ALREADY_EXISTS:
      return 'already-exists';
    case status.UNAUTHENTICATED:
      return 'unauthenticated';
    case status.PERMISSION_DENIED:
      return 'permission-denied';
    case status.FAILED_PRECONDITION:
      return 'failed-precondition';
    case status.ABORTED:
      return 'conflict';
    case status.RESOURCE_EXHAUSTED:
      // gRPC uses this status for a message that is too large, which no retry can mend.
      return /message larger than max/i.test(details) ? 'invalid-argument' : 'overloaded';
    case status.UNIMPLEMENTED:
      return 'unimplemented';
    case status.DATA_LOSS:
      return 'corrupt';
    case status.UNAVAILABLE:
    case status.CANCELLED:
      // Without an error kind, the status does not come from a Synod server: the connection failed before, during or after the call.
      return idempotent || NEVER_SENT.test(details) ? 'unavailable' : 'outcome-unknown';
    case status.OK:
    case status.DEADLINE_EXCEEDED:
    case status.UNKNOWN:
    case status.INTERNAL:
      return 'outcome-unknown';
  }
}

function isErrorKind(text: string): text is ErrorKind {
  return Object.hasOwn(STATUS_OF, text);
}

function metadataText(metadata: Metadata | undefined, key: string): string | undefined {
  const value = metadata?.get(key)[0];
  return typeof value === 'string' ? value : undefined;
}

/** Returns the gRPC status of an error; undefined if the error has none. */
export function statusOf(error: unknown): { readonly code: status; readonly details: string } | undefined {
  if (error instanceof StatusError) return error;
  const cause = error instanceof SynodError ? error.details.cause : undefined;
  if (typeof cause !== 'object' || cause === null || !('code' in cause) || !('details' in cause)) return undefined;
  const { code, details } = cause;
  return typeof code === 'number' && typeof details === 'string' ? { code, details } : undefined;
}
