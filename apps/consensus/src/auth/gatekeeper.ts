import type { Credential } from '@synod/access';
import { isJobToken } from '@synod/metadata';
import type { StoreReader, Tracer } from '@synod/runtime';
import type { BackgroundTask } from '../background-task';
import type { AuthMeta } from '../state/auth/auth-space';
import { MEMBER, NOBODY, type Authorities, type Authority } from '../state/auth/authority';
import { EtcdError, type EtcdErrorName } from '../state/errors';
import type { Applied } from '../state/state-machine';
import type { Caller, RemoteCaller } from './caller';
import { FairQueue } from './fair-queue';
import type { TokenProvider } from './token-provider';

/** Function that checks a permission. Returns undefined if `authority` has the permission, and the name of an error otherwise. */
export type AccessCheck<Result = EtcdErrorName | undefined> = (
  authorities: Authorities,
  store: StoreReader,
  authority: Authority,
) => Result;

/**
 * Mode in which a member identifies its callers:
 * - `tokens`: by token, once authentication is enabled
 * - `certificates`: by token or by certificate name (etcd's `--client-cert-auth`)
 * - `secure`: like `certificates`, but every caller must authenticate, including nodes and jobs (`--certs-dir`)
 */
export type Identification = 'tokens' | 'certificates' | 'secure';

/** User or job that a credential belongs to. */
type Holder = Extract<Authority, { readonly kind: 'user' | 'job' }>;

/**
 * Limits on reads by unauthenticated callers: how many may run, and how many may be queued. Together they stay far below the server's limit
 * on concurrent calls.
 */
const STRANGER_READS = { runningMax: 192, waitingMax: 64 };

/**
 * Authenticates the callers of one member and checks their permissions. While authentication is disabled, each check is cheap: it reads
 * only one flag.
 */
export class Gatekeeper implements BackgroundTask {
  private readonly listeners = new Set<(tokens: Applied['tokens']) => void>();
  private readonly strangerReads = new FairQueue(STRANGER_READS);

  constructor(
    private readonly authorities: Authorities,
    private readonly store: StoreReader,
    readonly tokens: TokenProvider,
    /** Waits until this member has applied every change that the cluster acknowledged before the call. */
    private readonly barrier: () => Promise<void>,
    private readonly identification: Identification = 'tokens',
    /** Tracer whose active span learns its user. */
    private readonly tracer?: Tracer,
  ) {}

  get secure(): boolean {
    return this.identification === 'secure';
  }

  /**
   * Whether authentication is enabled. Always true in a secure cluster. In other clusters, the value comes from this member's state, which
   * may be stale.
   */
  get enabled(): boolean {
    return this.secure || this.meta.enabled;
  }

  get meta(): AuthMeta {
    return this.authorities.meta(this.store);
  }

  /**
   * Identifies a caller by its token or certificate.
   * @throws {EtcdError} if the token is invalid or cannot be checked
   */
  authorityOf(caller: Caller): Promise<Authority> {
    const span = this.tracer?.active();
    if (span === undefined) return this.identify(caller);
    return this.identify(caller).then((authority) => {
      if (authority.kind === 'user' || authority.kind === 'job') span.identify(authority.name);
      return authority;
    });
  }

