import { Command } from 'commander';
import type { EtcdCoordination } from '@synod/metadata';
import { statusOf } from '@synod/rpc';
import { SynodError } from '@synod/runtime';
import { table } from '../format';
import { type EndpointOptions, withEndpoints } from '../session';
import { colorsOf } from '../terminal';
import { administer, AUTH, type ChangeOptions, changeUsers, ROOT, withChangeOptions } from './auth-api';
import { checkUserName } from '../identity/identity';
import { readNewPassword } from '../identity/password';
import { repeated } from './repeated';
import { describePermission, keptRights } from './role-rights';

interface AddOptions extends ChangeOptions {
  readonly password: boolean;
  readonly role?: readonly string[];
}

const HELP = `
A password has at most 72 bytes. "revoke" fails if another role of the user gives one of the same
permissions, unless you pass --keep-shared. If you reuse the name of a removed user, that user's
certificates work again.

Examples:
  synod user add alice --role shop
  synod user add billing --role shop --no-password && synod certs add user billing`;

export function userCommand(): Command {
  const user = new Command('user').description('Add and remove users, and give them roles.').addHelpText('after', HELP);
  const command = (usage: string, description: string): Command =>
    withChangeOptions(user.command(usage)).description(description);
  command('add <name>', 'Add a user. Reads the password from the terminal or from standard input.')
    .option('--role <role>', 'role of the user; may be repeated', repeated)
    .option('--no-password', 'allow only a certificate, from "synod certs add user"')
    .action(add);
  command('remove <name>', 'Remove a user. Open connections of the user stop working within seconds.').action(remove);
  withEndpoints(user.command('list'))
    .description('Show the users and their roles.')
    .option('--json', 'one JSON object for each user')
    .action(list);
  command('passwd <name>', "Change a user's password, and end the user's tokens.").action(changePassword);
  command('grant <name> <role>', 'Give a role to a user.').action(grant);
  command('revoke <name> <role>', 'Take a role from a user.')
    .option('--keep-shared', "leave the user those of the role's permissions that other roles give too")
    .action(revoke);
  return user;
}

async function add(name: string, options: AddOptions): Promise<void> {
  checkUserName(name);
  const { role: roles = [] } = options;
  await changeUsers(options, async (auth) => {
    // Look the roles up first, so that a mistyped role leaves no user behind.
    for (const role of roles) if (role !== ROOT) await auth.read(AUTH.RoleGet, { role });
    const password = options.password ? await readNewPassword(name) : '';
    await auth.write(AUTH.UserAdd, { name, password, options: { noPassword: !options.password } });
    for (const role of roles) await auth.write(AUTH.UserGrantRole, { user: name, role });
  });
}

async function remove(name: string, options: ChangeOptions): Promise<void> {
  await changeUsers(options, (auth) => auth.write(AUTH.UserDelete, { name }));
}

async function grant(user: string, role: string, options: ChangeOptions): Promise<void> {
  await changeUsers(options, (auth) => auth.write(AUTH.UserGrantRole, { user, role }));
}

async function revoke(
  name: string,
  role: string,
  options: ChangeOptions & { readonly keepShared?: boolean },
): Promise<void> {
  await changeUsers(options, async (auth) => {
    if (options.keepShared !== true) await checkRightsEnd(auth, name, role);
    await auth.write(AUTH.UserRevokeRole, { name, role });
  });
}

/** Throws `failed-precondition` if a user would keep a right of a role through another role. */
async function checkRightsEnd(auth: EtcdCoordination, name: string, role: string): Promise<void> {
  const { roles } = await auth.read(AUTH.UserGet, { name });
  if (role === ROOT || !roles.includes(role)) return;
  const { perm: revoked } = await auth.read(AUTH.RoleGet, { role });
  for (const other of roles.filter((each) => each !== role)) {
    const held = other === ROOT ? revoked : (await auth.read(AUTH.RoleGet, { role: other })).perm;
    const [kept] = keptRights(held, revoked);
    if (kept === undefined) continue;
    throw new SynodError(
      'failed-precondition',
      `nothing was revoked: ${name} could still ${describePermission(kept.right)}, through the role ${other}; ` +
        `to take away ${role} and leave what other roles give, add --keep-shared`,
    );
  }
}

async function list(options: EndpointOptions & { readonly json?: boolean }): Promise<void> {
  const users: { name: string; roles: string[] }[] = [];
  await administer(options, async (auth) => {
    for (const name of (await auth.read(AUTH.UserList, {})).users) {
      users.push({ name, roles: (await auth.read(AUTH.UserGet, { name })).roles });
    }
  });
  if (options.json === true) {
    for (const user of users) process.stdout.write(`${JSON.stringify(user)}\n`);
    return;
  }
  const rows = users.map(({ name, roles }) => [name, roles.join(', ')]);
  process.stdout.write(table([['user', 'roles'].map(colorsOf(process.stdout).bold), ...rows]));
}

async function changePassword(name: string, options: ChangeOptions): Promise<void> {
  await changeUsers(options, async (auth) => {
    const password = await readNewPassword(name);
    await auth.write(AUTH.UserChangePassword, { name, password });
    // For a user without a password, etcd's API reports success and changes nothing. Only a login shows the difference.
    try {
      await auth.read(AUTH.Authenticate, { name, password });
    } catch (error) {
      if (statusOf(error)?.details.includes('authentication failed') !== true) return;
      throw new SynodError(
        'failed-precondition',
        `${name} was added without a password, and can use only a certificate`,
      );
    }
  });
}
