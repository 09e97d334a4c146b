import { isIPv6 } from 'node:net';
import { Command, InvalidArgumentError } from 'commander';
import { formatAddress, isWildcard, parseEndpoint } from '@synod/rpc';
import { SynodError } from '@synod/runtime';
import { openClient } from '@synod/sdk';
import { NODE_ID } from '@synod/service-kit';
import { escapeBytes, table } from '../format';
import { type EndpointOptions, targetOf, withEndpoints } from '../session';
import { show, viewCommand, type ViewOptions } from '../store/admin-api';
import { colorsOf } from '../terminal';
import { MemberChanges, type Newcomer } from './member-changes';
import { answers, askForMembers, labelOf } from './member-list';

const DEFAULT_PEER_PORT = 2380;
const ADDRESS = `host or host:port at which the other members reach it (default port: ${DEFAULT_PEER_PORT})`;

interface JoinOptions extends EndpointOptions {
  readonly wait: boolean;
  readonly name?: string;
}

const HELP = `
A change needs a majority of the members, and in a secure cluster the role root. Change one member
at a time. The member commands of etcdctl work too.

Until it has caught up, a new member is a learner: it copies the data, and the majority does not
wait for it. A removed member exits with 0, and refuses to start again.

"replace" refuses a member that still answers, or that the others still hear from. Right after a
crash, it takes about 10 s to find that out.

Examples:
  synod member add consensus-4 m4
  synod member replace consensus-2 m5:2380`;

export function memberCommand(): Command {
  const changing = (name: string, description: string): Command =>
    withEndpoints(new Command(name)).description(description);
  const noWait = ['--no-wait', 'return before the new member has started; run the command again to finish'] as const;
  return new Command('member')
    .description('List, add, remove and replace consensus members.')
    .addHelpText('after', HELP)
    .addCommand(
      viewCommand('list', 'Show the members, and whether they answer. Exit with 1 without a majority.').action(list),
    )
    .addCommand(
      changing('add', 'Add a member. It votes once you have started it and it has caught up.')
        .argument('<name>', 'node id of the new member', nodeId)
        .argument('<address>', ADDRESS, peerAddress)
        .option(...noWait)
        .action(add),
    )
    .addCommand(changing('remove', 'Remove a member for good.').argument('<member>', 'name or id').action(remove))
    .addCommand(
      changing('replace', 'Give the place of a lost member to a new one with an empty data folder.')
        .argument('<member>', 'name or id of the lost member')
        .argument('<address>', ADDRESS, peerAddress)
        .option('--name <name>', 'node id of the new member (default: that of the lost one)', nodeId)
        .option(...noWait)
        .action(replace),
    )
    .addCommand(
      changing('update', 'Change the peer address of a member that keeps its data folder.')
        .argument('<member>', 'name or id')
        .argument('<address>', ADDRESS, peerAddress)
        .action(update),
    );
}

async function list(options: ViewOptions): Promise<void> {
  const target = await targetOf(options);
  const { members: listed, isConfirmed } = await askForMembers(target);
  const members = await Promise.all(
    listed.map(async (member) => ({ ...member, answers: await answers(member, target) })),
  );
  const { bold, green, red } = colorsOf(process.stdout);
  const rows = members.map((member) => [
    plain(member.name ?? '-'),
    member.role,
    member.answers ? green('running') : red(member.name === null ? 'not started' : 'no answer'),
    plain(member.peer),
    plain(member.clients.join(' ')),
    member.id,
  ]);
  show(options, { members }, table([['member', 'role', 'state', 'peer', 'clients', 'id'].map(bold), ...rows]));
  if (isConfirmed) return;
  throw new SynodError(
    'unavailable',
    'no majority of the members answers, so this list may be out of date; start them, or see "Lost quorum" in docs/operate/repair.md',
  );
}

function add(name: string, peer: string, options: JoinOptions): Promise<void> {
  return change(options, async (changes) => {
    await changes.add({ name, peer });
    await join(changes, { name, peer }, options);
  });
}

function remove(member: string, options: EndpointOptions): Promise<void> {
  return change(options, async (changes) => {
    say(`${plain(labelOf(await changes.remove(member)))} is removed; it stops, and you may delete its data folder`);
  });
}

function replace(member: string, peer: string, options: JoinOptions): Promise<void> {
  return change(options, async (changes) => join(changes, await changes.replace(member, peer, options.name), options));
}

function update(member: string, peer: string, options: EndpointOptions): Promise<void> {
  return change(options, async (changes) => {
    say(`${plain(labelOf(await changes.update(member, peer)))} has the peer address ${peer}; restart it there`);
  });
}

/** Says how to start a new member, and waits until it votes. */
async function join(changes: MemberChanges, { name, peer }: Newcomer, { wait }: JoinOptions): Promise<void> {
  const members = await changes.members();
  const place = members.find((member) => member.peer === peer);
  const runs = place !== undefined && (await answers(place, changes.target));
  if (!runs) {
    const others = members.filter((member) => member !== place && member.name !== null);
    const initial = [...others, { name, peer }].map((member) => `${member.name}=${member.peer}`).join();
    say(`Start ${plain(name)} with an empty data folder. Add these flags to synod-consensus:`);
    say(plain(`  --node-id ${name} --initial-cluster-state existing --initial-cluster ${initial}`));
    say('With "synod host", put the machine into --hosts instead, and add --join.');
  }
  if (!wait && !runs) return;
  say(`waiting until ${plain(name)} has caught up; after Ctrl-C, run this command again`);
  say(`${plain(labelOf(await changes.promote(peer)))} votes at ${peer}`);
}

async function change(options: EndpointOptions, work: (changes: MemberChanges) => Promise<void>): Promise<void> {
  const target = await targetOf(options);
  const client = await openClient(target).catch((error: unknown) => {
    if (!(error instanceof SynodError) || error.kind !== 'unavailable') throw error;
    const advice =
      'a change needs a majority of the members: start them, or see "Lost quorum" in docs/operate/repair.md';
    throw new SynodError('unavailable', `${error.message}; ${advice}`, { cause: error });
  });
  try {
    await work(new MemberChanges(client.etcd, target));
  } finally {
    await client.close();
  }
}

function nodeId(text: string): string {
  if (NODE_ID.test(text)) return text;
  throw new InvalidArgumentError('expected a node id such as consensus-4');
}

function peerAddress(text: string): string {
  const isHost = isIPv6(text) || /^[\w.-]+$/.test(text);
  try {
    const { address } = parseEndpoint(isHost ? formatAddress({ host: text, port: DEFAULT_PEER_PORT }) : text);
    if (!isWildcard(address) && !address.endsWith(':0')) return address;
  } catch {
    // The error below names the accepted forms.
  }
  throw new InvalidArgumentError('expected a host, host:port or [ipv6]:port that the other members can reach');
}

function plain(text: string): string {
  return escapeBytes(Buffer.from(text));
}

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}
