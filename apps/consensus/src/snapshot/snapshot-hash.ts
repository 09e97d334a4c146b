import { hashRecord, SetHash, type RecordHash } from '@synod/membership';
import { EtcdError } from '../state/errors';
import type { Version } from '../state/key-space';
import type { Revision } from '../state/requests';
import type { StateSnapshot } from './state-snapshot';

/** Hashes all records of a member's state. */
export async function hashState(
  snapshot: StateSnapshot,
): Promise<{ readonly revision: Revision; readonly hash: number }> {
  const hash = new SetHash();
  for await (const page of snapshot.records()) for (const { key, value } of page) hash.add(hashRecord(key, value));
  return { revision: snapshot.meta.revision, hash: hash.value32 };
}

export interface HistoryHash {
  /** Revision of the store when the hash was computed. */
  readonly revision: Revision;
  readonly compacted: Revision;
  /** Last revision whose changes are part of the hash. */
  readonly hashRevision: Revision;
  readonly hash: number;
}

/**
 * Hashes all versions of keys up to a revision. Members with the same compacted revision get the same hash.
 * @param requested last revision to hash; 0 or less means the present one
 * @throws {EtcdError} `future-revision` or `compacted`, like etcd's HashKV
 */
export async function hashHistory(snapshot: StateSnapshot, requested: Revision): Promise<HistoryHash> {
  const { revision, compacted } = snapshot.meta;
  if (requested > revision) throw new EtcdError('future-revision');
  if (requested > 0n && requested < compacted) throw new EtcdError('compacted');
  const hashRevision = requested > 0n ? requested : revision;
  const hash = new SetHash();
  for await (const page of snapshot.history()) {
    for (const version of page) if (version.place.revision <= hashRevision) addVersion(snapshot, hash, version);
    if ((page.at(-1)?.place.revision ?? 0n) >= hashRevision) break;
  }
  return { revision, compacted, hashRevision, hash: hash.value32 };
}

/** Adds a version of a key to the hash, unless compaction will remove the version. */
function addVersion({ meta, keySpace, reader }: StateSnapshot, hash: SetHash, version: Version): void {
  const { compacted } = meta;
  if (version.place.revision <= compacted && version.previous !== undefined) {
    const replaced = keySpace.version(reader, version.previous);
    if (replaced !== undefined && isKept(replaced, compacted)) hash.remove(hashVersion(replaced));
  }
  if (isKept(version, compacted)) hash.add(hashVersion(version));
}

/**
 * Reports whether compaction keeps the latest version of a key. Compaction drops that version only if it is a tombstone older than the
 * compaction revision.
 */
function isKept({ place, version }: Version, compacted: Revision): boolean {
  return version > 0n || place.revision >= compacted;
}

function hashVersion({ place, key, value, createRevision, version, lease }: Version): RecordHash {
  const numbers = Buffer.allocUnsafe(36);
  numbers.writeBigInt64BE(place.revision, 0);
  numbers.writeUInt32BE(place.sub, 8);
  numbers.writeBigInt64BE(createRevision, 12);
  numbers.writeBigInt64BE(version, 20);
  numbers.writeBigInt64BE(lease, 28);
  return hashRecord(Buffer.concat([numbers, key]), value);
}
