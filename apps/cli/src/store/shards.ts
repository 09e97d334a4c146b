import type { Command } from 'commander';
import type { ClusterStatus } from '@synod/client';
import { SLOT_COUNT } from '@synod/consistent-hashing';
import { Roster, type ShardMember, underReplicated } from '@synod/metadata';
import { table } from '../format';
import { withClient } from '../session';
import { sizeText } from '../units';
import { show, viewCommand, type ViewOptions } from './admin-api';
import { summarizeNodes } from './node-summary';

export function shardsCommand(): Command {
  return viewCommand('shards', 'Show the replicas, the leader and the size of each shard.')
    .alias('ring')
    .action(async (options: ViewOptions) => {
      const status = await withClient(options, (client) => client.store.status());
      show(options, ringOf(status), shardsText(status));
    });
}

export function shardsText(status: ClusterStatus): string {
  const { hash, shards, balance } = ringOf(status);
  const roster = new Roster(status.store);
  const rows = shards.map(({ shard, slots, leader, unanswered, bytes }) => [
    String(shard),
    `${slots.first}–${slots.end - 1}`,
    status.store.shards[shard]?.report.members.map((member) => replicaText(member, roster)).join(' ') ?? '',
    leader ?? (unanswered ? '(no answer)' : '(none)'),
    sizeText(bytes),
  ]);
  const spread = balance.map(({ node, replicas, leaders }) => [node, String(replicas), String(leaders)]);
  return [
    `${SLOT_COUNT} slots by ${hash}, ${SLOT_COUNT / shards.length} to a shard\n`,
    table([['shard', 'slots', 'replicas', 'leader', 'size'], ...rows]),
    table([['node', 'replicas', 'leads'], ...spread]),
  ].join('\n');
}

function replicaText(member: ShardMember, roster: Roster): string {
  if (!roster.isUp(member)) return `${member.nodeId}(${roster.isLost(member) ? 'lost' : 'down'})`;
  return member.learner ? `${member.nodeId}(learner)` : member.nodeId;
}

/** Returns the shards with their hash slots, and the number of replicas and leaders on each node. */
function ringOf({ cluster, shards, store }: ClusterStatus) {
  const width = SLOT_COUNT / cluster.shardCount;
  const lacking = new Set(underReplicated(store));
  return {
    hash: cluster.hash,
    slots: SLOT_COUNT,
    shards: shards.map(({ shard, replicas, leader, unanswered = false }) => ({
      shard,
      slots: { first: shard * width, end: (shard + 1) * width },
      replicas,
      leader: leader ?? null,
      unanswered,
      bytes: store.shards[shard]?.report.bytes ?? 0,
      underReplicated: lacking.has(shard),
    })),
    balance: summarizeNodes(store).map(({ node, replicas }) => ({
      node,
      replicas,
      leaders: shards.filter(({ leader }) => leader === node).length,
    })),
  };
}
