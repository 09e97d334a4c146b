import type { Identity } from '../state/request-check';

/** Origin of a request: either an internal component of this member or a remote caller. */
export type Caller =
  /** Internal caller within the member's own process. May run any request. */
  | 'service'
  /** Anonymous client: it sends no token and has no certificate. */
  | 'client'
  /** Identifying data of the client that made a gRPC call. */
  | {
      /** Kind of caller: a Synod service or another client. This value comes from the call's metadata. */
      readonly identity: Identity;
      /** Auth token from the call's metadata, or undefined without a token. */
      readonly token: string | undefined;
      /** Returns the user named in the caller's TLS certificate. The member uses this user only if the call has no token. */
      readonly certified?: () => string | undefined;
    };

export function identityOf(caller: Caller): Identity {
  return typeof caller === 'string' ? caller : caller.identity;
}
