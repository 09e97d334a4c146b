import type { EtcdPermission } from '@synod/access';
import { UsageError } from '@synod/service-kit';
import { Command } from 'commander';
import type { EtcdCoordination } from '@synod/metadata';
import { table } from '../format';
import { type EndpointOptions, namespaceName, withEndpoints } from '../session';
import { colorsOf } from '../terminal';
import { administer, AUTH, type ChangeOptions, changeUsers, readRoles, ROOT, withChangeOptions } from './auth-api';
import { repeated } from './repeated';
import {
  describePermission,
  describeRole,
  granting,
  inNamespace,
  type PermissionChange,
  permissionsIn,
  revokingAll,
  type RightOptions,
} from './role-rights';

type RoleOptions = ChangeOptions & RightOptions & { readonly readAll?: boolean; readonly writeAll?: boolean };

const HELP = `
"add", "grant" and "revoke" print what the role may do afterwards. They check all permissions first,
and then apply them one by one. After an interruption, "synod role list" shows how far a command
came.

  - Permissions add up, so "revoke" fails and changes nothing if a wider permission still covers the
    revoked one.
  - Keys, collections and queues lie in the namespace of --namespace, or else of SYNOD_NAMESPACE.
  - Only --coordination, and --namespace alone, give coordination keys.
  - --jobs and --operate hold for the whole cluster. With them, --namespace needs a flag that names
    a part of the namespace.
  - A read of old values needs the present permissions.

Examples:
  synod role add shop --collection orders --queue mails --read prices/
  synod role grant shop --coordination --read locks/shop --write locks/shop
  synod role add staging --namespace staging`;

export function roleCommand(): Command {
  const role = new Command('role')
    .description('Define roles: which keys their users may use, and whether they may run jobs.')
    .addHelpText('after', HELP);
  const command = (usage: string, description: string): Command =>
    withChangeOptions(role.command(usage)).description(description);
  withRights(command('add <role>', 'Add a role with the given permissions.')).action(add);
  command('remove <role>', 'Remove a role, also from its users.').action(remove);
  withEndpoints(role.command('list'))
    .description('Show the roles and their permissions.')
    .option('--json', 'one JSON object for each role')
    .action(list);
  withRights(command('grant <role>', 'Add permissions to a role.')).action(grant);
  withRights(command('revoke <role>', 'Take permissions from a role.')).action(revoke);
  return role;
}

function withRights(command: Command): Command {
  return command
    .option('--read <prefix>', 'read the keys of the store with a prefix; may be repeated', repeated)
    .option('--write <prefix>', 'write the keys of the store with a prefix; may be repeated', repeated)
    .option('--read-all', 'read all keys, collections and queues; without a namespace, those of every namespace')
    .option('--write-all', 'write all that --read-all reads')
    .option('--queue <name>', 'enqueue, work on and inspect the messages of a queue; may be repeated', repeated)
    .option('--collection <name>', 'declare, read and write a collection; may be repeated', repeated)
    .option('--read-collection <name>', 'only read a collection; may be repeated', repeated)
    .option('--coordination', 'apply --read and --write to coordination keys and lock names instead')
    .option(
      '--namespace <name>',
      'use all of a namespace, or with the options above only those parts of it (default for parts: SYNOD_NAMESPACE)',
      namespaceName,
    )
    .option(
      '--jobs',
      "run built-in programs on the workers, and code if the masters allow it; see and cancel one's own jobs",
    )
    .option(
      '--operate',
      "see the status of nodes; manage everybody's jobs, the store's nodes and shards, and the list of backups",
    );
}

function namedPermissions(options: RoleOptions): EtcdPermission[] {
  const rights = { ...options };
  for (const use of ['read', 'write'] as const) {
    const { [use]: prefixes = [], [`${use}All` as const]: isAll } = options;
    // A shell turns a variable that is not set into an empty argument.
    if (prefixes.includes('')) throw new UsageError(`the prefix of --${use} is empty; for all keys, pass --${use}-all`);
    if (isAll === true) rights[use] = ['', ...prefixes];
  }
  return permissionsIn(inNamespace(rights, process.env['SYNOD_NAMESPACE']));
}

async function add(name: string, options: RoleOptions): Promise<void> {
  const permissions = namedPermissions(options);
  if (permissions.length > 0) checkNotRoot(name);
  await changeUsers(options, async (auth) => {
    await auth.write(AUTH.RoleAdd, { name });
    await apply(auth, name, permissions);
  });
}

async function remove(role: string, options: ChangeOptions): Promise<void> {
  await changeUsers(options, (auth) => auth.write(AUTH.RoleDelete, { role }));
}

function grant(role: string, options: RoleOptions): Promise<void> {
  return change(role, options, (held, named) => named.map((permission) => granting(held, permission)));
}

function revoke(role: string, options: RoleOptions): Promise<void> {
  return change(role, options, revokingAll);
}

/** Grants or revokes rights. Validates all changes before applying any, so that a mistyped prefix causes no partial update. */
async function change(role: string, options: RoleOptions, changesOf: typeof revokingAll): Promise<void> {
  const named = namedPermissions(options);
  if (named.length === 0)
    throw new UsageError('name a right: --read, --write, --collection, --queue, --namespace, --jobs or --operate');
  checkNotRoot(role);
  await changeUsers(options, async (auth) => {
    const { perm: held } = await auth.read(AUTH.RoleGet, { role });
    await apply(auth, role, changesOf(held, named));
  });
}

function checkNotRoot(role: string): void {
  if (role === ROOT) throw new UsageError('the role root always has all rights; use another role');
}

/** Changes a role. Prints the permissions that the cluster then has for it. */
async function apply(auth: EtcdCoordination, role: string, changes: readonly PermissionChange[]): Promise<void> {
  for (const each of changes) {
    if ('permType' in each) await auth.write(AUTH.RoleGrantPermission, { name: role, perm: each });
    else await auth.write(AUTH.RoleRevokePermission, { role, ...each });
  }
  const { perm: held } = await auth.read(AUTH.RoleGet, { role });
  process.stdout.write(role === ROOT ? 'The role root may do everything.\n' : describeRole(role, held));
}

async function list(options: EndpointOptions & { readonly json?: boolean }): Promise<void> {
  const roles = [{ name: ROOT, rights: ['everything'] }];
  for (const { name, permissions } of await administer(options, readRoles))
    roles.push({ name, rights: permissions.map(describePermission) });
  if (options.json === true) {
    for (const role of roles) process.stdout.write(`${JSON.stringify(role)}\n`);
    return;
  }
  const rows = roles.flatMap(({ name, rights }) =>
    (rights.length === 0 ? ['none'] : rights).map((right) => [name, right]),
  );
  process.stdout.write(table([['role', 'right'].map(colorsOf(process.stdout).bold), ...rows]));
}
