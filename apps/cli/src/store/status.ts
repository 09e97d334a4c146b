import type { Command } from 'commander';
import { serviceDefinition } from '@synod/messages';
import {
  type AgedBackup,
  type BrokenLink,
  brokenLinks,
  type CutOffMember,
  cutOffMembers,
  disputedShards,
  groupLinks,
  isOnAny,
  readBackups,
  remainingMoves,
  SERVICES,
  sickMachines,
  uncomparedShards,
  underReplicated,
  type UnreachableNode,
  wantedReplicas,
  withAge,
} from '@synod/metadata';
import { callWithin, SynodError, systemClock } from '@synod/runtime';
import type { Client } from '@synod/sdk';
import type { ClusterStatus } from '@synod/store-client';
import { escapeBytes, table } from '../format';
import { type Target, withChannels, withClient } from '../session';
import { colorsOf, SYNOD, type TextStream } from '../terminal';
import { countText } from '../units';
import { show, viewCommand, type ViewOptions } from './admin-api';
import { alarmText, type RaisedAlarm, readAlarms } from './alarms';
import { backupHints, backupText } from './backups';
import { offsetText, THIS_MACHINE, WRONG_CLOCK_MS, wrongClocks } from './clocks';
import { memberEffect, storageEffect } from './full-disks';
import { linksText } from './links';
import { haltOf, MoveProgress } from './move-progress';
import { type NodeSummary, summarizeNodes } from './node-summary';
import { type Release, withReleases } from './releases';
import { cordonText, sicknessText } from './sick-machines';
import { splitsOf } from './splits/split-progress';

const CLUSTER = serviceDefinition('etcdserverpb.Cluster');
const TIMESTAMP_US = 3_000_000;

/** State of the store and of the coordination service. */
export interface Status extends ClusterStatus {
  readonly nodes: readonly (ClusterStatus['nodes'][number] & Release)[];
  readonly alarms: readonly RaisedAlarm[];
  readonly backups: readonly AgedBackup[];
  /** Names of the consensus members that vote. */
  readonly voters?: readonly string[];
  /** Members that run, but are missing from `nodes`. */
  readonly cutOff?: readonly CutOffMember[];
  /** Nodes to which this machine has no direct link. */
  readonly indirect?: readonly UnreachableNode[];
  /** Shards that have a leader, but cannot write. Absent without `--check`. */
  readonly unwritable?: Awaited<ReturnType<Client['store']['unwritable']>> | undefined;
  /** Time by which the timestamps are ahead of the members' clocks. Absent without `--check`. */
  readonly timeAheadMs?: number | undefined;
}

const HELP = `
A killed node counts as running for up to 10 s. A shard has "no leader" only if its replicas say so.
One that gave "no answer" within 3 s may be slow, cut off or down; in JSON, it is "unanswered".

--check has each leader take a timestamp and log a command that changes no key. This needs only a
login. A shard fails if that takes over 5 s, or if it has not been probed after 15 s.

A clock is wrong if it is over a minute off. A node is sick if it falls silent for a second twice
within 15 s or three times within 2 minutes, or if it loses about 5 % of its packets. One restart
does not make it sick.

The age of a followed backup can reach a minute in an idle store. A new follower is behind until its
first full backup is complete. If a follower finds a bad file, the age grows until it has repaired
the folder. The cluster remembers 16 places, and every user can read their names. Equal paths on
different machines count as one place.

Lists in JSON:
  problems, hints  sentences
  unwritable       shards that have failed --check, each with its "reason"
  sickMachines     machines that lose packets, stall, or keep disappearing
  brokenLinks      links, each with its two "ends" and the relays in "via"
  backups          "kind", "place", "host", "behind"; with a moment, "momentMs" and "ageMs"

Examples:
  synod status
  synod status --check --json`;

export function statusCommand(): Command {
  return viewCommand('status', 'Show the nodes, and whether every shard has a leader and all its replicas.')
    .option(
      '--check',
      'exit with 1 if a shard gives no answer, cannot write, has no leader or too few replicas, a machine is sick, a link is broken, rows are disputed, a disk is full, a clock is wrong, or an alarm is raised',
    )
    .addHelpText('after', HELP)
    .action(status);
}

