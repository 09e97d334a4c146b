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

export function roleCommand(): Command {
  const role = new Command('role').description(
    'Define roles: which keys their users may use, and whether they may run jobs.',
  );
  const command = (usage: string, description: string): Command =>
    withChangeOptions(role.command(usage)).description(description);
  withRights(command('add <role>', 'Add a role with the given rights.')).action(add);
  command('remove <role>', 'Remove a role, also from its users.').action(remove);
  withEndpoints(role.command('list'))
    .description('Show the roles and their rights.')
    .option('--json', 'one JSON object for each role')
    .action(list);
  withRights(command('grant <role>', 'Add rights to a role.')).action(grant);
  withRights(command('revoke <role>', 'Take rights from a role.')).action(revoke);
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
