// Compares the story of a call with what the simulator has seen at the acceptors and the state machines.
import { DEFAULT_LOG_LIMITS, type ReplicationObserver } from '@synod/groups';
import { formatBallot } from '@synod/paxos';
import type { Synod } from '@synod/sdk';
import { World } from '@synod/simulation';
import { SpanTracer, StepBook, type Story, tellStory } from '@synod/tracing';
import { decodeCommand } from '../../../apps/storage-shard/src/state/commands';
import { SimulatedCluster } from './simulated-cluster';

const SECOND_US = 1_000_000;
const COMMAND_OF: Record<string, string> = {
  'Storage/prepare': 'prepare',
  'Storage/commit-one-phase': 'commit-one-phase',
  'Storage/decide': 'decide',
  'Storage/resolve': 'resolve',
};

type Step = Story['steps'][number];

async function aCluster(seed: number) {
  const world = new World({ seed });
  const shape = { consensus: 3, storage: 3, coordinators: 1, clients: 2, shards: 4, undisturbed: true };
  const cluster = new SimulatedCluster(world, { ...shape, logLimits: DEFAULT_LOG_LIMITS, sessionRetentionMs: 600_000 });
  const tracers = new Map<string, SpanTracer>();
  const logged: string[] = [];
  cluster.tracerOf = (name, ports) => {
    const log = { info: (...line: unknown[]) => void logged.push(JSON.stringify(line)) };
    return tracers
      .set(name, new SpanTracer(new StepBook({ ...ports, log, isClient: name.startsWith('client') })))
      .get(name);
  };

  /** Durable votes, as `group instance ballot acceptor`. */
  const votes = new Set<string>();
  /** Kinds of the applied commands of shards, by `group instance`. */
  const entries = new Map<string, string[]>();
  const watcher: ReplicationObserver = cluster.watcher;
  const [vouched, applied] = [watcher.vouched.bind(watcher), watcher.applied.bind(watcher)];
  watcher.vouched = (group, from, envelope) => {
    const { message } = envelope;
    if (message.kind === 'accepted')
      votes.add(`${group} ${message.instance} ${formatBallot(message.ballot)} ${from.nodeId}`);
    vouched(group, from, envelope);
  };
  watcher.applied = (group, by, delivery) => {
    const kinds = delivery.commands.map((command) =>
      group.startsWith('shard-') ? decodeCommand(command).kind : 'etcd',
    );
    entries.set(`${group} ${delivery.instance}`, kinds);
    applied(group, by, delivery);
  };

  const settle = async <T>(promise: Promise<T>): Promise<T> => {
    let isSettled = false;
    const mark = (): void => void (isSettled = true);
    promise.then(mark, mark);
    expect(await world.run(() => isSettled)).toBe(true);
    return promise;
  };
  cluster.start();
  await world.run(() => cluster.healthy);
  await world.run(world.now + 3 * SECOND_US);
  const [{ client }, { client: other }] = [cluster.clients[0]!.host!, cluster.clients[1]!.host!];
  const shardOf = (key: string): number => client.store.routing.shardOf(Buffer.from(key));
  const leaderOf = (shard: number) =>
    cluster.storage.find(({ host }) =>
      host?.statuses().some((each) => each.shard === shard && each.status.role === 'leader'),
    );
  // The first key decides the anchor. The second lies on a shard with another leader.
  const from = 'secret/a';
  const to = [...'bcdefghijklmnop']
    .map((end) => `secret/${end}`)
    .find((key) => leaderOf(shardOf(key)) !== leaderOf(shardOf(from)))!;
  await settle(Promise.all([from, to].map((key) => client.kv.put(key, 'secret-value'))));
  entries.clear();

  return {
    world,
    client: client as Synod,
    other: other as Synod,
    from,
    to,
    shardOf,
    leaderOf,
    settle,
    logged,
    votes,
    entries,
    isTracing: () => [...tracers].some(([name, { isTracing }]) => isTracing && world.node(name)?.host !== undefined),
    async story(id: string): Promise<Story> {
      await world.run(world.now + 3 * SECOND_US);
      const nodes = cluster.servers.map(({ name: node, host }) =>
        host === undefined ? { node, error: 'unavailable' } : { node, ...tracers.get(node)!.book.stepsOf(id) },
      );
      return tellStory(nodes, { callerSteps: tracers.get('client-1')!.book.stepsOf(id).steps });
    },
  };
}
type Bench = Awaited<ReturnType<typeof aCluster>>;

const fact = (step: Step | undefined, name: string): string | undefined => step?.attributes[`synod.${name}`];
const named = (steps: readonly Step[], name: string): Step[] => steps.filter((step) => step.name === name);

function below(steps: readonly Step[], parent: Step): Step[] {
  const rest = steps.slice(steps.indexOf(parent) + 1);
  const end = rest.findIndex(({ depth }) => depth <= parent.depth);
  return end < 0 ? rest : rest.slice(0, end);
}

