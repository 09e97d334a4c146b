// Invariant `trailers-fit`: all trailers of a failed call stay below 8 KiB. Above that, clients on gRPC's C core, such as Python's, report
// RESOURCE_EXHAUSTED in place of the status, and a retry loop takes that for overload.
import { decodeStatusDetails, encodeStatusDetails, type ErrorInfo } from '@synod/messages';
import { ERROR_REASONS, type SynodError } from '@synod/runtime';

/** Name of the standard trailer that contains a google.rpc.Status. */
export const DETAILS_KEY = 'grpc-status-details-bin';

/** Size of both copies of the message, and of the subjects. The rest is for the other trailers, and for the headers of a proxy. */
const TEXTS_BYTES_MAX = 6_400;
/** Details of a `SynodError` that become the metadata of its ErrorInfo. */
const SUBJECTS = ['collection', 'index', 'rule', 'field', 'queue', 'namespace', 'operation'] as const;
/** Size above which a subject is left out. A shortened name could be that of something else. */
const SUBJECT_BYTES_MAX = 512;
const BASE64_GROWTH = 4 / 3;
/** Size of a byte that `grpc-message` escapes. */
const ESCAPE_BYTES = 3;
/** Characters that neither engine escapes. */
const UNESCAPED = /[\w.,:;/()'=$-]/;
const GAP = ' ... ';

/** Returns the ErrorInfo of an error. An error without a reason of its own gets its kind as the reason. */
export function errorInfoOf({ kind, details }: Pick<SynodError, 'kind' | 'details'>): ErrorInfo {
  return { reason: (details.reason ?? kind).toUpperCase().replaceAll('-', '_'), metadata: subjectsIn(details) };
}

/** Returns the message and the trailer with the details. Python's grpc_status demands the same text in both. */
export function withErrorInfo(
  code: number,
  message: string,
  info: ErrorInfo,
): { readonly details: string; readonly metadata: Record<string, string> } {
  const subjectBytes = Buffer.byteLength(Object.values(info.metadata).join('')) * BASE64_GROWTH;
  // HTTP/2 forbids a space at either end of a header.
  const details = fittedMessage(message.trim(), TEXTS_BYTES_MAX - subjectBytes);
  return { details, metadata: { [DETAILS_KEY]: encodeStatusDetails(code, details, info).toString('base64') } };
}

/** Reads the reason and the subjects from the trailer, so that a node that forwards a call passes them on. */
export function detailsIn(trailer: unknown): SynodError['details'] {
  const info = Buffer.isBuffer(trailer) ? decodeStatusDetails(trailer) : undefined;
  if (info === undefined) return {};
  const sent = info.reason.toLowerCase().replaceAll('_', '-');
  const reason = ERROR_REASONS.find((each) => each === sent);
  return { ...(reason && { reason }), ...subjectsIn(info.metadata) };
}

/** Cuts the middle out of a message that is too long. Its start names the failure, and its end has the advice. */
export function fittedMessage(message: string, bytesMax = TEXTS_BYTES_MAX): string {
  if (message.length < bytesMax) {
    const surelyFits = Buffer.byteLength(message) * (ESCAPE_BYTES + BASE64_GROWTH) <= bytesMax;
    if (surelyFits || leading(message, bytesMax).join('') === message) return message;
  }
  const start = leading(message, (bytesMax * 2) / 3);
  const end = leading(Array.from(message.slice(-bytesMax)).toReversed(), bytesMax / 3).toReversed();
  return [...start, GAP, ...end].join('');
}

/** Returns the first characters whose two copies fit into `bytesMax`. */
function leading(characters: Iterable<string>, bytesMax: number): string[] {
  const taken: string[] = [];
  let bytes = 0;
  for (const character of characters) {
    bytes += Buffer.byteLength(character) * ((UNESCAPED.test(character) ? 1 : ESCAPE_BYTES) + BASE64_GROWTH);
    if (bytes > bytesMax) break;
    taken.push(character);
  }
  return taken;
}

function subjectsIn(details: Pick<SynodError['details'], (typeof SUBJECTS)[number]>): Record<string, string> {
  const subjects: Record<string, string> = {};
  for (const name of SUBJECTS) {
    const value = details[name];
    if (value && Buffer.byteLength(value) <= SUBJECT_BYTES_MAX) subjects[name] = value;
  }
  return subjects;
}
