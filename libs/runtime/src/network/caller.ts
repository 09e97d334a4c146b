import type { Greeting } from './greeting';

/** Credentials that arrived with a call or a connection. The transport has verified the certificate, but not the token. */
export interface Caller {
  /** Address of the caller. */
  readonly peer: string;
  /** Node identity from the caller's certificate. */
  readonly node?: { readonly role: string; readonly nodeId: string } | undefined;
  /** User name from the caller's certificate. */
  readonly commonName?: string | undefined;
  /** Time at which the user's certificate was issued, rounded down to a second. */
  readonly certifiedAtMs?: number | undefined;
  readonly token?: string | undefined;
  /** Release that the caller of a stream of batches has named. */
  readonly greeting?: Greeting | undefined;
  /** Name of the user, for accounts and logs. The guard sets it when it has verified the credentials. */
  user?: string | undefined;
}

/** Reports whether a node's claimed id differs from the id in its certificate. Such a node is rejected (invariant `peer-is-certified`). */
export function posesAs(caller: Caller | undefined, claimedId: string): boolean {
  return caller?.node !== undefined && caller.node.nodeId !== claimedId;
}

/** Source of a client's access token. */
export interface TokenSource {
  /** Current token; undefined before the first login, and for a client that has only a certificate. */
  readonly token: string | undefined;
  /** Returns a new token after a server has rejected the old one. Returns the old token if the client cannot get a new one. */
  renewToken(rejected?: string): Promise<string | undefined>;
}

/**
 * Checks a caller's credentials before the server decodes the request. Returns a promise only if the result is not available immediately.
 * @throws {SynodError} `unauthenticated`; `unavailable` or `overloaded` if the credentials cannot be checked now
 */
export type Identify = (caller: Caller) => unknown;
