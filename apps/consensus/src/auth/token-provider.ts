import type { TokenEvent } from '../state/auth/auth-commands';
import type { AuthRevision } from '../state/auth/auth-space';

/** User who owns a token. */
export interface TokenHolder {
  readonly user: string;
  /** Version of the users and roles (the auth revision) when the user logged in. Undefined for simple (non-JWT) tokens. */
  readonly revision?: AuthRevision;
}

/** Issues and verifies tokens on one member. */
export interface TokenProvider {
  /** Whether members receive new tokens through the replicated log. */
  readonly logged: boolean;
  /**
   * Creates a token for a user.
   * @returns the token, or undefined if this member can only verify tokens
   */
  issue(user: string, revision: AuthRevision): string | undefined;
  /**
   * Finds the owner of a token.
   * @returns undefined if the token is unknown or expired
   */
  identify(token: string): TokenHolder | undefined;
  note(event: TokenEvent): void;
}
