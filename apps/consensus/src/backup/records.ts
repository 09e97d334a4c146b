// Parts of the state, in the form in which a backup saves them.
import { type CoordinationChange, limitChangeOf, quotaLimitKey, settingsKey } from '@synod/metadata';
import { prefixEnd, type StoreReader } from '@synod/runtime';
import { type AuthNames, type AuthSpace, roleRecord } from '../state/auth/auth-space';
import { entryOf, type KeySpace, type Version } from '../state/key-space';

/** Returns the present state of some users and roles; by default of all. */
export function authChanges(space: AuthSpace, reader: StoreReader, names?: AuthNames): CoordinationChange[] {
  const changes: CoordinationChange[] = [{ kind: 'authentication', enabled: space.meta(reader).enabled }];
  for (const name of names?.roles ?? space.roles(reader).map((role) => role.name)) {
    const role = space.role(reader, name);
    changes.push(role ? roleRecord(role) : { kind: 'removed', of: 'role', name });
  }
  for (const name of names?.users ?? space.users(reader).map((user) => user.name)) {
    const user = space.user(reader, name);
    changes.push(user ? { kind: 'user', ...user } : { kind: 'removed', of: 'user', name });
  }
  return changes;
}

/** Returns the present settings and quotas. */
export function limitsOf(cluster: KeySpace, reader: StoreReader): CoordinationChange[] {
  const start = quotaLimitKey('');
  const quotas = cluster.latestIn(reader, { start, end: prefixEnd(start) }).map(({ latest }) => latest);
  return [cluster.latest(reader, settingsKey()), ...quotas].flatMap((latest) => {
    const version = latest !== undefined && latest.version > 0n ? cluster.version(reader, latest.place) : undefined;
    return (version && limitChangeOf('put', entryOf(version))) ?? [];
  });
}

export function keyChange({ key, value, version, lease }: Version, ttlSeconds: bigint | undefined): CoordinationChange {
  const name = key.toString('base64');
  if (version === 0n) return { kind: 'removed', of: 'key', name };
  return {
    kind: 'key',
    key: name,
    value: value.toString('base64'),
    lease: String(lease),
    ttlSeconds: ttlSeconds?.toString(),
  };
}
