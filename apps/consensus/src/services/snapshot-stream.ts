import type { etcdserverpb } from '@synod/messages';
import type { CallContext } from '@synod/rpc';
import { RELEASE } from '@synod/runtime';
import type { AccessCheck } from '../auth/gatekeeper';
import { snapshotFile } from '../snapshot/snapshot-file';
import type { StateSnapshot } from '../snapshot/state-snapshot';
import { streamWhileAllowed } from './guards/end-with-right';
import { ETCD_API_VERSION } from './wire/api-version';
import { asStatus, type ServedMember } from './member';

/** Maximum size of a snapshot chunk, in bytes. etcd uses 32 KiB. */
const PIECE_BYTES = 64 * 1024;

/**
 * Streams the present state of this member as a snapshot file. Needs no leader, so a backup is possible after the loss of a majority. Reads
 * the state twice; see `snapshotFile`.
 */
export function streamSnapshot(
  member: ServedMember,
  context: CallContext,
): AsyncGenerator<etcdserverpb.SnapshotResponse> {
  return whileRoot(member, context, piecesOf(member, context));
}

/** Yields the responses of a stream while its caller has the role `root`. */
export function whileRoot<T>(
  member: ServedMember,
  context: CallContext,
  responses: AsyncIterable<T>,
): AsyncGenerator<T> {
  const isRoot: AccessCheck = (authorities, store, who) => authorities.refuseAdministration(store, who);
  return streamWhileAllowed(member, context, isRoot, responses);
}

export function fileOf(
  member: ServedMember,
  snapshot: StateSnapshot,
  context: CallContext,
): ReturnType<typeof snapshotFile> {
  const { cluster, nodeId } = member.node;
  const instance = member.host.group.status().appliedThrough;
  const origin = { release: RELEASE, cluster: cluster.clusterId, member: nodeId, instance };
  return snapshotFile(snapshot, origin, context.signal);
}

export function* inPieces(bytes: Buffer): Generator<Buffer> {
  for (let at = 0; at < bytes.length; at += PIECE_BYTES) yield bytes.subarray(at, at + PIECE_BYTES);
}

async function* piecesOf(member: ServedMember, context: CallContext): AsyncGenerator<etcdserverpb.SnapshotResponse> {
  let snapshot: StateSnapshot;
  try {
    snapshot = member.host.snapshots.open();
  } catch (error) {
    throw asStatus(error);
  }
  try {
    const { size, pieces } = await fileOf(member, snapshot, context);
    let remaining = size;
    for await (const piece of pieces) {
      for (const blob of inPieces(piece)) {
        remaining -= blob.length;
        const { revision } = snapshot.meta;
        yield { header: member.header(revision), remainingBytes: String(remaining), blob, version: ETCD_API_VERSION };
      }
    }
  } finally {
    snapshot.release();
  }
}
