import type { etcdserverpb } from '@synod/messages';
import type { GroupMember } from '@synod/groups';
import { parseAddress, type ServiceHandlers } from '@synod/rpc';
import type { MemberOperation } from '../membership/member-changes';
import { listedMembers } from '../membership/replacements';
import { EtcdError } from '../state/errors';
import type { ServedMember } from './member';

export function clusterService(member: ServedMember): ServiceHandlers<'etcdserverpb.Cluster'> {
  const change = async (operation: MemberOperation): Promise<GroupMember[]> =>
    listedMembers(await member.host.changeMembers(operation));
  /**
   * Changes the cluster membership of one existing member.
   * @param number etcd id of the member to change
   * @returns the response header and the updated member list
   */
  const changeOne = async (
    number: string,
    operation: (replicaId: number) => MemberOperation,
  ): Promise<{ header: etcdserverpb.ResponseHeader; members: etcdserverpb.Member[] }> => {
    // This member does not know the given id. The log may contain a newer list of members, so apply the log and search again.
    if (member.find(number) === undefined) await member.host.readBarrier();
    const found = member.find(number);
    if (found === undefined) throw new EtcdError('member-not-found');
    const members = await change(operation(found.replicaId));
    return { header: member.header(), members: members.map((each) => encodeMember(member, each)) };
  };
  return {
    MemberList: ({ linearizable }, context) =>
      member.answer(context, async () => {
        if (linearizable) await member.host.readBarrier();
        return { header: member.header(), members: member.node.members.map((each) => encodeMember(member, each)) };
      }),
    MemberAdd: ({ peerURLs, isLearner: learner }, context) =>
      member.answer(context, async () => {
        const members = await change({ kind: 'add', address: addressIn(peerURLs), learner });
        const added = members.at(-1);
        if (added === undefined) throw new EtcdError('member-not-found');
        return {
          header: member.header(),
          member: encodeMember(member, added),
          members: members.map((each) => encodeMember(member, each)),
        };
      }),
    MemberRemove: ({ ID }, context) =>
      member.answer(context, () => changeOne(ID, (replicaId) => ({ kind: 'remove', replicaId }))),
    MemberUpdate: ({ ID, peerURLs }, context) =>
      member.answer(context, () =>
        changeOne(ID, (replicaId) => ({ kind: 'update', replicaId, address: addressIn(peerURLs) })),
      ),
    MemberPromote: ({ ID }, context) =>
      member.answer(context, () => changeOne(ID, (replicaId) => ({ kind: 'promote', replicaId }))),
  };
}

/** Converts a member to etcd's message `Member`. `name` is empty if the member never started. `clientURLs` is empty if the member is not running. */
function encodeMember(served: ServedMember, member: GroupMember): etcdserverpb.Member {
  const { node } = served;
  const address = node.membership.peerAddress(member);
  return {
    ID: served.numberOf(member).toString(),
    name: member.nodeId ?? '',
    peerURLs: address === undefined ? [] : [`${node.peerScheme}://${address}`],
    clientURLs: member.nodeId === undefined ? [] : [...node.clientUrls(member.nodeId)],
    isLearner: member.learner,
  };
}

/**
 * Extracts `host:port` from a member's peer URL.
 * @throws {EtcdError} `invalid-member-urls` unless `peerUrls` is a single valid URL
 */
function addressIn(peerUrls: readonly string[]): string {
  const [url = '', ...more] = peerUrls;
  const address = /^https?:\/\/([^/?#]+)$/.exec(url)?.[1];
  if (address === undefined || more.length > 0) throw new EtcdError('invalid-member-urls');
  try {
    parseAddress(address);
  } catch {
    throw new EtcdError('invalid-member-urls');
  }
  return address;
}
