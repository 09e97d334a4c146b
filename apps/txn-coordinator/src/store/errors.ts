// The service runs the SDK's code, but its caller knows only store.proto. So an error gets the names from the request, and a text of its
// own where the SDK's would advise a method or an option.
import { type ErrorReason, SynodError } from '@synod/runtime';

type Details = SynodError['details'];

const TEXTS: { readonly [Reason in ErrorReason]?: (details: Details, message: string) => string } = {
  'collection-dropping': ({ collection }) =>
    `collection ${collection}: it is being dropped; "synod collection drop" finishes that`,
  'update-operator': ({ collection, field }) =>
    `collection ${collection}: the field ${JSON.stringify(field)} looks like a path or an operator, but update and upsert ` +
    'replace whole fields; use increment to add to a number, or put to store the record as it is',
  'version-mismatch': (_, message) => `${message}, so if_version does not hold`,
  'condition-failed': ({ field }, message) => (field === undefined ? `${message} of if_matches` : message),
  'result-not-found': () =>
    'the message has no result: it was deleted or not enqueued with result_ttl_ms, or that time is over',
  'time-limit': () =>
    "conflicts or the transaction's own work used up the time of the call; nothing was written, so try again, or with fewer operations",
};
/** Fields of requests and operations whose message names a collection or a queue. */
const NAMING_PARTS = [
  'write',
  'query',
  'record',
  'message',
  'getRecord',
  'writeRecord',
  'enqueue',
  'cancel',
  'acknowledge',
];

/** Wraps the function that plans a method, so that its errors and those of its plans are explained. */
export function explaining<Rest extends unknown[], Call, Response>(
  planOf: (request: object, ...rest: Rest) => (call: Call) => Promise<Response>,
): typeof planOf {
  return (request, ...rest) => {
    const fail = (error: unknown): never => {
      throw explained(error, request);
    };
    try {
      const plan = planOf(request, ...rest);
      return (call) => plan(call).catch(fail);
    } catch (error) {
      return fail(error);
    }
  };
}

/**
 * Returns an error as the caller gets it.
 * @param request request of the call, or one of its conditions or operations
 * @param operation place of `request` in an `Execute`, such as `then[2]`
 */
export function explained(error: unknown, request: object, operation?: string): unknown {
  // The refusals of a flood share one error, and a copy for each would be costly.
  if (!(error instanceof SynodError) || error.kind === 'overloaded' || error.details.operation !== undefined)
    return error;
  // The error of a query may be about a related collection.
  const named =
    'query' in request ? { ...subjectOf(request), ...error.details } : { ...error.details, ...subjectOf(request) };
  const details = { ...named, ...(operation && { operation }) };
  // A bulk change that has got some way passes on the reason of its last batch, whose text may say that nothing was written.
  const reason = error.kind === 'outcome-unknown' ? undefined : details.reason;
  const text = (reason && TEXTS[reason]?.(details, error.message)) ?? error.message;
  return new SynodError(error.kind, operation ? `${operation}: ${text}` : text, details);
}

function subjectOf(request: object): Details {
  const parts = request as Readonly<Record<string, Details | null | undefined>>;
  const { collection, queue }: Details = NAMING_PARTS.map((name) => parts[name]).find(Boolean) ?? request;
  return { ...(collection && { collection }), ...(queue && { queue }) };
}
