import { serviceDefinition } from '@synod/messages';
import type { GrpcChannels, GrpcServer } from '@synod/rpc';
import { SynodError } from '@synod/runtime';
import type { MemberHashes } from '../health/initial-check';
import { clusterNumber } from '../membership/member-ids';
import type { ConsensusNode } from '../node';
import { hashHistory } from '../snapshot/snapshot-hash';
import { maintenanceService } from './maintenance';
import { ServedMember } from './member';

const MAINTENANCE = 'etcdserverpb.Maintenance';

/** Serves `HashKV` on the peer port. Members cannot call it on the client port, because they have no client credentials. */
export function serveHashes(peers: Pick<GrpcServer, 'addService'>, node: ConsensusNode): void {
  const { HashKV } = maintenanceService(new ServedMember(node));
  peers.addService(MAINTENANCE, { HashKV });
}

/** Returns accessors for each member's key-value hash. The local hash is computed directly, and peers are queried with `HashKV`. */
export function memberHashes(channels: Pick<GrpcChannels, 'callUnary'>, node: ConsensusNode): MemberHashes {
  const { HashKV } = serviceDefinition(MAINTENANCE);
  return {
    peers: node.members.flatMap(({ nodeId }) => (nodeId === undefined || nodeId === node.nodeId ? [] : [nodeId])),
    own: () => node.host.snapshots.with((snapshot) => hashHistory(snapshot, 0n)),
    ofPeer: async (peer, revision, timeoutUs) => {
      const address = node.membership.addresses.get(peer);
      if (address === undefined) throw new SynodError('unavailable', `the address of member ${peer} is not known`);
      const options = { deadlineMs: Math.ceil(timeoutUs / 1_000), idempotent: true };
      const answer = await channels.callUnary(address, HashKV, { revision: revision.toString() }, options);
      if (answer.header?.clusterId !== clusterNumber(node.cluster.clusterId).toString()) {
        throw new SynodError('failed-precondition', `${address} belongs to another cluster`);
      }
      return { hash: answer.hash, compacted: BigInt(answer.compactRevision) };
    },
  };
}