/** Checks that each proposal of a story has happened as told, and returns each as `group command`. */
function checkedProposals({ world, votes, entries }: Bench, { steps }: Story): string[] {
  return named(steps, 'paxos.propose').map((proposal) => {
    const slot = `${fact(proposal, 'group')} ${fact(proposal, 'instance')}`;
    const prefix = `${slot} ${fact(proposal, 'ballot')} `;
    const seen = [...votes].filter((vote) => vote.startsWith(prefix)).map((vote) => vote.slice(prefix.length));
    const inside = below(steps, proposal);
    const asked = inside.filter((step) => fact(step, 'acceptor') !== undefined);
    const told = asked.filter(({ failure }) => failure === '').map((step) => fact(step, 'acceptor'));
    expect(asked).toHaveLength(3);
    expect(seen).toEqual(expect.arrayContaining(told));
    // The last vote of a killed node may be lost on its way.
    expect(told).toEqual(expect.arrayContaining(seen.filter((node) => world.node(node)?.host !== undefined)));
    const quorum = fact(named(inside, 'paxos.chosen')[0], 'voters')?.split(',') ?? [];
    expect(quorum.length).toBeGreaterThanOrEqual(2);
    expect(seen).toEqual(expect.arrayContaining(quorum));
    expect(inside.at(-1)?.name).toBe('paxos.apply');
    expect(entries.get(slot)).toHaveLength(Number(fact(proposal, 'commands')));
    const request = steps.slice(0, steps.indexOf(proposal)).findLast(({ depth }) => depth < proposal.depth);
    const command = COMMAND_OF[request?.name ?? ''] ?? 'other';
    if (command !== 'other') expect(entries.get(slot)).toContain(command);
    return `${fact(proposal, 'group')} ${command}`;
  });
}

/** Returns the commands of two-phase commit that the shards have applied, as `group command`. */
function appliedCommands({ entries }: Bench): string[] {
  const kinds = Object.values(COMMAND_OF);
  return [...entries].flatMap(([slot, all]) =>
    all.filter((kind) => kinds.includes(kind)).map((kind) => `${slot.split(' ')[0]} ${kind}`),
  );
}

function transfer({ client, from, to }: Bench, meanwhile?: () => Promise<unknown>): Promise<void> {
  let runs = 0;
  return client.trace('t', () =>
    client.transaction(async (tx) => {
      await Promise.all([tx.get(from), tx.get(to)]);
      if (runs++ === 0) await meanwhile?.();
      tx.put(from, 'secret-90');
      tx.put(to, 'secret-110');
    }),
  );
}

