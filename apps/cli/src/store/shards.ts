import type { Command } from 'commander';
import { SLOT_COUNT } from '@synod/consistent-hashing';
import { bySpan, outlineShards, Roster, type ShardMember, underReplicated } from '@synod/metadata';
import { boundAt, type Definition, spanText } from '@synod/records';
import { systemClock } from '@synod/runtime';
import { readableText } from '@synod/service-kit';
import { type ClusterStatus, definitionsAt } from '@synod/store-client';
import { table } from '../format';
import { withClient } from '../session';
import { sizeText } from '../units';
import { show, viewCommand, type ViewOptions } from './admin-api';
import { summarizeNodes } from './node-summary';
import { splitCommand } from './splits/split';
import { delayText, splitsOf, splitText } from './splits/split-progress';

type Definitions = ReadonlyMap<string, Definition>;

const HELP = `
A span of collections reads: orders byName ["ad"]… – orders key [40]…. That is the collection, index
and values at which the shard begins, and then those of the next shard. "…" means that only the
beginning of a value is given. An index appears as a number, such as #1, if its definition cannot be
read.

Sizes are those of one replica, uncompressed, with old versions and deleted rows. So a shard shrinks
only some time after its split. A load below 100 operations a second is left out, and is 0 in JSON.

Once there are more storage nodes than replicas, --shards auto halves the hashed shards until each
node has at least one and a half: 8 shards for four or five nodes, and 16 for up to ten. A node that
is down still counts during the grace time. A hashed shard splits for load only if it also carries a
quarter more than a node's even share.`;

export function shardsCommand(): Command {
  return viewCommand('shards', 'Show the span, replicas, leader, size and load of each shard.')
    .addCommand(splitCommand())
    .addHelpText('after', HELP)
    .action((options: ViewOptions) =>
      withClient(options, async ({ store }) => {
        const status = await store.status();
        const definitions = await definitionsAt(store, status.store.descriptors, systemClock);
        show(options, ringOf(status, definitions), shardsText(status, definitions));
      }),
    );
}

export function shardsText(status: ClusterStatus, definitions?: Definitions): string {
  const { hash, autoSplits, balance, splits } = ringOf(status);
  const roster = new Roster(status.store);
  const outlines = outlineShards(status.store).sort(bySpan);
  const rows = outlines.map(({ shard, span, splitsFrom, report }) => [
    splitsFrom === undefined ? String(shard) : `${shard}(new)`,
    readableText(Buffer.from(spanText(span, definitions)), '\\'),
    report.members.map((member) => replicaText(member, roster)).join(' '),
    status.shards[shard]?.leader ?? (status.shards[shard]?.unanswered ? '(no answer)' : '(none)'),
    sizeText(report.bytes),
    report.load === undefined ? '' : `${report.load}/s`,
  ]);
  const hashedCount = outlines.filter(({ slots }) => slots !== undefined).length;
  const division =
    hashedCount === status.cluster.shardCount ? `${SLOT_COUNT / hashedCount} to a shard` : `in ${hashedCount} shards`;
  const tableOf = (heading: string, part: string[][]): string[] =>
    part.length === 0 ? [] : [table([['shard', heading, 'replicas', 'leader', 'size', 'load'], ...part])];
  const spread = balance.map(({ node, replicas, leaders }) => [node, String(replicas), String(leaders)]);
  const notes = [...splits.map(splitText), delayText(status.store)].filter((note) => note !== undefined);
  return [
    `${SLOT_COUNT} slots by ${hash}, ${division}${autoSplits ? '; shards split by themselves (--shards auto)' : ''}\n`,
    ...tableOf('slots', rows.slice(0, hashedCount)),
    ...tableOf('span', rows.slice(hashedCount)),
    table([['node', 'replicas', 'leads'], ...spread]),
    ...(notes.length === 0 ? [] : [`${notes.join('\n')}\n`]),
  ].join('\n');
}

function replicaText(member: ShardMember, roster: Roster): string {
  if (!roster.isUp(member)) return `${member.nodeId}(${roster.isLost(member) ? 'lost' : 'down'})`;
  return member.learner ? `${member.nodeId}(learner)` : member.nodeId;
}

/** Returns the shards with their spans, the unfinished splits, and the number of replicas and leaders on each node. */
function ringOf({ cluster, shards, store }: ClusterStatus, definitions?: Definitions) {
  const lacking = new Set(underReplicated(store));
  return {
    hash: cluster.hash,
    slots: SLOT_COUNT,
    autoSplits: store.settings.autoSplits === true,
    shards: outlineShards(store).map(({ shard, span, slots, splitsFrom, report }) => ({
      shard,
      // An ordered shard owns no slot, and neither does the child of an unfinished split.
      slots:
        slots === undefined || splitsFrom !== undefined
          ? { first: SLOT_COUNT, end: SLOT_COUNT }
          : { first: slots[0], end: slots[1] },
      ordered: slots === undefined,
      span:
        slots === undefined ? { start: boundAt(span.start, definitions), end: boundAt(span.end, definitions) } : null,
      pending: splitsFrom !== undefined,
      replicas: shards[shard]?.replicas ?? [],
      leader: shards[shard]?.leader ?? null,
      unanswered: shards[shard]?.unanswered ?? false,
      bytes: report.bytes,
      load: report.load ?? 0,
      underReplicated: lacking.has(shard),
    })),
    splits: splitsOf(store),
    balance: summarizeNodes(store).map(({ node, replicas }) => ({
      node,
      replicas,
      leaders: shards.filter(({ leader }) => leader === node).length,
    })),
  };
}