  private async identify(caller: Caller): Promise<Authority> {
    if (this.secure && caller !== 'service') {
      if (caller === 'client') throw new EtcdError('no-credential');
      return this.identifySecurely(caller);
    }
    if (!this.enabled || caller === 'client') return NOBODY;
    if (caller === 'service') return MEMBER;
    const { token } = caller;
    if (token === undefined) {
      const name = this.identification === 'certificates' ? caller.certified?.().commonName : undefined;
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
    if (this.secure) return this.confirm(await this.authorityOf(caller), accessCheck);
    const refusal = this.check(await this.authorityOf(caller), accessCheck);
    if (refusal !== undefined) throw new EtcdError(refusal);
  }

  /**
   * Runs a permission check in a secure cluster. If the check fails, catches up with the leader and checks again, in case the permission
   * was just granted.
   * @throws {EtcdError} if the caller lacks the permission
   */
  async confirm(authority: Authority, accessCheck: AccessCheck): Promise<void> {
    if (this.check(authority, accessCheck) === undefined) return;
    await this.barrier();
    const refusal = this.check(this.renewed(authority), accessCheck);
    if (refusal !== undefined) throw new EtcdError(refusal);
  }

  /**
   * Looks up a caller's credential in this member's state, in a secure cluster. Returns undefined if the credential is invalid.
   * @throws {EtcdError} `no-leader` until a leader has created the first user
   */
  holderOf(credential: Credential): Holder | undefined {
    if (!this.meta.enabled) throw new EtcdError('no-leader');
    const holder = 'token' in credential ? this.holderOfToken(credential.token) : this.user(credential.certifiedUser);
    if (holder === undefined || this.authorities.grantsOf(this.store, holder.name) === undefined) return undefined;
    // A certificate names only its user, so one from before a removal must not pass for a later user of that name.
    const hasEnded =
      !('token' in credential) && credential.certifiedAtMs < this.authorities.removedAtMs(this.store, holder.name);
    return hasEnded ? undefined : holder;
  }

  /**
   * Runs a linearizable read for an unauthenticated caller. A secure cluster limits the number of these reads, so that they cannot use up
   * the server's capacity for concurrent calls.
   * @throws {EtcdError} `too-many-requests`
   */
  readForStranger<T>(peer: string, read: () => Promise<T>): Promise<T> {
    return this.secure ? this.strangerReads.run(peer, read) : read();
  }

  check<Result>(authority: Authority, accessCheck: AccessCheck<Result>): Result {
    return accessCheck(this.authorities, this.store, authority);
  }

  /**
   * Returns a copy of the caller's identity with the current auth revision (the version of the users and roles). Permission checks then do
   * not reject the identity as stale.
   */
  renewed(authority: Authority): Authority {
    return authority.kind === 'user' ? { ...authority, revision: this.meta.revision } : authority;
  }

  applied({ tokens, authChanged }: Pick<Applied, 'tokens' | 'authChanged'>): void {
    for (const event of tokens) this.tokens.note(event);
    if (authChanged) for (const listener of this.listeners) listener(tokens);
  }

  reloaded(): void {
    // This member received a snapshot instead of log entries. The missing entries may have revoked tokens. So all tokens become invalid,
    // and clients must log in again.
    this.applied({ tokens: [{ kind: 'all-revoked' }], authChanged: true });
  }

  /**
   * Registers a listener for changes to users and roles. The listener receives the resulting token changes, such as revocations.
   * @returns a function that removes the listener
   */
  whenChanged(listener: (tokens: Applied['tokens']) => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  private async identifySecurely(caller: RemoteCaller): Promise<Authority> {
    const { identity, node, token } = caller;
    if (node !== undefined && token === undefined) return { kind: 'node', role: node.role, nodeId: node.nodeId };
    const credential = credentialOf(caller);
    if (identity === 'service') throw new EtcdError('permission-denied');
    const known = this.meta.enabled ? this.holderOf(credential) : undefined;
    if (known !== undefined) return known;
    // The user or the token may be newer than this member's state.
    await this.readForStranger(caller.peer?.() ?? 'unknown', this.barrier);
    const holder = this.holderOf(credential);
    if (holder === undefined)
      throw new EtcdError(token === undefined ? 'unknown-certified-user' : 'invalid-auth-token');
    return holder;
  }

  private holderOfToken(token: string): Holder | undefined {
    if (isJobToken(token)) {
      const record = this.authorities.jobOf(this.store, token);
      return record && { kind: 'job', name: record.user, job: record.job };
    }
    const { user, revision = this.meta.revision } = this.tokens.identify(token) ?? {};
    // A signed token cannot be revoked, and any later change of users may have replaced the password.
    return user === undefined || revision !== this.meta.revision ? undefined : this.user(user);
  }

  private user(name: string): Holder {
    return { kind: 'user', name, revision: this.meta.revision, secure: true, atEntry: true };
  }
}

/** @throws {EtcdError} `no-credential` */
function credentialOf({ token, certified }: RemoteCaller): Credential {
  if (token !== undefined) return { token };
  const { commonName: certifiedUser, certifiedAtMs = 0 } = certified?.() ?? {};
  if (certifiedUser === undefined) throw new EtcdError('no-credential');
  return { certifiedUser, certifiedAtMs };
}