describe.each([1, 2])('seed %i', (seed) => {
  it('the story of a commit has the votes and the log entries that the simulator saw', async () => {
    const bench = await aCluster(seed);
    const [anchor, participant] = [bench.shardOf(bench.from), bench.shardOf(bench.to)];
    await bench.settle(transfer(bench));
    const story = await bench.story('t');

    const expected = [
      `shard-${participant} prepare`,
      `shard-${anchor} commit-one-phase`,
      `shard-${participant} resolve`,
    ];
    expect(checkedProposals(bench, story)).toEqual(expected);
    expect(appliedCommands(bench)).toEqual(expected);
    const [commit] = named(story.steps, '2pc.commit') as [Step];
    expect(fact(commit, 'participants')).toBe([anchor, participant].sort((a, b) => a - b).join());
    const phases = below(story.steps, commit).filter(({ depth }) => depth === commit.depth + 1);
    const version = (await bench.settle(bench.client.kv.getEntry(bench.to)))?.version;
    expect(phases.map(({ node, text }) => `${node} ${text}`)).toEqual([
      `${bench.leaderOf(participant)?.name} prepare: shard ${participant} votes yes, and holds its locks`,
      `${bench.leaderOf(anchor)?.name} last vote: the anchor, shard ${anchor}, votes yes, and records the decision to commit`,
      `coordinator-1 decision: commit, at timestamp ${version}`,
      `${bench.leaderOf(participant)?.name} resolve: shard ${participant} commits its writes, and releases its locks`,
    ]);
    expect(story.notes).toEqual([]);
    expect(bench.logged.join() + JSON.stringify(story)).not.toContain('secret');
    expect(bench.isTracing()).toBe(false);
  });

  it('the story of an abort has the no vote, its cause and the release of the locks', async () => {
    const bench = await aCluster(seed);
    const [anchor, participant] = [bench.shardOf(bench.from), bench.shardOf(bench.to)];
    await bench.settle(transfer(bench, () => bench.other.kv.put(bench.from, 'secret-0')));
    const story = await bench.story('t');

    expect(checkedProposals(bench, story).toSorted()).toEqual(appliedCommands(bench).toSorted());
    const [aborted, committed] = named(story.steps, '2pc.commit').map((commit) =>
      below(story.steps, commit)
        .filter(({ depth }) => depth === commit.depth + 1)
        .map(({ text }) => text),
    );
    expect(aborted).toEqual([
      `prepare: shard ${participant} votes yes, and holds its locks`,
      `last vote: the anchor, shard ${anchor}, votes no, because a key has changed since it was read`,
      `decision: abort, because shard ${anchor} voted no`,
      `resolve: shard ${participant} drops its writes, and releases its locks`,
    ]);
    expect(committed).toContainEqual(expect.stringMatching(/^decision: commit/));
    expect(bench.logged.join() + JSON.stringify(story)).not.toContain('secret');
  });

  it('the story of a commit with an election in between has the new ballot and the dead acceptor', async () => {
    const bench = await aCluster(seed);
    const [anchor, participant] = [bench.shardOf(bench.from), bench.shardOf(bench.to)];
    const victim = bench.leaderOf(anchor)!;
    const oldVote = [...bench.votes].findLast((vote) => vote.startsWith(`shard-${anchor} `)) as string;
    const committing = transfer(bench);
    await bench.world.run(() => appliedCommands(bench).includes(`shard-${participant} prepare`));
    victim.kill('process');
    await bench.settle(committing);
    const story = await bench.story('t');

    expect(checkedProposals(bench, story).toSorted()).toEqual(appliedCommands(bench).toSorted());
    const request = named(story.steps, 'Storage/commit-one-phase');
    expect(request[0]).toMatchObject({ node: 'coordinator-1', attributes: { 'server.address': victim.name } });
    expect(request[0]?.failure).not.toBe('');
    const proposal = named(below(story.steps, request.at(-1)!), 'paxos.propose')[0]!;
    expect(proposal.node).toBe(bench.leaderOf(anchor)?.name);
    expect(parseInt(fact(proposal, 'ballot')!)).toBeGreaterThan(parseInt(oldVote.split(' ')[2]!));
    expect(below(story.steps, proposal).map(({ text }) => text)).toContain(
      `no vote for instance ${fact(proposal, 'instance')} arrives from acceptor ${victim.name}`,
    );
    expect(story.silentNodes).toEqual([victim.name]);
    expect(bench.isTracing()).toBe(false);
  });
});

it('traced puts that share a request and a log entry each have the whole story', async () => {
  const bench = await aCluster(1);
  const { kv, trace } = bench.client;
  await bench.settle(
    Promise.all([trace('one', () => kv.put('{k}1', '')), kv.put('{k}2', ''), trace('two', () => kv.put('{k}3', ''))]),
  );
  for (const id of ['one', 'two']) {
    const story = await bench.story(id);
    expect(checkedProposals(bench, story)).toHaveLength(1);
    expect(named(story.steps, 'batch')[0]?.text).toBe('does the following once, for a batch of 3 requests');
  }
});

it('a traced put of the coordination store has its votes in a value of many commands', async () => {
  const bench = await aCluster(1);
  const { coordination, trace } = bench.client;
  const put = (n: number) => coordination.put(`k${n}`, '');
  await bench.settle(put(0));
  await bench.settle(Promise.all([...Array.from({ length: 20 }, (_, n) => put(n)), trace('t', () => put(20))]));
  const story = await bench.story('t');
  expect(checkedProposals(bench, story)).toHaveLength(1);
  expect(Number(fact(named(story.steps, 'paxos.propose')[0], 'commands'))).toBeGreaterThan(8);
});

it('a story tells a refused write from a written one, and names every shard of a list', async () => {
  const bench = await aCluster(1);
  const { kv, trace } = bench.client;
  await bench.settle(
    trace('t', async () => {
      await kv.increment(bench.from).catch(() => undefined);
      await kv.compareAndSet(bench.from, 'other', 'new');
      await kv.put(bench.from, 'new');
      await kv.entries('secret').toArray();
    }),
  );
  const { steps } = await bench.story('t');
  const shard = bench.shardOf(bench.from);
  expect(named(steps, 'Storage/mutate').map(({ text }) => text)).toEqual([
    `refuses a write to shard ${shard}, because the value of a counter is no integer`,
    `refuses a write to shard ${shard}, because a key does not have the expected version or value`,
    `writes to shard ${shard}`,
  ]);
  const listed = named(steps, 'Storage/list').flatMap(({ text }) => text.match(/\d+/g) ?? []);
  expect([...new Set(listed)].sort()).toEqual(['0', '1', '2', '3']);
});

it('a call without a trace id leaves no line', async () => {
  const bench = await aCluster(1);
  await bench.settle(
    bench.client.execute({
      then: [
        { put: bench.from, value: '' },
        { put: bench.to, value: '' },
      ],
    }),
  );
  expect(bench.logged).toEqual([]);
});
