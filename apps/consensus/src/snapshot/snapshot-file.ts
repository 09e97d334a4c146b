import { createHash } from 'node:crypto';
import type { Entry } from '@synod/runtime';
import { RESERVED } from '../state/reserved';
import { spanIncludes } from '../state/span';
import { type Bucket, databaseBody, databaseStart } from './bbolt/writer';
import {
  BUCKETS,
  encodeLease,
  encodePlace,
  encodeRole,
  encodeUser,
  encodeVersion,
  int64,
  NAMES,
  revisionMark,
} from './etcd-records';
import type { SnapshotOrigin } from '../snapshot-source';
import type { StateSnapshot } from './state-snapshot';

/** Size of the SHA-256 digest at the end of a snapshot file. */
export const DIGEST_BYTES = 32;

export interface SnapshotFile {
  /** Size of the whole file, in bytes. */
  readonly size: number;
  /** Bytes of the file, in order. */
  readonly pieces: AsyncIterable<Buffer>;
}

/**
 * Creates a snapshot file from a member's state, in etcd's format: a bbolt database followed by its SHA-256 digest. The file contains only
 * client data. Synod's internal keys are omitted, because they describe the nodes of this particular cluster.
 *
 * The database header contains the page count, so the state is read twice: this function counts the pages, and `pieces` produces them. No
 * disk space is needed, and only a few pages are in memory at a time.
 */
export async function snapshotFile(
  snapshot: StateSnapshot,
  origin: SnapshotOrigin,
  signal?: AbortSignal,
): Promise<SnapshotFile> {
  const buckets = bucketsOf(snapshot, origin);
  let bodyBytes = 0;
  for await (const piece of databaseBody(buckets)) {
    signal?.throwIfAborted();
    bodyBytes += piece.length;
  }
  const start = databaseStart(bodyBytes);
  return { size: start.length + bodyBytes + DIGEST_BYTES, pieces: withDigest(start, databaseBody(buckets)) };
}

async function* withDigest(start: Buffer, body: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const digest = createHash('sha256').update(start);
  yield start;
  for await (const piece of body) {
    digest.update(piece);
    yield piece;
  }
  yield digest.digest();
}

/**
 * Returns the bbolt buckets of an etcd-format snapshot. `members` and `cluster` are empty, because etcd fills them during a restore.
 * `alarm` is empty, because alarms apply only to the original cluster.
 */
function bucketsOf(snapshot: StateSnapshot, origin: SnapshotOrigin): Bucket[] {
  const { authSpace, reader } = snapshot;
  const bucket = (name: string, records: () => Entry[] = () => []): Bucket => ({
    name,
    records: () => onePage(records),
  });
  return [
    bucket(BUCKETS.alarm),
    bucket(BUCKETS.auth, () => authRecords(snapshot)),
    bucket(BUCKETS.roles, () => authSpace.roles(reader).map(encodeRole)),
    bucket(BUCKETS.users, () => authSpace.users(reader).map(encodeUser)),
    bucket(BUCKETS.cluster),
    { name: BUCKETS.keys, records: () => keyRecords(snapshot) },
    { name: BUCKETS.leases, records: () => leaseRecords(snapshot) },
    bucket(BUCKETS.members),
    bucket(BUCKETS.removedMembers),
    bucket(BUCKETS.meta, () => [
      ...compactionRecords(snapshot),
      { key: Buffer.from(NAMES.origin), value: Buffer.from(JSON.stringify(origin)) },
    ]),
  ];
}

async function* onePage(records: () => Entry[]): AsyncGenerator<Entry[]> {
  yield await Promise.resolve(records());
}

async function* keyRecords(snapshot: StateSnapshot): AsyncGenerator<Entry[]> {
  // An empty store has revision 1.
  let last = 1n;
  for await (const page of snapshot.history()) {
    const versions = page.filter(({ key }) => !spanIncludes(RESERVED, key));
    last = versions.at(-1)?.place.revision ?? last;
    yield versions.map(encodeVersion);
  }
  const { revision } = snapshot.meta;
  if (last < revision) yield [revisionMark(revision)];
}

async function* leaseRecords(snapshot: StateSnapshot): AsyncGenerator<Entry[]> {
  for await (const page of snapshot.leases()) yield page.map(encodeLease);
}

function authRecords({ authSpace, reader }: StateSnapshot): Entry[] {
  const { enabled, revision } = authSpace.meta(reader);
  return [
    { key: Buffer.from(NAMES.authEnabled), value: Buffer.from([enabled ? 1 : 0]) },
    { key: Buffer.from(NAMES.authRevision), value: int64(revision) },
  ];
}

/** Returns the records that describe compaction progress in an etcd snapshot. At startup, etcd uses them to resume an unfinished compaction. */
function compactionRecords({ meta: { compacted, removedBefore } }: StateSnapshot): Entry[] {
  if (compacted < 0n) return [];
  return [
    { key: Buffer.from(NAMES.compactionFinished), value: encodePlace({ revision: removedBefore.revision, sub: 0 }) },
    { key: Buffer.from(NAMES.compactionStarted), value: encodePlace({ revision: compacted, sub: 0 }) },
  ];
}