async function status(options: ViewOptions & { readonly check?: boolean }): Promise<void> {
  const found = await withClient(options, async (client, target) => {
    const state = await client.store.status();
    // The child of an unfinished split has no keys yet, so its first election is no problem.
    const children = new Set(splitsOf(state.store).map(({ child }) => child));
    const serving = state.shards.filter(({ shard, leader }) => leader !== undefined || !children.has(shard));
    const led = serving.filter(({ shard, leader }) => leader !== undefined && !children.has(shard));
    const [nodes, alarms, backups, members, unwritable, timeAheadMs] = await Promise.all([
      withReleases(state.nodes, target, client.etcd.token),
      readAlarms(client.etcd),
      readBackups(client.etcd),
      findMembers(client, target, state),
      options.check === true ? client.store.unwritable(led.map(({ shard }) => shard)) : undefined,
      options.check === true ? readTimeAhead(client) : undefined,
    ]);
    const aged = backups.map((each) => withAge(each, Date.now()));
    return {
      ...state,
      shards: serving,
      nodes,
      alarms,
      backups: aged,
      ...members,
      unwritable,
      timeAheadMs,
      indirect: client.store.routing.routes.broken(),
    };
  });
  const { cluster, store, alarms, backups, unwritable } = found;
  const nodes = found.nodes.map(({ clockAheadMs: _, ...node }) => node);
  const links = linksOf(found);
  const sick = sickMachines(found.nodes);
  const hints = hintsOf(found);
  const problems = problemsOf(found);
  const shards = {
    count: found.shards.length,
    led: ledCount(found),
    unanswered: unansweredCount(found),
    underReplicated: underReplicated(store).length,
    disputed: disputedShards(store).length,
    uncompared: uncomparedShards(store).length,
    splitting: splitsOf(store).length,
  };
  const moves = remainingMoves(store).length;
  const data = { cluster, nodes, shards, moves, alarms, problems, backups, hints, brokenLinks: links, unwritable };
  show(
    options,
    { ...data, sickMachines: sick, cordoned: store.settings.cordoned ?? [] },
    statusText(found, process.stdout),
  );
  const needsDoctor =
    alarms.length +
      sick.length +
      links.length +
      (unwritable?.length ?? 0) +
      clockProblems(found).length +
      fullDisksOf(found).length >
    0;
  const next = shards.disputed > 0 ? 'disputes' : needsDoctor ? 'doctor' : 'node list';
  if (options.check === true && problems.length > 0) throw new Error(`${problems.join('; ')}; see "${SYNOD} ${next}"`);
}

/** Returns undefined if the oracle does not answer. The check of writes reports that. */
async function readTimeAhead({ store: { timestamps } }: Client): Promise<number | undefined> {
  try {
    await timestamps.nextFor(callWithin(systemClock, TIMESTAMP_US));
    return timestamps.latest.aheadMs;
  } catch (error) {
    if (!(error instanceof SynodError)) throw error;
    return undefined;
  }
}

function clockProblems({ nodes, timeAheadMs = 0 }: Status): string[] {
  const wrong = wrongClocks(nodes, WRONG_CLOCK_MS).filter(({ name }) => name !== THIS_MACHINE);
  return [
    ...wrong.map(
      ({ name, offsetMs }) => `the clock of ${escapeBytes(Buffer.from(name))} is ${offsetText(offsetMs)} the others`,
    ),
    ...(timeAheadMs > WRONG_CLOCK_MS ? [`the cluster's time is ${offsetText(timeAheadMs)} the clocks`] : []),
  ];
}

async function findMembers(
  { etcd }: Client,
  target: Target,
  { nodes }: ClusterStatus,
): Promise<Pick<Status, 'voters' | 'cutOff'>> {
  const { members } = await etcd.read(CLUSTER.MemberList, {});
  const { endpoints } = target;
  const cutOff = await withChannels(target, (channels) =>
    cutOffMembers(members, nodes, { channels, endpoints, token: etcd.token }),
  );
  return { cutOff, voters: members.filter(({ isLearner }) => !isLearner).map(({ name }) => name) };
}

function fullDisksOf({ nodes, store, voters = [] }: Status): string[] {
  const members = nodes.filter(({ service }) => service === 'consensus');
  const haveRoom = voters.map((voter) => members.some(({ nodeId, full }) => nodeId === voter && full !== true));
  return [...members, ...store.running]
    .filter(({ full }) => full === true)
    .map(({ service, nodeId }) => {
      const effect = service === 'consensus' ? memberEffect(haveRoom) : storageEffect(store, nodeId);
      return `the disk of ${nodeId} is full, so ${effect}`;
    });
}

function hintsOf({ store, nodes, backups, indirect = [] }: Status): string[] {
  const sick = sickMachines(nodes);
  // A node that no member relays to may simply be down.
  const relayed = indirect
    .filter((node) => node.via !== undefined && !isOnAny(sick, node))
    .map(({ nodeId }) => escapeBytes(Buffer.from(nodeId)));
  const hint = `this machine reaches ${relayed.sort().join(', ')} only through a consensus member`;
  return [...backupHints(store, backups), ...(relayed.length === 0 ? [] : [hint])];
}

