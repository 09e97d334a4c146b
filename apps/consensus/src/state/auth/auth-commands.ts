import { invariant } from '@synod/invariant';
import type { StoreTransaction } from '@synod/runtime';
import { EtcdError, type EtcdErrorName } from '../errors';
import { KEY_BYTES_MAX } from '../key-space';
import { spanOf } from '../span';
import type { AuthMeta, AuthRevision, AuthSpace, Permission, Role, User } from './auth-space';

/** Name of the superuser role. Enabling authentication requires a `root` user with this role. */
export const ROOT = 'root';

/** Commands that change users and roles. Passwords are already hashed. */
export type AuthCommand =
  | { readonly kind: 'auth-enable' }
  | { readonly kind: 'auth-disable' }
  | { readonly kind: 'user-add'; readonly user: string; readonly passwordHash: string | undefined }
  | { readonly kind: 'user-delete'; readonly user: string }
  | { readonly kind: 'user-change-password'; readonly user: string; readonly passwordHash: string }
  | { readonly kind: 'user-grant-role'; readonly user: string; readonly role: string }
  | { readonly kind: 'user-revoke-role'; readonly user: string; readonly role: string }
  | { readonly kind: 'role-add'; readonly role: string }
  | { readonly kind: 'role-delete'; readonly role: string }
  | { readonly kind: 'role-grant'; readonly role: string; readonly permission: Permission }
  | { readonly kind: 'role-revoke'; readonly role: string; readonly key: Buffer; readonly rangeEnd: Buffer }
  /** Issues `token` to a user. `revision` is the auth revision at the time of the password check. */
  | { readonly kind: 'authenticate'; readonly user: string; readonly revision: AuthRevision; readonly token: string };

/** Change to the set of valid tokens. Every member receives these changes in log order. */
export type TokenEvent =
  | { readonly kind: 'issued'; readonly user: string; readonly token: string }
  /** Revokes all tokens of a user, because the user was deleted or has a new password. */
  | { readonly kind: 'revoked'; readonly user: string }
  | { readonly kind: 'all-revoked' };

/** Result of an auth command. `meta` is present only if the command changed `AuthMeta`. */
export type AuthOutcome =
  | { readonly kind: 'done'; readonly meta?: AuthMeta; readonly tokens?: TokenEvent }
  | { readonly kind: 'refused'; readonly error: EtcdErrorName };

/**
 * Rejects a command whose names or keys are too long. Called before the command goes to the log.
 * @throws {EtcdError} `request-too-large`
 */
export function checkAuthCommand(command: AuthCommand): void {
  const { user, role, permission } = command as { user?: string; role?: string; permission?: Permission };
  const parts = [user, role, permission?.key, permission?.rangeEnd];
  if (parts.some((part) => part !== undefined && Buffer.byteLength(part) > KEY_BYTES_MAX)) {
    throw new EtcdError('request-too-large');
  }
}

const UNCHANGED: AuthOutcome = { kind: 'done' };

/**
 * Applies an already authorized change to users or roles. Validates it in the same order as etcd, so the errors match.
 * Source: etcd, server/auth/store.go.
 */
export function applyAuth(space: AuthSpace, transaction: StoreTransaction, command: AuthCommand): AuthOutcome {
  const store = new Administration(space, transaction);
  switch (command.kind) {
    case 'auth-enable':
      return store.enable();
    case 'auth-disable':
      return store.disable();
    case 'user-add':
      return store.addUser(command.user, command.passwordHash);
    case 'user-delete':
      return store.deleteUser(command.user);
    case 'user-change-password':
      return store.changePassword(command.user, command.passwordHash);
    case 'user-grant-role':
      return store.grantRole(command.user, command.role);
    case 'user-revoke-role':
      return store.revokeRole(command.user, command.role);
    case 'role-add':
      return store.addRole(command.role);
    case 'role-delete':
      return store.deleteRole(command.role);
    case 'role-grant':
      return store.grantPermission(command.role, command.permission);
    case 'role-revoke':
      return store.revokePermission(command.role, command.key, command.rangeEnd);
    case 'authenticate':
      return store.authenticate(command.user, command.revision, command.token);
  }
}

class Administration {
  private readonly meta: AuthMeta;

  constructor(
    private readonly space: AuthSpace,
    private readonly transaction: StoreTransaction,
  ) {
    this.meta = space.meta(transaction);
  }

  enable(): AuthOutcome {
    if (this.meta.enabled) return UNCHANGED;
    const root = this.user(ROOT);
    if (root === undefined) return rejection('root-user-missing');
    if (!root.roles.includes(ROOT)) return rejection('root-role-missing');
    return this.save({ ...this.meta, enabled: true });
  }

  disable(): AuthOutcome {
    if (!this.meta.enabled) return UNCHANGED;
    return this.changed({ enabled: false, tokens: { kind: 'all-revoked' } });
  }

  addUser(name: string, passwordHash: string | undefined): AuthOutcome {
    if (name === '') return rejection('user-empty');
    if (this.user(name) !== undefined) return rejection('user-exists');
    this.space.putUser(this.transaction, { name, passwordHash, roles: [] });
    return this.changed();
  }

