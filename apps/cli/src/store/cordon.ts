import { setTimeout as pause } from 'node:timers/promises';
import { Command } from 'commander';
import { serviceDefinition } from '@synod/messages';
import { type EtcdCoordination, isCordoned, readStoreState, votersOf } from '@synod/metadata';
import { SynodError } from '@synod/runtime';
import { escapeBytes } from '../format';
import { type EndpointOptions, withClient, withEndpoints } from '../session';
import { SYNOD } from '../terminal';
import { countText } from '../units';
import { ADMIN, order } from './admin-api';

const { MemberList } = serviceDefinition('etcdserverpb.Cluster');
const { Status } = serviceDefinition('etcdserverpb.Maintenance');
/** Time limit for the leaderships to move. It allows for three failed transfers in a row. */
const HAND_OVER_MS = 20_000;
const POLL_MS = 200;
const NAMES = [
  '<node-or-host...>',
  'ids of members, storage nodes or coordinators, or the hosts of whole machines',
] as const;

const HELP = `
The command fails after 20 s if no other node can take over. It refuses to cordon the last running
member or storage node. A cordon outlasts restarts. A cordoned node still leads if no other can, and
masters and workers are not affected. Like an election, a move of the consensus leader may advance
the cluster's time by up to 3 s.`;

export function cordonCommand(): Command {
  return withEndpoints(new Command('cordon'))
    .description('Move leaders and clients away from nodes or machines, without moving data.')
    .argument(...NAMES)
    .option('--no-wait', 'return before the leaderships have moved')
    .addHelpText('after', HELP)
    .action(cordon);
}

export function uncordonCommand(): Command {
  return withEndpoints(new Command('uncordon'))
    .description('Let cordoned nodes or machines lead again.')
    .argument(...NAMES)
    .action(uncordon);
}

function cordon(names: string[], options: EndpointOptions & { readonly wait: boolean }): Promise<void> {
  return withClient(options, async ({ etcd }) => {
    await order(etcd, ADMIN.CordonNodes, { names });
    if (options.wait) await awaitHandOver(etcd, names);
    const leads = options.wait ? '; neither the oracle nor a shard is led from there' : '';
    say(`cordoned ${names.join(', ')}${leads}; undo it with "${SYNOD} node uncordon ${names.join(' ')}"`);
    if (await areNeeded(etcd, names))
      say(`do not stop them yet: without them, a shard or the members have no majority; see "${SYNOD} status"`);
  });
}

function uncordon(names: string[], options: EndpointOptions): Promise<void> {
  return withClient(options, async ({ etcd }) => {
    await order(etcd, ADMIN.UncordonNodes, { names });
    say(`no cordon holds for ${names.join(', ')}`);
  });
}

async function awaitHandOver(etcd: EtcdCoordination, names: readonly string[]): Promise<void> {
  const deadline = performance.now() + HAND_OVER_MS;
  for (; ; await pause(POLL_MS)) {
    const led = await ledBy(etcd, names);
    if (led.length === 0) return;
    if (performance.now() < deadline) continue;
    throw new SynodError(
      'failed-precondition',
      `the cordon holds, but no other node could take over ${led.join(' and ')}; see "${SYNOD} doctor"`,
    );
  }
}

/** Returns what the named nodes lead, such as `the oracle` and `3 shards`. */
async function ledBy(etcd: EtcdCoordination, names: readonly string[]): Promise<string[]> {
  const [{ shards, registrations }, { members }, { leader }] = await Promise.all([
    readStoreState(etcd),
    etcd.read(MemberList, {}),
    etcd.read(Status, {}),
  ]);
  const isNamed = (service: string, nodeId: string | undefined): boolean =>
    registrations.some((node) => node.service === service && node.nodeId === nodeId && isCordoned(names, node));
  const oracle = members.find(({ ID }) => ID === leader)?.name;
  const count = shards.filter(({ report }) => isNamed('storage-shard', report.leader)).length;
  return [
    ...(oracle === undefined || isNamed('consensus', oracle) ? ['the oracle'] : []),
    ...(count > 0 ? [countText(count, 'shard')] : []),
  ];
}

/** Reports whether a group that has one of the named nodes would have no running majority without them. */
async function areNeeded(etcd: EtcdCoordination, names: readonly string[]): Promise<boolean> {
  const [{ shards, registrations }, { members }] = await Promise.all([readStoreState(etcd), etcd.read(MemberList, {})]);
  const dependsOnThem = (service: string, voters: readonly string[]): boolean => {
    const running = registrations.filter((node) => node.service === service && voters.includes(node.nodeId));
    const others = running.filter((node) => !isCordoned(names, node) && node.full !== true);
    return running.some((node) => isCordoned(names, node)) && 2 * others.length <= voters.length;
  };
  const voters = members.flatMap(({ name, isLearner }) => (isLearner ? [] : name));
  const votersOfShards = shards.map(({ report }) => votersOf(report).map(({ nodeId }) => nodeId));
  return dependsOnThem('consensus', voters) || votersOfShards.some((ids) => dependsOnThem('storage-shard', ids));
}

function say(line: string): void {
  process.stdout.write(`${escapeBytes(Buffer.from(line))}\n`);
}