function linksOf({ nodes, cutOff = [] }: Status): BrokenLink[] {
  return brokenLinks([...nodes, ...cutOff]);
}

/** Returns one sentence for each problem that needs an operator's attention. */
export function problemsOf(found: Status): string[] {
  const { shards, store, unwritable = [] } = found;
  const affecting = (count: number, problem: string): string[] =>
    count === 0 ? [] : [`${count} of ${shards.length} shards ${problem}`];
  return [
    ...affecting(shards.length - ledCount(found) - unansweredCount(found), 'have no leader'),
    ...affecting(unansweredCount(found), 'gave no answer in time'),
    ...affecting(unwritable.length, `cannot write (${escapeBytes(Buffer.from(unwritable[0]?.reason ?? ''))})`),
    ...affecting(underReplicated(store).length, 'are under-replicated'),
    ...affecting(disputedShards(store).length, 'do not serve rows in which their replicas differ'),
    ...store.running.filter(({ corrupt }) => corrupt === true).map(({ nodeId }) => `the disk of ${nodeId} is corrupt`),
    ...fullDisksOf(found),
    ...found.alarms.map((alarm) => `the ${alarmText(alarm)}`),
    ...sickMachines(found.nodes).map(sicknessText),
    ...groupLinks(linksOf(found)).map(linksText),
    ...clockProblems(found),
  ];
}

/** Formats the cluster status as a summary and a table of nodes, sorted by service. */
export function statusText(found: Status, stream: TextStream): string {
  const { bold, green, red, yellow } = colorsOf(stream);
  const { cluster, nodes, shards, store } = found;
  const problems = problemsOf(found);
  const healthy = `${shards.length} of ${shards.length} shards have a leader and ${countText(wantedReplicas(store), 'replica')}`;
  const summary = [
    `cluster ${cluster.clusterId}: ${problems.length === 0 ? green(healthy) : red(problems.join('; '))}`,
  ];
  const halt = haltOf(store);
  if (remainingMoves(store).length > 0) summary.push(yellow(new MoveProgress().observe(store, 0).text));
  else if (halt !== undefined) summary.push(yellow(`moves and repairs are ${halt}`));
  if (disputedShards(store).length > 0) summary.push(red(`name the right copy of the rows; see "${SYNOD} disputes"`));
  const { cordoned } = store.settings;
  if (cordoned !== undefined) summary.push(yellow(`${cordonText(cordoned)}; see "${SYNOD} node uncordon"`));
  const splitting = splitsOf(store).length;
  if (splitting > 0) summary.push(yellow(`${countText(splitting, 'split')} in progress; see "${SYNOD} shards"`));
  const uncompared = uncomparedShards(store).length;
  if (uncompared > 0)
    summary.push(
      yellow(`${uncompared} of ${shards.length} shards have yet to compare their replicas after the upgrade`),
    );
  for (const backup of found.backups)
    summary.push(backup.behind ? yellow(`backup is behind: ${backupText(backup)}`) : `backup: ${backupText(backup)}`);
  for (const hint of hintsOf(found)) summary.push(`hint: ${hint}`);

  const releaseOf = (service: string, id: string): string => {
    const { release = '', commit } = nodes.find((node) => node.service === service && node.nodeId === id) ?? {};
    return escapeBytes(Buffer.from(commit === undefined ? release : `${release} (${commit})`));
  };
  const storageRow = ({ node, address, state, replicas }: NodeSummary): string[] => {
    const leads = shards.filter(({ leader }) => leader === node).length;
    const notes = [countText(replicas, 'replica'), `leads ${leads}`, ...(state === 'active' ? [] : [state])];
    return ['storage-shard', node, address ?? red('not running'), releaseOf('storage-shard', node), notes.join(', ')];
  };
  const sorted = [...nodes, ...(found.cutOff ?? [])].sort((a, b) =>
    a.nodeId.localeCompare(b.nodeId, 'en', { numeric: true }),
  );
  const rows = SERVICES.flatMap((service) =>
    service === 'storage-shard'
      ? summarizeNodes(store).map(storageRow)
      : sorted
          .filter((node) => node.service === service)
          .map((node) =>
            'isPeerAddress' in node
              ? [service, node.nodeId, node.isPeerAddress ? '' : node.address, '', red('runs, but is not registered')]
              : [service, node.nodeId, node.address, releaseOf(service, node.nodeId)],
          ),
  );
  return [...summary, '', table([['service', 'node', 'address', 'release', ''].map(bold), ...rows])].join('\n');
}

function unansweredCount({ shards }: ClusterStatus): number {
  return shards.filter(({ unanswered }) => unanswered === true).length;
}

function ledCount({ shards }: ClusterStatus): number {
  return shards.filter(({ leader }) => leader !== undefined).length;
}
