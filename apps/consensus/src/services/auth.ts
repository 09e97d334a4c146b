import type { etcdserverpb } from '@synod/messages';
import { userRemovalCodec, userRemovalKey } from '@synod/metadata';
import type { CallContext, ServiceHandlers } from '@synod/rpc';
import { SynodError } from '@synod/runtime';
import { Authenticator } from './guards/authenticator';
import type { AccessCheck } from '../auth/gatekeeper';
import type { Passwords } from '../auth/passwords';
import { ROOT, type AuthCommand } from '../state/auth/auth-commands';
import { type Access, encodePermission, type Permission } from '../state/auth/auth-space';
import { EtcdError } from '../state/errors';
import { putRequest } from '../state/requests';
import { callerOf } from './guards/caller-of';
import type { ServedMember } from './member';

const ACCESSES: Readonly<Record<string, Access>> = { READ: 'read', WRITE: 'write', READWRITE: 'readwrite' };
/**
 * Full-access permission that the API reports for the root role. The permission is never stored, because root has all access implicitly.
 */
const EVERYTHING: Permission = { access: 'readwrite', key: Buffer.alloc(0), rangeEnd: Buffer.from([0]) };

type Permissions = NonNullable<etcdserverpb.AuthRoleGrantPermissionRequest__Output['perm']>;

/** Serves the gRPC service `Auth`, which manages users, roles and permissions. */
export function authService(member: ServedMember, passwords: Passwords): ServiceHandlers<'etcdserverpb.Auth'> {
  const { header, host } = member;
  const authenticator = new Authenticator(host, passwords);
  const administer = (context: CallContext, command: () => AuthCommand | Promise<AuthCommand>) =>
    member.answer(context, async () => ({
      header: header(await host.administer(await command(), callerOf(context))),
    }));
  /** Hashes a new password. First checks that the caller may set passwords, because hashing is expensive. */
  const hashFor = async (context: CallContext, password: string): Promise<string> => {
    if (host.gatekeeper.enabled) await host.directory(() => undefined, callerOf(context), ADMINISTRATOR);
    return passwords.hash(password, context.peer);
  };
  /** Ends the certificates of a user who is about to be removed. In the other order, a crash between both steps would keep them. */
  const endCertificates = async (context: CallContext, name: string): Promise<void> => {
    const user = await host.directory((space, store) => space.user(store, name), callerOf(context), ADMINISTRATOR);
    if (user === undefined || name === ROOT) return;
    const atMs = Math.floor(member.node.ports.clock.wallMs() / 1_000) * 1_000;
    await host.put(putRequest(userRemovalKey(name), userRemovalCodec.encode({ atMs })), 'service');
  };
  return {
    AuthEnable: (_, context) => administer(context, () => ({ kind: 'auth-enable' })),
    AuthDisable: (_, context) => administer(context, () => ({ kind: 'auth-disable' })),
    AuthStatus: (_, context) =>
      member.answer(context, async () => {
        const { enabled, revision } = await host.directory((space, store) => space.meta(store), 'service');
        return { header: header(), enabled, authRevision: revision.toString() };
      }),
    Authenticate: ({ name, password }, context) =>
      member.answer(context, async () => {
        const token = await authenticator.authenticate(name, password, context.peer);
        return { header: header(), token };
      }),
    UserAdd: ({ name: user, password, hashedPassword, options }, context) =>
      administer(context, async () => {
        const passwordHash =
          options?.noPassword === true ? undefined : (givenHash(hashedPassword) ?? (await hashFor(context, password)));
        return { kind: 'user-add', user, passwordHash };
      }),
    UserGet: ({ name }, context) =>
      member.answer(context, async () => {
        const user = await host.directory(
          (space, store) => space.user(store, name),
          callerOf(context),
          selfOrAdministrator(name),
        );
        if (user === undefined) throw new EtcdError('user-not-found');
        return { header: header(), roles: [...user.roles] };
      }),
    UserList: (_, context) =>
      member.answer(context, async () => {
        const users = await host.directory((space, store) => space.users(store), callerOf(context), ADMINISTRATOR);
        return { header: header(), users: users.map(({ name }) => name) };
      }),
    UserDelete: ({ name: user }, context) =>
      administer(context, async () => {
        if (host.gatekeeper.secure) await endCertificates(context, user);
        return { kind: 'user-delete', user };
      }),
    UserChangePassword: ({ name: user, password }, context) =>
      administer(context, async () => ({
        kind: 'user-change-password',
        user,
        passwordHash: await hashFor(context, password),
      })),
    UserGrantRole: ({ user, role }, context) => administer(context, () => ({ kind: 'user-grant-role', user, role })),
    UserRevokeRole: ({ name: user, role }, context) =>
      administer(context, () => ({ kind: 'user-revoke-role', user, role })),
    RoleAdd: ({ name: role }, context) => administer(context, () => ({ kind: 'role-add', role })),
    RoleGet: ({ role: name }, context) =>
      member.answer(context, async () => {
        const role = await host.directory(
          (space, store) => space.role(store, name),
          callerOf(context),
          ownRoleOrAdministrator(name),
        );
        if (role === undefined) throw new EtcdError('role-not-found');
        const permissions = name === ROOT ? [EVERYTHING] : role.permissions;
        return { header: header(), perm: permissions.map(encodePermission) };
      }),
    RoleList: (_, context) =>
      member.answer(context, async () => {
        const roles = await host.directory((space, store) => space.roles(store), callerOf(context), ADMINISTRATOR);
        return { header: header(), roles: roles.map(({ name }) => name) };
      }),
    RoleDelete: ({ role }, context) => administer(context, () => ({ kind: 'role-delete', role })),
    RoleGrantPermission: ({ name: role, perm }, context) =>
      administer(context, () => ({ kind: 'role-grant', role, permission: decodePermission(perm) })),
    RoleRevokePermission: ({ role, key, rangeEnd }, context) =>
      administer(context, () => ({ kind: 'role-revoke', role, key, rangeEnd })),
  };
}

/** Hashes of bcrypt, and those of scrypt. */
const PASSWORD_HASH = /^(\$2[aby]\$\d\d\$[./\w]{53}|\$scrypt\$ln=\d\d?,r=8,p=1(\$[\w+/=-]{1,128}){2})$/;

/** Returns the password hash of a user who is restored from a backup, or undefined if the request has none. */
function givenHash(base64: string): string | undefined {
  const hash = Buffer.from(base64, 'base64').toString();
  return PASSWORD_HASH.test(hash) ? hash : undefined;
}

const ADMINISTRATOR: AccessCheck = (authorities, store, authority) =>
  authorities.refuseAdministration(store, authority);

/** Returns a check that permits only `user` and administrators. */
function selfOrAdministrator(user: string): AccessCheck {
  return (authorities, store, authority) =>
    authority.kind === 'user' && authority.name === user ? undefined : ADMINISTRATOR(authorities, store, authority);
}

/**
 * Returns the access check for reading a role's definition. When authentication is enabled, the caller must hold that role or be an
 * administrator.
 */
function ownRoleOrAdministrator(role: string): AccessCheck {
  return (authorities, store, authority) =>
    authorities.holds(store, authority, role) ? undefined : ADMINISTRATOR(authorities, store, authority);
}

function decodePermission(perm: Permissions | null): Permission {
  if (perm === null) throw new EtcdError('permission-not-given');
  const access = ACCESSES[perm.permType];
  if (access === undefined) {
    throw new SynodError('invalid-argument', 'a permission is of a type that this release does not know');
  }
  return { access, key: perm.key, rangeEnd: perm.rangeEnd };
}
