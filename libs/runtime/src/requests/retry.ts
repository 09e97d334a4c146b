import { SynodError } from '../errors';

/**
 * Reports whether a client may send a failed request again, to the same node or to another one.
 *
 * Invariant `only-idempotent-requests-are-resent`: a client sends a request again only if the first attempt certainly had no effect, or if
 * the request is idempotent. Otherwise the caller receives `outcome-unknown`.
 */
export function mayResend({ kind }: SynodError, request: { readonly idempotent: boolean }): boolean {
  switch (kind) {
    case 'not-leader':
    case 'unavailable':
      return true;
    case 'outcome-unknown':
      return request.idempotent;
    // The request had no effect, but sending it again at once would increase the load. The caller may send it again after a longer pause.
    case 'overloaded':
      return false;
    // Every node would return the same error.
    case 'invalid-argument':
    case 'not-found':
    case 'already-exists':
    case 'failed-precondition':
    case 'unauthenticated':
    case 'permission-denied':
    case 'no-space':
    case 'disputed':
    case 'conflict':
    case 'busy':
    case 'expired':
    case 'wrong-shard':
    case 'corrupt':
    case 'unimplemented':
      return false;
  }
}

/**
 * Converts the error of a read request. `outcome-unknown` becomes `unavailable`, because a read changes nothing and can simply be sent
 * again. All other errors are returned unchanged.
 */
export function failureOfRead<E>(error: E): E | SynodError {
  if (!(error instanceof SynodError) || error.kind !== 'outcome-unknown') return error;
  return new SynodError('unavailable', error.message, { cause: error });
}
