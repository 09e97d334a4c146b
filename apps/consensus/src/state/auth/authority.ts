import { invariant } from '@synod/invariant';
import {
  jobTokenCodec,
  jobTokenKey,
  type JobTokenRecord,
  type MetadataCodec,
  userRemovalCodec,
  userRemovalKey,
} from '@synod/metadata';
import type { StoreReader } from '@synod/runtime';
import type { Command } from '../command';
import type { EtcdErrorName } from '../errors';
import type { KeySpaces } from '../key-spaces';
import { readRange } from '../read';
import { type LeaseId, type OperationRequest, type PutRequest, rangeRequest, type TxnRequest } from '../requests';
import { isReserved } from '../reserved';
import { spanOf } from '../span';
import { ROOT } from './auth-commands';
import type { AuthMeta, AuthRevision, AuthSpace } from './auth-space';
import { Grants, type Use } from './grants';
import { grantsOfNode, isFitForNode, NODE_LEASE_SECONDS_MAX, type NodeName, ROUTING_GRANTS } from './metadata-grants';
import { allSteps } from '../steps';

/** Caller whose permissions apply to a command or a read. */
export type Authority =
  /** Anonymous caller. While authentication is disabled, every client is anonymous. */
  | { readonly kind: 'nobody' }
  /** The member itself, acting for an internal task such as lease expiry. This caller has all permissions. */
  | { readonly kind: 'member' }
  /**
   * User who authenticated with a token or certificate. `revision` is the version of the users and roles at authentication. If users, roles
   * or permissions change afterwards, key access fails with `auth-old-revision`.
   *
   * `secure` selects the access rules of a secure cluster. The flag is stored in the log entry, so that all members apply the same rules
   * regardless of their own settings.
   *
   * `atEntry` marks the check by the member that the user has called, and is not stored in the log. There, a right to the store opens no
   * coordination keys. No change of roles can come between that check and apply: it would make `revision` old.
   *
   * Old rows: at apply, such a right still opens them. A log from before store version 7 may hold such writes, and must replay the same.
   */
  | {
      readonly kind: 'user';
      readonly name: string;
      readonly revision: AuthRevision;
      readonly secure?: true;
      readonly atEntry?: true;
    }
  /** Node of a secure cluster. Its role and id determine its permissions. */
  | ({ readonly kind: 'node' } & NodeName)
  /** Running job in a secure cluster. `name` is the user who submitted the job. The job may only read the routing metadata. */
  | { readonly kind: 'job'; readonly name: string; readonly job: string };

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
  /** Cached results of `removedAtMs`, cleared with `grants`. A removal is recorded before its auth command, so none is missed. */
  private readonly removals = new Map<string, number>();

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
    this.removals.clear();
  }

  /** Returns an error if the caller lacks permission for the command. */
  refuseCommand(reader: StoreReader, authority: Authority, command: Command): EtcdErrorName | undefined {
    if (this.isExempt(reader, authority)) return undefined;
    if (authority.kind === 'job') return 'permission-denied';
    switch (command.kind) {
      case 'put':
      case 'delete-range':
      case 'txn':
        return this.refuseOperation(reader, authority, command);
      case 'lease-revoke':
        return this.refuseAnonymous(reader, authority) ?? this.refuseLease(reader, authority, command.id, 'write');
      case 'lease-grant':
        if (authority.kind === 'node' && command.ttlSeconds > NODE_LEASE_SECONDS_MAX) return 'lease-ttl-too-large';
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
      case 'auth-disable':
        return this.refuseAdministration(reader, authority) ?? (isSecure(authority) ? 'auth-required' : undefined);
      case 'compact':
      case 'raise-revision':
      case 'alarm':
      case 'auth-enable':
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
    if (this.isExempt(reader, authority)) return undefined;
    if (authority.kind === 'nobody') return 'user-empty';
    const { revision } = this.meta(reader);
    if (authority.kind === 'user' && authority.revision < revision) return 'auth-old-revision';
    invariant(this.space.meta(reader).revision === revision, 'permissions-as-of-apply');
    return this.grantsFor(reader, authority, key, rangeEnd)?.allow(use, key, rangeEnd)
      ? undefined
      : 'permission-denied';
  }

  /** Returns an error if authentication is enabled and the caller lacks the root role. */
  refuseAdministration(reader: StoreReader, authority: Authority): EtcdErrorName | undefined {
    if (this.isExempt(reader, authority)) return undefined;
    if (authority.kind === 'nobody') return 'user-empty';
    if (authority.kind !== 'user') return 'permission-denied';
    return this.grantsOf(reader, authority.name)?.administrator ? undefined : 'permission-denied';
  }

  /** Returns an error if authentication is enabled and the caller is anonymous. Otherwise returns undefined. */
  refuseAnonymous(reader: StoreReader, authority: Authority): EtcdErrorName | undefined {
    return this.meta(reader).enabled && authority.kind === 'nobody' ? 'user-empty' : undefined;
  }

  /** Returns an error unless the caller has permission for every key attached to the lease. */
  refuseLease(reader: StoreReader, authority: Authority, lease: LeaseId, use: Use): EtcdErrorName | undefined {
    if (isSecure(authority) && this.isForeignLease(reader, authority, lease)) return 'permission-denied';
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

  /** Returns the combined permissions of a user's roles, or undefined for an unknown user. */
  grantsOf(reader: StoreReader, name: string): Grants | undefined {
    const remembered = this.grants.get(name);
    if (remembered !== undefined) return remembered;
    const user = this.space.user(reader, name);
    if (user === undefined) return undefined;
    const permissions = user.roles.flatMap((role) => this.space.role(reader, role)?.permissions ?? []);
    const grants = new Grants(user.roles.includes(ROOT), permissions);
    this.grants.set(name, grants);
    return grants;
  }

  /** Returns the job that a token belongs to, or undefined if the job has ended. @throws {SynodError} `corrupt` */
  jobOf(reader: StoreReader, token: string): JobTokenRecord | undefined {
    return this.record(reader, jobTokenKey(token), jobTokenCodec);
  }

  /** Returns the time at which a user of this name was last removed, or 0. @throws {SynodError} `corrupt` */
  removedAtMs(reader: StoreReader, name: string): number {
    const atMs = this.removals.get(name) ?? this.record(reader, userRemovalKey(name), userRemovalCodec)?.atMs ?? 0;
    this.removals.set(name, atMs);
    return atMs;
  }

  private record<T>(reader: StoreReader, key: Buffer, codec: MetadataCodec<T>): T | undefined {
    const request = rangeRequest(key, POINT);
    const result = allSteps(readRange(this.keySpaces.usedBy(reader, request), reader, request));
    const entry = 'error' in result ? undefined : result.entries[0];
    return entry && codec.decode(entry);
  }

  /**
   * Reports whether a caller is exempt from permission checks. The member itself is always exempt. Other callers are exempt while
   * authentication is disabled, except in a secure cluster.
   */
  private isExempt(reader: StoreReader, authority: Authority): boolean {
    return authority.kind === 'member' || (!this.meta(reader).enabled && !isSecure(authority));
  }

  /** Returns the set of permissions to check when the caller accesses the given key range. */
  private grantsFor(reader: StoreReader, authority: Authority, key: Buffer, rangeEnd: Buffer): Grants | undefined {
    if (authority.kind === 'node') return grantsOfNode(authority);
    const grants = 'name' in authority ? this.grantsOf(reader, authority.name) : undefined;
    if (grants === undefined || !isSecure(authority)) return grants;
    if (authority.kind === 'job') return ROUTING_GRANTS;
    // A permission for all keys does not extend to the cluster's own keys.
    if (!grants.administrator && isReserved(spanOf(key, rangeEnd))) return ROUTING_GRANTS;
    return authority.kind === 'user' && authority.atEntry ? grants.withoutRights() : grants;
  }

  /**
   * Reports whether a lease belongs to the other kind of caller. A node may not use a client's lease, and a client may not use a node's
   * lease.
   */
  private isForeignLease(reader: StoreReader, authority: Authority, lease: LeaseId): boolean {
    const { keySpaces } = this;
    const holders = keySpaces.withLease(reader, lease);
    const own = authority.kind === 'node' && keySpaces.areSeparate(reader) ? keySpaces.cluster : keySpaces.clients;
    return holders.length > 0 && !holders.includes(own);
  }

  private refusePut(reader: StoreReader, authority: Authority, request: PutRequest): EtcdErrorName | undefined {
    const { key, lease, previous } = request;
    if (authority.kind === 'node' && !isFitForNode(request)) return 'permission-denied';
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
}

/** Reports whether the caller was authenticated under the rules of a secure cluster. */
export function isSecure(authority: Authority): boolean {
  return authority.kind === 'user' ? authority.secure === true : authority.kind === 'node' || authority.kind === 'job';
}
