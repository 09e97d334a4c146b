import type { EtcdPermission } from '@synod/access';
import { serviceDefinition } from '@synod/messages';
import type { EtcdCoordination } from '@synod/metadata';
import { statusOf } from '@synod/rpc';
import { SynodError } from '@synod/runtime';
import type { Command } from 'commander';
import { type EndpointOptions, type Target, withClient, withEndpoints } from '../session';
import { SYNOD } from '../terminal';

/** Methods of etcd's API for users and roles. */
export const AUTH = serviceDefinition('etcdserverpb.Auth');
/** Name of the role that has all rights. The role needs no definition. */
export const ROOT = 'root';

/** Explanations to show to the user in place of etcd's error messages. */
const EXPLANATIONS = new Map([
  ['etcdserver: user name not found', `there is no such user; see "${SYNOD} user list"`],
  ['etcdserver: role name not found', `there is no such role; see "${SYNOD} role list"`],
  ['etcdserver: user name already exists', `the user exists already; see "${SYNOD} user list"`],
  ['etcdserver: role name already exists', `the role exists already; add rights with "${SYNOD} role grant"`],
  ['etcdserver: role is not granted to the user', `the user does not have the role; see "${SYNOD} user list"`],
  ['etcdserver: invalid auth management', 'the user root and its role root cannot be removed'],
  ['etcdserver: permission denied', 'permission denied: managing users and roles needs the role root'],
]);

/** Options of a command that changes users or roles. */
export interface ChangeOptions extends EndpointOptions {
  readonly allowOpenCluster?: boolean;
}

/** Adds the options of a command that changes users or roles. */
export function withChangeOptions(command: Command): Command {
  return withEndpoints(command).option(
    '--allow-open-cluster',
    'prepare users and roles in a cluster that is not secure yet',
  );
}

/**
 * Like `administer`, for a change.
 * @throws {SynodError} `failed-precondition` if the cluster is not secure, because everybody would keep all rights there
 */
export function changeUsers<T>(options: ChangeOptions, work: (auth: EtcdCoordination) => Promise<T>): Promise<T> {
  return administer(options, (auth, { certsDir }) => {
    if (certsDir !== undefined || options.allowOpenCluster === true) return work(auth);
    throw new SynodError(
      'failed-precondition',
      `the store and jobs check users only in a secure cluster; start it with "${SYNOD} up --secure" or --certs-dir, or add --allow-open-cluster to prepare users for later`,
    );
  });
}

/** Runs `work`, which reads or changes users and roles. Replaces etcd's error messages with clearer ones. */
export function administer<T>(
  options: EndpointOptions,
  work: (auth: EtcdCoordination, target: Target) => Promise<T>,
): Promise<T> {
  return withClient(options, async ({ etcd: coordination }, target) => {
    try {
      return await work(coordination, target);
    } catch (error) {
      const explanation = EXPLANATIONS.get(statusOf(error)?.details ?? '');
      if (explanation === undefined || !(error instanceof SynodError)) throw error;
      throw new SynodError(error.kind, explanation, { cause: error });
    }
  });
}

export interface Role {
  readonly name: string;
  readonly permissions: readonly EtcdPermission[];
}

/** Reads all roles except root. */
export async function readRoles(auth: EtcdCoordination): Promise<Role[]> {
  const roles: Role[] = [];
  for (const name of (await auth.read(AUTH.RoleList, {})).roles)
    if (name !== ROOT) roles.push({ name, permissions: (await auth.read(AUTH.RoleGet, { role: name })).perm });
  return roles;
}
