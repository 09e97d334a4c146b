import { Command } from 'commander';
import { SLOT_COUNT } from '@synod/consistent-hashing';
import type { storeV1 } from '@synod/messages';
import { locate, type LocatedNode, type Location, NodeClient } from '@synod/sdk';
import { UsageError } from '@synod/service-kit';
import { escapeBytes, table } from '../format';
import { withChannels, withClient, withNamespace } from '../session';
import { SYNOD } from '../terminal';
import { show, type ViewOptions } from './admin-api';

/** Time limit for one coordinator, which searches a shard's leader for up to 3.5 s. */
const DEADLINE_MS = 15_000;
/** Number of the first nodes on the ring that are listed even without a replica. */
const LISTED_NODES = 8;

interface LocateOptions extends ViewOptions {
  readonly collection?: string;
  readonly queue?: string;
  readonly group?: string;
}

const HELP = `
The key need not exist, but you need the permission to read it. A record is not hashed, and its
index entries may lie on other shards. A queue's messages spread over all hashed shards, and the
leader of the shard with its settings dispatches them.

Examples:
  synod locate greeting
  synod locate --collection books '{"id":1}'
  synod locate --queue mail --group ada`;

export function locateCommand(): Command {
  return withNamespace(new Command('locate'))
    .description('Show the way from a key, a record or a queue to its shard and its nodes.')
    .argument('[key]', 'a key of the store; with --collection, the key of a record as JSON')
    .option('--collection <name>', 'locate a record of this collection')
    .option('--queue <name>', 'locate the settings and the dispatcher of a queue, in place of a key')
    .option('--group <name>', 'with --queue: locate the messages of this group')
    .option('--json', 'one JSON object')
    .addHelpText('after', HELP)
    .action((key: string | undefined, options: LocateOptions) => {
      const request = requestOf(key, options);
      return withClient(options, (client, target) =>
        withChannels(target, async (channels) => {
          const secure = target.tls?.cluster !== undefined;
          const token = (): string | undefined => client.etcd.token;
          const nodes = new NodeClient({ channels, secure, token, nodes: () => [], deadlineMs: DEADLINE_MS });
          const location = await locate(client, nodes, request);
          show(options, location, locationText(request, location));
        }),
      );
    });
}

function requestOf(key: string | undefined, { collection, queue, group }: LocateOptions): storeV1.LocateRequest {
  if (queue !== undefined) {
    if ((key ?? collection) !== undefined) throw new UsageError('--queue takes no key and no --collection');
    return { queue, ...(group !== undefined && { group }) };
  }
  if (group !== undefined) throw new UsageError('--group needs --queue');
  if (key === undefined || key === '') throw new UsageError('name a key, or a queue with --queue; see --help');
  return collection === undefined ? { key } : { record: { collection, key } };
}

export function locationText(request: storeV1.LocateRequest, location: Location): string {
  const { shard, position, nodes } = location;
  const steps = [
    subjectOf(request),
    ...stepsToShard(location),
    ['ring', `shard ${shard} lies at position ${position} of 2^32; clockwise from there come:`],
  ];
  const rows = nodes
    .filter(({ role }, index) => role !== null || index < LISTED_NODES)
    .map((node) => [`  ${node.node}`, String(node.position ?? 'not on the ring'), replicaText(node)]);
  const notes = notesOf(request, location).map((note) => `${note}\n`);
  return [table(steps), table([['  node', 'position', 'replica'], ...rows]), notes.join('')].filter(Boolean).join('\n');
}

function subjectOf({ key, record, queue, group }: storeV1.LocateRequest): string[] {
  const shown = (text = ''): string => escapeBytes(Buffer.from(text));
  if (record) return ['record', `${shown(record.key)} of the collection ${shown(record.collection)}`];
  if (queue === undefined) return ['key', shown(key)];
  return group === undefined
    ? ['queue', `${shown(queue)}, by the key of its settings`]
    : ['group', `${shown(group)} of the queue ${shown(queue)}`];
}

function stepsToShard({ hashed, tagged, hash, slot, shard, span }: Location): string[][] {
  if (hashed === null)
    return [
      ['hash', 'none: records lie in the order of their keys'],
      ['shard', `${shard}, which owns ${span === 'collections' ? 'all collections' : `the span ${span}`}`],
    ];
  return [
    ['hash', `murmur3("${hashed}") = ${hash}${tagged ? '; only the tag in braces counts' : ''}`],
    ['slot', `${hash} mod ${SLOT_COUNT} = ${slot}`],
    ['shard', `${shard}, which owns the slots ${span}`],
  ];
}

function replicaText({ role, down }: LocatedNode): string {
  return `${role ?? '-'}${down ? ' (down)' : ''}`;
}

function notesOf({ queue, group }: storeV1.LocateRequest, location: Location): string[] {
  const { shard, leader, leaderless, followsRing, moves, nextShard } = location;
  const notes: string[] = [];
  if (leader === null)
    notes.push(`${leaderless ? 'The shard has no leader' : 'No leader has answered'}; see "${SYNOD} status".`);
  if (!followsRing)
    notes.push('The ring only proposes its first nodes. The planner also evens out the nodes, and keeps zones apart.');
  for (const { from, to } of moves) {
    if (from !== null && to !== null) notes.push(`A replica will move from ${from} to ${to}.`);
    else notes.push(to === null ? `${from} will lose its replica.` : `${to} will get a replica.`);
  }
  if (nextShard !== null) notes.push(`Shard ${shard} is splitting, and shard ${nextShard} will take this part.`);
  if (queue !== undefined && group === undefined)
    notes.push("The leader dispatches the queue's messages. They spread over all hashed shards; try --group.");
  return notes;
}