  deleteUser(name: string): AuthOutcome {
    if (this.meta.enabled && name === ROOT) return rejection('invalid-auth-management');
    if (this.user(name) === undefined) return rejection('user-not-found');
    this.space.removeUser(this.transaction, name);
    return this.changed({ tokens: { kind: 'revoked', user: name } });
  }

  changePassword(name: string, passwordHash: string): AuthOutcome {
    const user = this.user(name);
    if (user === undefined) return rejection('user-not-found');
    // A user who was created without a password never gets one. Such a user can log in only with a certificate.
    if (user.passwordHash !== undefined) this.space.putUser(this.transaction, { ...user, passwordHash });
    return this.changed({ tokens: { kind: 'revoked', user: name } });
  }

  grantRole(name: string, role: string): AuthOutcome {
    const user = this.user(name);
    if (user === undefined) return rejection('user-not-found');
    // Every user can get the root role, even if no command has created this role.
    if (role !== ROOT && this.role(role) === undefined) return rejection('role-not-found');
    if (user.roles.includes(role)) return UNCHANGED;
    this.space.putUser(this.transaction, { ...user, roles: [...user.roles, role].sort(byBytes) });
    return this.changed();
  }

  revokeRole(name: string, role: string): AuthOutcome {
    if (this.meta.enabled && name === ROOT && role === ROOT) return rejection('invalid-auth-management');
    const user = this.user(name);
    if (user === undefined) return rejection('user-not-found');
    if (!user.roles.includes(role)) return rejection('role-not-granted');
    this.space.putUser(this.transaction, without(user, role));
    return this.changed();
  }

  addRole(name: string): AuthOutcome {
    if (name === '') return rejection('role-empty');
    if (this.role(name) !== undefined) return rejection('role-exists');
    this.space.putRole(this.transaction, { name, permissions: [] });
    return this.changed();
  }

  deleteRole(name: string): AuthOutcome {
    if (this.meta.enabled && name === ROOT) return rejection('invalid-auth-management');
    if (this.role(name) === undefined) return rejection('role-not-found');
    this.space.removeRole(this.transaction, name);
    // Remove the role from its users. Otherwise these users would get the permissions of a later role with the same name.
    for (const user of this.space.users(this.transaction)) {
      if (user.roles.includes(name)) this.space.putUser(this.transaction, without(user, name));
    }
    return this.changed();
  }

  grantPermission(name: string, permission: Permission): AuthOutcome {
    if (!isRange(permission)) return rejection('invalid-auth-management');
    const role = this.role(name);
    if (role === undefined) return rejection('role-not-found');
    const { key, rangeEnd } = permission;
    const others = role.permissions.filter((each) => !sameRange(each, key, rangeEnd));
    const permissions = [...others, permission].sort((a, b) => Buffer.compare(a.key, b.key));
    this.space.putRole(this.transaction, { name, permissions });
    return this.changed();
  }

  revokePermission(name: string, key: Buffer, rangeEnd: Buffer): AuthOutcome {
    const role = this.role(name);
    if (role === undefined) return rejection('role-not-found');
    const permissions = role.permissions.filter((each) => !sameRange(each, key, rangeEnd));
    if (permissions.length === role.permissions.length) return rejection('permission-not-granted');
    this.space.putRole(this.transaction, { name, permissions });
    return this.changed();
  }

  /** Issues a token. Fails if users or roles changed after the password check, because the password itself may have changed. */
  authenticate(name: string, checkedAt: AuthRevision, token: string): AuthOutcome {
    if (!this.meta.enabled) return rejection('auth-not-enabled');
    if (checkedAt !== this.meta.revision) return rejection('auth-old-revision');
    return { kind: 'done', tokens: { kind: 'issued', user: name, token } };
  }

  private user(name: string): User | undefined {
    return this.space.user(this.transaction, name);
  }

  private role(name: string): Role | undefined {
    return this.space.role(this.transaction, name);
  }

  /**
   * Saves a change to users or roles.
   * Invariant `auth-revision-counts-changes`: each change increases the auth revision.
   */
  private changed(change: { readonly enabled?: boolean; readonly tokens?: TokenEvent } = {}): AuthOutcome {
    const { enabled = this.meta.enabled, tokens } = change;
    return this.save({ enabled, revision: this.meta.revision + 1n }, tokens);
  }

  private save(meta: AuthMeta, tokens?: TokenEvent): AuthOutcome {
    invariant(meta.revision >= this.meta.revision, 'auth-revision-counts-changes');
    this.space.setMeta(this.transaction, meta);
    return tokens === undefined ? { kind: 'done', meta } : { kind: 'done', meta, tokens };
  }
}

function rejection(error: EtcdErrorName): AuthOutcome {
  return { kind: 'refused', error };
}

function without(user: User, role: string): User {
  return { ...user, roles: user.roles.filter((each) => each !== role) };
}

function sameRange(permission: Permission, key: Buffer, rangeEnd: Buffer): boolean {
  return permission.key.equals(key) && permission.rangeEnd.equals(rangeEnd);
}

/** Reports whether a permission covers at least one key. */
function isRange({ key, rangeEnd }: Permission): boolean {
  const { end } = spanOf(key, rangeEnd);
  return key.length > 0 && (end === undefined || Buffer.compare(key, end) < 0);
}

function byBytes(a: string, b: string): number {
  return Buffer.compare(Buffer.from(a), Buffer.from(b));
}
