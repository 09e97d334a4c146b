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
  const isRoot: AccessCheck = (authorities, store, who) => authorities.refuseAdministration(store, who);
  return streamWhileAllowed(member, context, isRoot, piecesOf(member, context));
}

async function* piecesOf(member: ServedMember, context: CallContext): AsyncGenerator<etcdserverpb.SnapshotResponse> {
  let snapshot: StateSnapshot;
  try {
    snapshot = member.host.snapshots.open();
  } catch (error) {
    throw asStatus(error);
  }
  try {
    const { cluster, nodeId } = member.node;
    const instance = member.host.group.status().appliedThrough;
    const origin = { release: RELEASE, cluster: cluster.clusterId, member: nodeId, instance };
    const { size, pieces } = await snapshotFile(snapshot, origin, context.signal);
    let remaining = size;
    for await (const piece of pieces) {
      for (let at = 0; at < piece.length; at += PIECE_BYTES) {
        const blob = piece.subarray(at, at + PIECE_BYTES);
        remaining -= blob.length;
        const { revision } = snapshot.meta;
        yield { header: member.header(revision), remainingBytes: String(remaining), blob, version: ETCD_API_VERSION };
      }
    }
  } finally {
    snapshot.release();
  }
}
