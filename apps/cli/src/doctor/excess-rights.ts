// Finds the traces of two faults of earlier releases: roles that got a whole namespace, and coordination keys that a right has opened.
import { permissionOf, type Right, rightOf } from '@synod/access';
import { Namespace, serviceDefinition } from '@synod/messages';
import type { EtcdCoordination } from '@synod/metadata';
import { readRoles, type Role } from '../security/auth-api';
import { includes, permissionsIn } from '../security/role-rights';
import { SYNOD } from '../terminal';
import { countText } from '../units';
import { type Facts, type Finding, type RightFacts, warning, type WideRole } from './facts';

const KV = serviceDefinition('etcdserverpb.KV');
const ALL_RIGHTS: readonly Right[] = [
  { kind: 'store', prefix: Buffer.alloc(0), use: 'read-write' },
  { kind: 'jobs' },
  { kind: 'operate' },
];

/** Reads the facts about rights. Needs the role root. */
export async function rightFactsOf(coordination: EtcdCoordination): Promise<RightFacts> {
  const wideRoles = (await readRoles(coordination)).flatMap(suspectNamespacesOf);
  let strayKeyCount = 0;
  for (const { key, rangeEnd } of ALL_RIGHTS.map(permissionOf))
    strayKeyCount += Number((await coordination.read(KV.Range, { key, rangeEnd, countOnly: true })).count);
  return { wideRoles, strayKeyCount };
}

/** Returns the whole namespaces that a role has beside `--jobs`, `--operate`, or a part of the same namespace. */
export function suspectNamespacesOf({ name: role, permissions }: Role): WideRole[] {
  const flag = permissions.map((each) => rightOf(each)?.kind).find((kind) => kind === 'jobs' || kind === 'operate');
  const namespaces = new Set(permissions.map(({ key }) => Namespace.ofKey(key, 'coordination').name));
  namespaces.delete(Namespace.DEFAULT.name);
  return [...namespaces].flatMap((namespace) => {
    const whole = permissionsIn({ namespace });
    const inside = permissions.filter((each) => whole.some((part) => includes(part, each)));
    if (!whole.every((part) => inside.some((each) => includes(each, part)))) return [];
    if (flag !== undefined) return { role, namespace, beside: `--${flag}` };
    return inside.length > whole.length ? { role, namespace, beside: 'a right to only a part of it' } : [];
  });
}

export function excessRights({ rights }: Pick<Facts, 'rights'>): Finding[] {
  const { wideRoles = [], strayKeyCount = 0 } = rights ?? {};
  const roles = wideRoles.map(({ role, namespace, beside }) =>
    warning(
      'wide-role',
      `The role ${role} may read and write all of the namespace ${namespace}, and also has ${beside}. In 0.4.0, --namespace with only --jobs or --operate granted the whole namespace.`,
      `If that is too much, run "${SYNOD} role revoke ${role} --namespace ${namespace}". If it is meant, give the namespace a role of its own.`,
    ),
  );
  if (strayKeyCount === 0) return roles;
  const keys = warning(
    'stray-coordination-keys',
    `The coordination service has ${countText(strayKeyCount, 'key')} under synod:store/, synod:jobs or synod:operate. Up to 0.4.0, users without a right to coordination keys could write these.`,
    'Synod does not use them, and deleting them changes no right. As root, list them with "etcdctl get --prefix --keys-only synod:", and delete them with "etcdctl del".',
  );
  return [...roles, keys];
}
