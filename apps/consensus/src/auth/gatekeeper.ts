import type { StoreReader } from '@synod/runtime';
import type { BackgroundTask } from '../background-task';
import type { AuthMeta } from '../state/auth/auth-space';
import { MEMBER, NOBODY, type Authorities, type Authority } from '../state/auth/authority';
import { EtcdError, type EtcdErrorName } from '../state/errors';
import type { Applied } from '../state/state-machine';
import type { Caller } from './caller';
import type { TokenProvider } from './token-provider';

/** Function that checks a permission. Returns undefined if `authority` has the permission, and the name of an error otherwise. */
export type AccessCheck = (
  authorities: Authorities,
  store: StoreReader,
  authority: Authority,
) => EtcdErrorName | undefined;

/** Identifies the callers of one member and checks their permissions. While authentication is disabled, a check only reads one flag. */
export class Gatekeeper implements BackgroundTask {
  private readonly listeners = new Set<() => void>();

  constructor(
    private readonly authorities: Authorities,
    private readonly store: StoreReader,
    readonly tokens: TokenProvider,
    /** Waits until this member has applied every change that the cluster acknowledged before the call. */
    private readonly barrier: () => Promise<void>,
    /** Whether callers without a token are authenticated by their TLS certificate (etcd's `--client-cert-auth`). */
    private readonly certificatesName = false,
  ) {}

  /** Whether authentication is enabled in this member's state. The leader may already have a newer state. */
  get enabled(): boolean {
    return this.meta.enabled;
  }

  get meta(): AuthMeta {
    return this.authorities.meta(this.store);
  }

  /**
   * Identifies a caller by its token or certificate.
   * @throws {EtcdError} if the token is invalid or cannot be checked
   */
  async authorityOf(caller: Caller): Promise<Authority> {
    if (!this.enabled || caller === 'client') return NOBODY;
    if (caller === 'service') return MEMBER;
    const { token } = caller;
    if (token === undefined) {
      const name = this.certificatesName ? caller.certified?.() : undefined;
      return name === undefined ? NOBODY : { kind: 'user', name, revision: this.meta.revision };
    }
    let holder = this.tokens.identify(token);
    if (holder === undefined && this.tokens.logged) {
      // Wait before rejecting an unknown token. Another member may have issued it in a log entry that this member has not applied yet.
      await this.barrier();
      holder = this.tokens.identify(token);
    }
    if (holder === undefined) throw new EtcdError('invalid-auth-token');
    return { kind: 'user', name: holder.user, revision: holder.revision ?? this.meta.revision };
  }

  /**
   * Identifies a caller and runs a permission check for it.
   * @throws {EtcdError} if the caller is unknown or lacks the permission
   */
  async require(caller: Caller, accessCheck: AccessCheck): Promise<void> {
    if (!this.enabled) return;
    const refusal = this.check(await this.authorityOf(caller), accessCheck);
    if (refusal !== undefined) throw new EtcdError(refusal);
  }

  check(authority: Authority, accessCheck: AccessCheck): EtcdErrorName | undefined {
    return accessCheck(this.authorities, this.store, authority);
  }

  /** Returns the caller's identity with the current auth revision, so that permission checks do not reject it as stale. */
  renewed(authority: Authority): Authority {
    return authority.kind === 'user' ? { ...authority, revision: this.meta.revision } : authority;
  }

  applied({ tokens, authChanged }: Pick<Applied, 'tokens' | 'authChanged'>): void {
    for (const event of tokens) this.tokens.note(event);
    if (authChanged) for (const listener of this.listeners) listener();
  }

  reloaded(): void {
    // This member received a snapshot instead of log entries. The missing entries may have revoked tokens. So all tokens become invalid,
    // and clients must log in again.
    this.applied({ tokens: [{ kind: 'all-revoked' }], authChanged: true });
  }

  /**
   * Registers a listener for changes of users and roles.
   * @returns a function that removes the listener
   */
  whenChanged(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }
}
