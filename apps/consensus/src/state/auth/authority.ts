import { invariant } from '@synod/invariant';
import type { StoreReader } from '@synod/runtime';
import type { Command } from '../command';
import type { EtcdErrorName } from '../errors';
import type { KeySpaces } from '../key-spaces';
import type { LeaseId, OperationRequest, PutRequest, TxnRequest } from '../requests';
import { ROOT } from './auth-commands';
import type { AuthMeta, AuthRevision, AuthSpace } from './auth-space';
import { Grants, type Use } from './grants';

/** Caller whose permissions apply to a command or a read. */
export type Authority =
  /** Anonymous caller. While authentication is disabled, every client is anonymous. */
  | { readonly kind: 'nobody' }
  /** The member itself, acting for an internal task such as lease expiry. This caller has all permissions. */
  | { readonly kind: 'member' }
  /**
   * User authenticated by a token or certificate at auth revision `revision`. After any change to users, roles or permissions, key access
   * fails with `auth-old-revision`.
   */
  | { readonly kind: 'user'; readonly name: string; readonly revision: AuthRevision };

export const NOBODY: Authority = { kind: 'nobody' };
export const MEMBER: Authority = { kind: 'member' };

const POINT = Buffer.alloc(0);

/**
 * Checks permissions against the replicated state.
 * Invariant `permissions-as-of-apply`: a command is checked when it is applied, not when it is proposed.
 * Source: etcd, server/etcdserver/apply/apply_auth.go and server/auth/store.go.
 */
export class Authorities {
  /** Cached auth revision, and whether authentication is enabled. Undefined until the first read. */
  private known: AuthMeta | undefined;
  /** Cached permissions of each user, by name. The cache is cleared after every change of users or roles. */
  private readonly grants = new Map<string, Grants>();

  constructor(
    private readonly space: AuthSpace,
    private readonly keySpaces: KeySpaces,
  ) {}

  meta(reader: StoreReader): AuthMeta {
    return (this.known ??= this.space.meta(reader));
  }

  /** Clears the caches. Called after an auth command was applied or a snapshot replaced the state. */
  forget(): void {
    this.known = undefined;
    this.grants.clear();
  }

  /** Returns an error if the caller lacks permission for the command. */
  refuseCommand(reader: StoreReader, authority: Authority, command: Command): EtcdErrorName | undefined {
    if (!this.meta(reader).enabled || authority.kind === 'member') return undefined;
    switch (command.kind) {
      case 'put':
      case 'delete-range':
      case 'txn':
        return this.refuseOperation(reader, authority, command);
      case 'lease-revoke':
        return this.refuseAnonymous(reader, authority) ?? this.refuseLease(reader, authority, command.id, 'write');
      case 'lease-grant':
        return this.refuseAnonymous(reader, authority);
      // This command continues a compaction that was already permitted. Clients cannot send it.
      case 'compact-step':
      // The leader proposes these commands by itself. Clients cannot send them.
      case 'lease-checkpoint':
      case 'check-state':
      case 'separate':
      // The member that proposed this command has already checked the password.
      case 'authenticate':
        return undefined;
      case 'compact':
      case 'alarm':
      case 'auth-enable':
      case 'auth-disable':
      case 'user-add':
      case 'user-delete':
      case 'user-change-password':
      case 'user-grant-role':
      case 'user-revoke-role':
      case 'role-add':
      case 'role-delete':
      case 'role-grant':
      case 'role-revoke':
        return this.refuseAdministration(reader, authority);
    }
  }

  /** Returns an error if the caller lacks permission for the operation. */
  refuseOperation(reader: StoreReader, authority: Authority, request: OperationRequest): EtcdErrorName | undefined {
    switch (request.kind) {
      case 'range':
        return this.refuseUse(reader, authority, 'read', request.key, request.rangeEnd);
      case 'put':
        return this.refusePut(reader, authority, request);
      case 'delete-range': {
        const { key, rangeEnd, previous } = request;
        const refusal = this.refuseUse(reader, authority, 'write', key, rangeEnd);
        return refusal ?? (previous ? this.refuseUse(reader, authority, 'read', key, rangeEnd) : undefined);
      }
      case 'txn':
        return this.refuseTxn(reader, authority, request);
    }
  }

