import { createWriteStream } from 'node:fs';
import { open } from 'node:fs/promises';
import { pipeline } from 'node:stream/promises';
import type { CoordinationRecord } from '@synod/metadata';
import { roleRecord } from '../state/auth/auth-space';
import { RESERVED } from '../state/reserved';
import { spanIncludes } from '../state/span';
import type { DatabaseReader } from './bbolt/reader';
import { EtcdFile } from './etcd-file';
import { valuesOf } from './etcd-import';
import { BUCKETS, decodeLease, decodeRole, decodeUser, decodeVersion, NAMES, type StoredVersion } from './etcd-records';

/** Writes the users, the roles and the current keys of a snapshot into a new file, as one JSON object for each line. */
export async function exportSnapshot(file: string, into: string): Promise<object> {
  const handle = await open(file, 'r');
  try {
    const { database } = await EtcdFile.open(file, handle, 'required');
    const lines = function* (): Generator<string> {
      for (const record of recordsOf(database)) yield `${JSON.stringify(record)}\n`;
    };
    await pipeline(lines(), createWriteStream(into, { flags: 'wx', mode: 0o600 }));
    return {};
  } finally {
    await handle.close();
  }
}

export function* recordsOf(database: DatabaseReader): Generator<CoordinationRecord> {
  const all = (bucket: string) => [...database.records(bucket)].flat();
  yield { kind: 'authentication', enabled: valuesOf(database, BUCKETS.auth).get(NAMES.authEnabled)?.[0] === 1 };
  yield* all(BUCKETS.roles).map(decodeRole).map(roleRecord);
  for (const user of all(BUCKETS.users).map(decodeUser)) yield { kind: 'user', ...user };
  // Only leases with keys count. The others belong to the nodes of the saved cluster, or guard nothing.
  const leases = new Map(
    all(BUCKETS.leases)
      .map(decodeLease)
      .map((lease) => [lease.id, lease]),
  );
  for (const { key, value, lease: id } of currentVersions(database)) {
    const lease = leases.get(id);
    if (leases.delete(id)) yield { kind: 'lease', id: String(id), ttlSeconds: String(lease!.ttlSeconds) };
    yield { kind: 'key', key: key.toString('base64'), value: value.toString('base64'), lease: String(id) };
  }
}

/** Yields the last version of each key of the clients, in the order of the file. Keeps only the keys in memory. */
function* currentVersions(database: DatabaseReader): Generator<StoredVersion> {
  const versions = function* (): Generator<StoredVersion> {
    for (const page of database.records(BUCKETS.keys)) yield* page.map(decodeVersion);
  };
  const last = new Map<string, number>();
  let index = 0;
  for (const { key, version } of versions()) {
    if (version === 0n || spanIncludes(RESERVED, key)) last.delete(key.toString('latin1'));
    else last.set(key.toString('latin1'), index);
    index++;
  }
  index = 0;
  for (const version of versions()) if (last.get(version.key.toString('latin1')) === index++) yield version;
}
