import type { Caller as Transported } from '@synod/runtime';
import type { NodeName } from '../state/auth/metadata-grants';
import type { Identity } from '../state/request-check';

/** Origin of a request: either an internal component of this member or a remote caller. */
export type Caller =
  /** Internal caller within the member's own process. May run any request. */
  | 'service'
  /** Anonymous client: it sends no token and has no certificate. */
  | 'client'
  | RemoteCaller;

/** Identity and credentials of a gRPC caller. */
export interface RemoteCaller {
  /** Kind of caller, as claimed by the caller itself: a Synod service or an external client. */
  readonly identity: Identity;
  /** Auth token from the call's metadata, or undefined without a token. */
  readonly token: string | undefined;
  /** Returns the user of the caller's TLS certificate. A token takes precedence over it. */
  readonly certified?: () => Pick<Transported, 'commonName' | 'certifiedAtMs'>;
  /** Returns the address of the caller, as `host:port`. */
  readonly peer?: () => string;
  /** Node identity from the caller's certificate. */
  readonly node?: NodeName | undefined;
}

export function identityOf(caller: Caller): Identity {
  return typeof caller === 'string' ? caller : caller.identity;
}