  /** Returns an error if the caller lacks permission for part of the range. */
  refuseUse(
    reader: StoreReader,
    authority: Authority,
    use: Use,
    key: Buffer,
    rangeEnd: Buffer,
  ): EtcdErrorName | undefined {
    const { enabled, revision } = this.meta(reader);
    if (!enabled || authority.kind === 'member') return undefined;
    if (authority.kind === 'nobody') return 'user-empty';
    if (authority.revision < revision) return 'auth-old-revision';
    invariant(this.space.meta(reader).revision === revision, 'permissions-as-of-apply');
    return this.grantsOf(reader, authority.name)?.allow(use, key, rangeEnd) ? undefined : 'permission-denied';
  }

  /** Returns an error if authentication is enabled and the caller lacks the root role. */
  refuseAdministration(reader: StoreReader, authority: Authority): EtcdErrorName | undefined {
    if (!this.meta(reader).enabled || authority.kind === 'member') return undefined;
    if (authority.kind === 'nobody') return 'user-empty';
    return this.grantsOf(reader, authority.name)?.administrator ? undefined : 'permission-denied';
  }

  /** Returns an error if authentication is enabled and the caller is anonymous. Otherwise returns undefined. */
  refuseAnonymous(reader: StoreReader, authority: Authority): EtcdErrorName | undefined {
    return this.meta(reader).enabled && authority.kind === 'nobody' ? 'user-empty' : undefined;
  }

  /** Returns an error unless the caller has permission for every key attached to the lease. */
  refuseLease(reader: StoreReader, authority: Authority, lease: LeaseId, use: Use): EtcdErrorName | undefined {
    return this.refuseKeys(reader, authority, use, this.keySpaces.attachedKeys(reader, lease));
  }

  refuseKeys(reader: StoreReader, authority: Authority, use: Use, keys: readonly Buffer[]): EtcdErrorName | undefined {
    if (this.refuseAdministration(reader, authority) === undefined) return undefined;
    for (const key of keys) {
      const refusal = this.refuseUse(reader, authority, use, key, POINT);
      if (refusal !== undefined) return refusal;
    }
    return undefined;
  }

  /** Reports whether the caller is a user with the given role. */
  holds(reader: StoreReader, authority: Authority, role: string): boolean {
    return authority.kind === 'user' && this.space.user(reader, authority.name)?.roles.includes(role) === true;
  }

  private refusePut(reader: StoreReader, authority: Authority, request: PutRequest): EtcdErrorName | undefined {
    const { key, lease, previous } = request;
    return (
      this.refuseUse(reader, authority, 'write', key, POINT) ??
      // A user who attaches a key to a lease can also end the lease. This deletes all keys attached to it, so the user needs permission for
      // each of them.
      (lease === 0n ? undefined : this.refuseLease(reader, authority, lease, 'write')) ??
      (previous ? this.refuseUse(reader, authority, 'read', key, POINT) : undefined)
    );
  }

  private refuseTxn(reader: StoreReader, authority: Authority, request: TxnRequest): EtcdErrorName | undefined {
    for (const { key, rangeEnd } of request.compare) {
      const refusal = this.refuseUse(reader, authority, 'read', key, rangeEnd);
      if (refusal !== undefined) return refusal;
    }
    // Check the operations in both `success` and `failure`. The response shows which of the two lists ran, and so reveals something about
    // the compared keys.
    for (const operation of [...request.success, ...request.failure]) {
      const refusal = this.refuseOperation(reader, authority, operation);
      if (refusal !== undefined) return refusal;
    }
    return undefined;
  }

  /** Returns the combined permissions of a user's roles, or undefined for an unknown user. */
  private grantsOf(reader: StoreReader, name: string): Grants | undefined {
    const remembered = this.grants.get(name);
    if (remembered !== undefined) return remembered;
    const user = this.space.user(reader, name);
    if (user === undefined) return undefined;
    const permissions = user.roles.flatMap((role) => this.space.role(reader, role)?.permissions ?? []);
    const grants = new Grants(user.roles.includes(ROOT), permissions);
    this.grants.set(name, grants);
    return grants;
  }
}
