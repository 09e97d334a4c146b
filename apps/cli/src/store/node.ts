import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { Command } from 'commander';
import { addressOf } from '@synod/launcher';
import { type Coordination, readStoreState, type SpannedState, splitsForNodes, type StoreState } from '@synod/metadata';
import { SynodError } from '@synod/runtime';
import { DEFAULT_FOLDER } from '../foreground';
import { table } from '../format';
import { type EndpointOptions, withClient, withEndpoints } from '../session';
import { SYNOD } from '../terminal';
import { countText, durationText, sizeText } from '../units';
import { ADMIN, fetchStore, order, show, viewCommand, type ViewOptions } from './admin-api';
import { addLocalNode, dropLocalNode, localPlan } from '../local-nodes';
import { cordonCommand, uncordonCommand } from './cordon';
import { Forecast } from './forecast';
import { followMoves } from './moves';
import { type NodeSummary, summarizeNodes } from './node-summary';

/** Time limit for a new node to register. */
const START_MS = 60_000;
const POLL_MS = 100;

interface MovingOptions extends EndpointOptions {
  readonly wait: boolean;
}

interface LocalOptions extends MovingOptions {
  readonly data: string;
}

const HELP = `
"add" prints the plan as it stands when the node joins. With more than four nodes, the cluster may
then choose other shards, and the command names the difference. It waits for the splits that the
node causes at once, but not for those that begin only after the grace time.

Examples:
  synod node drain storage-shard-1
  synod node remove storage-shard-1
  synod node cordon 10.0.0.2`;

export function nodeCommand(): Command {
  const moving = (name: string, description: string): Command =>
    withEndpoints(new Command(name))
      .description(description)
      .option('--no-wait', 'return before the replicas have moved; Ctrl-C also lets the moves continue');
  const data = ['--data <folder>', 'folder of "synod up"', DEFAULT_FOLDER] as const;
  return new Command('node')
    .description('List, add, drain and remove storage nodes, and cordon machines.')
    .addHelpText('after', HELP)
    .addCommand(viewCommand('list', 'Show the storage nodes and their replicas.').action(list))
    .addCommand(
      moving('add', 'Start one more storage node in a running "synod up", and say which shards will move.')
        .option(...data)
        .action(add),
    )
    .addCommand(cordonCommand())
    .addCommand(uncordonCommand())
    .addCommand(moving('drain', 'Move all replicas off a node.').argument('<node>').action(drain))
    .addCommand(
      moving('undrain', 'Let a drained or removed node hold replicas again.').argument('<node>').action(undrain),
    )
    .addCommand(
      moving('remove', 'Give up a drained or dead node, and rebuild its replicas on other nodes.')
        .argument('<node>')
        .option(...data)
        .action(remove),
    );
}

async function list(options: ViewOptions): Promise<void> {
  const nodes = summarizeNodes(await fetchStore(options));
  const heading = ['node', 'address', 'state', 'health', 'zone', 'weight', 'replicas', 'leads', 'data'];
  const rows = nodes.map(({ node, address, state, cordoned, health, zone, weight, replicas, leaders, bytes }) =>
    [
      node,
      address ?? '-',
      cordoned ? `${state}, cordoned` : state,
      health,
      zone ?? '-',
      weight,
      replicas,
      leaders,
      sizeText(bytes),
    ].map(String),
  );
  show(options, { nodes }, table([heading, ...rows]));
}

function add(options: LocalOptions): Promise<void> {
  return withClient(options, async ({ etcd: coordination }, { endpoints }) => {
    const folder = path.resolve(options.data);
    if ((await localPlan(folder, endpoints)) === undefined) {
      throw new SynodError(
        'failed-precondition',
        `${folder} is not the folder of this cluster; correct --data, or start a storage-shard program with a new --node-id and --consensus ${endpoints.join(',')}`,
      );
    }
    let before = await readStoreState(coordination);
    const usedIds = before.nodes.map(({ nodeId }) => nodeId);
    const node = await addLocalNode(folder, usedIds);
    const deadline = performance.now() + START_MS;
    let joined = before;
    while (summaryOf(joined, node.id) === undefined) {
      if (performance.now() > deadline) {
        throw new SynodError(
          'unavailable',
          `${node.id} was added, but has not started; see ${folder}/logs/${node.id}.log`,
        );
      }
      await pause(POLL_MS);
      [before, joined] = [joined, await readStoreState(coordination)];
    }
    say(`${node.id} has joined at ${addressOf(node)}`);
    const forecast = new Forecast(before, joined);
    for (const line of forecast.announcement()) say(line);
    if (!options.wait) return say(`the planner may revise this plan after each move; see "${SYNOD} moves"`);
    const after = await followMoves(coordination);
    for (const line of forecast.outcome(after)) say(line);
    sayFilled(after, node.id);
  });
}

function drain(nodeId: string, options: MovingOptions): Promise<void> {
  return withClient(options, async ({ etcd: coordination }) => {
    await order(coordination, ADMIN.DrainNode, { nodeId });
    if (!options.wait) return say(`${nodeId} is draining; follow the moves with "${SYNOD} moves --wait"`);
    await followEmptying(coordination, nodeId);
    say(`${nodeId} is drained; remove it with "${SYNOD} node remove ${nodeId}"`);
  });
}

function undrain(nodeId: string, options: MovingOptions): Promise<void> {
  return withClient(options, async ({ etcd: coordination }) => {
    await order(coordination, ADMIN.UndrainNode, { nodeId });
    say(`${nodeId} is active`);
    if (options.wait) sayFilled(await followMoves(coordination), nodeId);
  });
}

function remove(nodeId: string, options: LocalOptions): Promise<void> {
  return withClient(options, async ({ etcd: coordination }, { endpoints }) => {
    await order(coordination, ADMIN.RemoveNode, { nodeId });
    const plan = await localPlan(options.data, endpoints);
    const isLocal = plan?.processes.some(({ id }) => id === nodeId) === true;
    if (isLocal) await dropLocalNode(options.data, nodeId);
    if (!options.wait) return say(`${nodeId} is removed; follow the moves with "${SYNOD} moves --wait"`);
    await followEmptying(coordination, nodeId);
    const next = isLocal ? `delete ${path.join(options.data, nodeId)}` : 'stop it and delete its data folder';
    say(`${nodeId} is removed; you may ${next}`);
  });
}

function sayFilled(store: SpannedState, nodeId: string): void {
  const { replicas = 0, bytes = 0 } = summaryOf(store, nodeId) ?? {};
  say(`${nodeId} holds ${countText(replicas, 'replica')} with ${sizeText(bytes)}`);
  if (splitsForNodes(store).length === 0) return;
  const grace = durationText(store.settings.graceMs);
  say(
    `unless you drain another node, the shards split for this one after ${grace}; see --grace of "${SYNOD} settings"`,
  );
}

/** Shows progress until no shard has a replica on the node. */
async function followEmptying(coordination: Coordination, nodeId: string): Promise<void> {
  await followMoves(coordination, (store) => {
    if (summaryOf(store, nodeId)?.state === 'active') {
      throw new SynodError('conflict', `${nodeId} has become active again; see "${SYNOD} node list"`);
    }
    return store.shards.every(({ report }) => report.members.every((member) => member.nodeId !== nodeId));
  });
}

function summaryOf(store: StoreState, nodeId: string): NodeSummary | undefined {
  return summarizeNodes(store).find(({ node }) => node === nodeId);
}

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}
