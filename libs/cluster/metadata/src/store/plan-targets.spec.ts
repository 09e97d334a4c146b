import * as fc from 'fast-check';
import { aStorageNode, ModelStore } from '../testing/model-store';
import { COPIES_PER_NODE_MAX, remainingMoves } from './plan-targets';
import { Roster, votersOf } from './roster';

function aStore(nodeCount: number, shardCount = 32): ModelStore {
  return new ModelStore(
    shardCount,
    Array.from({ length: nodeCount }, (_, index) => aStorageNode(`s${index + 1}`)),
  );
}

function tally(ids: readonly string[]): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const id of ids) counts[id] = (counts[id] ?? 0) + 1;
  return counts;
}

const members = ({ shards }: ModelStore) => shards.flatMap(({ report }) => report.members);
const held = (store: ModelStore) => tally(members(store).map(({ nodeId }) => nodeId));
const led = ({ shards }: ModelStore) => tally(shards.map(({ report }) => report.leader));
const moves = ({ shards }: ModelStore) => shards.flatMap(({ target }) => target?.move ?? []);
const fewestVoters = ({ shards }: ModelStore) => Math.min(...shards.map(({ report }) => votersOf(report).length));

/** Promotes the learner of each shard without demoting a voter, as a leader did below store version 4. */
function promoteInSingleStep(store: ModelStore): void {
  store.shards = store.shards.map(({ report, target }) => ({
    report: {
      ...report,
      version: report.version + 1,
      members: report.members.map((member) => ({ ...member, learner: false })),
    },
    target,
  }));
}

describe('a new node', () => {
  it('gets its share of replicas and leaders, a few copies at a time', () => {
    const store = aStore(3);
    store.start(aStorageNode('s4'));
    expect(remainingMoves(store)).toHaveLength(23);
    store.settle(() => expect(moves(store).length).toBeLessThanOrEqual(COPIES_PER_NODE_MAX));
    expect([store.copies, held(store)['s4']]).toEqual([23, 23]);
    expect(led(store)).toEqual({ s1: 8, s2: 8, s3: 8, s4: 8 });
    expect(remainingMoves(store)).toEqual([]);
  });

  it('raises single replicas to three only if it is the third node', () => {
    const store = aStore(1);
    store.start(aStorageNode('s2'));
    store.settle();
    expect(held(store)).toEqual({ s1: 16, s2: 16 });
    store.start(aStorageNode('s3'));
    store.settle();
    expect(held(store)).toEqual({ s1: 32, s2: 32, s3: 32 });
  });

  it('turns a running move of a single replica into an addition if it is the third node', () => {
    const store = aStore(1);
    store.start(aStorageNode('s2'));
    store.step();
    store.start(aStorageNode('s3'));
    store.settle(() => expect(held(store)['s1']).toBe(32));
    expect(held(store)).toEqual({ s1: 32, s2: 32, s3: 32 });
  });

  it.each<[string, (store: ModelStore) => unknown]>([
    ['moves are paused', (store) => (store.settings.paused = true)],
    ['its disk is full', (store) => store.start(aStorageNode('s4', { full: true }))],
  ])('gets nothing while %s', (_, hinder) => {
    const store = aStore(3);
    store.start(aStorageNode('s4'));
    hinder(store);
    store.settle();
    expect(store.copies).toBe(0);
  });

  it('loses its learners if it stops during the copy', () => {
    const store = aStore(3);
    store.start(aStorageNode('s4'));
    store.step();
    expect(held(store)['s4']).toBe(COPIES_PER_NODE_MAX);
    store.stop('s4');
    store.settle();
    expect(held(store)).toEqual({ s1: 32, s2: 32, s3: 32 });
  });

  it('replaces no voter if it stops before its promotion', () => {
    const store = aStore(3);
    store.start(aStorageNode('s4'));
    store.step();
    store.stop('s4');
    store.settle();
    expect(held(store)).toMatchObject({ s1: 32, s2: 32, s3: 32 });
  });
});

it('a full node leads nothing, and no other voter leaves its shards until it is drained', () => {
  const store = aStore(3);
  store.start(aStorageNode('s4'));
  store.step();
  store.start(aStorageNode('s1', { full: true }));
  store.settle();
  expect([held(store)['s2'], held(store)['s3'], led(store)['s1']]).toEqual([32, 32, undefined]);
  store.mark('s1', { state: 'draining' });
  store.settle();
  expect(held(store)).toEqual({ s2: 32, s3: 32, s4: 32 });
});

describe('a draining node', () => {
  it.each([4, 5, 7])('among %i gives up its leaderships first, and only its own replicas move', (nodeCount) => {
    const store = aStore(nodeCount);
    const before = held(store)['s2'];
    store.mark('s2', { state: 'draining' });
    store.settle(() => expect([led(store)['s2'], fewestVoters(store)]).toEqual([undefined, 3]));
    expect([held(store)['s2'], store.copies]).toEqual([undefined, before]);
  });

  it('stays in every shard that has a voter down', () => {
    const store = aStore(5);
    const withBoth = () =>
      store.shards.filter(({ report }) => report.members.filter(({ nodeId }) => nodeId <= 's2').length === 2).length;
    const before = withBoth();
    store.stop('s1');
    store.mark('s2', { state: 'draining' });
    store.settle();
    expect(before).toBeGreaterThan(0);
    expect(withBoth()).toBe(before);
  });
});

describe('a node that is down', () => {
  it('keeps its replicas during the grace time, and gets its leaderships back', () => {
    const store = aStore(4);
    store.stop('s1');
    store.settle();
    expect(Object.values(led(store)).sort()).toEqual([10, 11, 11]);
    store.start(aStorageNode('s1'));
    store.settle();
    expect([store.copies, led(store)['s1']]).toEqual([0, 8]);
  });

  it('is replaced after the grace time, as soon as there is another node', () => {
    const store = aStore(3);
    store.stop('s1');
    store.mark('s1', { gone: true });
    store.settle();
    expect(held(store)).toEqual({ s1: 32, s2: 32, s3: 32 });
    store.start(aStorageNode('s4'));
    store.settle();
    expect(held(store)).toEqual({ s2: 32, s3: 32, s4: 32 });
  });

  it('delays no repair of a shard that has a majority', () => {
    const store = aStore(5);
    store.stop('s1');
    store.stop('s2');
    store.mark('s2', { gone: true });
    store.settle();
    const nodesOfShards = store.shards.map(({ report }) => report.members.map(({ nodeId }) => nodeId));
    expect(nodesOfShards.filter((ids) => ids.includes('s2') && !ids.includes('s1'))).toEqual([]);
  });
});

describe('a lost replica', () => {
  it('is rebuilt on the new disk of its node, under a new id', () => {
    const store = aStore(3);
    store.start(aStorageNode('s2', { incarnation: 'second' }));
    store.settle();
    const rebuilt = { replicaId: 4, nodeId: 's2', incarnation: 'second', learner: false };
    expect(members(store).filter(({ nodeId }) => nodeId === 's2')).toEqual(Array(32).fill(rebuilt));
  });

  it('leaves in place of a running voter that waits for its comparison, below store version 4', () => {
    const store = aStore(3, 1);
    store.start(aStorageNode('s4'));
    store.mark('s1', { state: 'draining' });
    store.step();
    promoteInSingleStep(store);
    store.start(aStorageNode('s2', { incarnation: 'second' }));
    store.plan();
    expect(moves(store)).toMatchObject([{ remove: members(store).find(({ nodeId }) => nodeId === 's2')?.replicaId }]);
  });

  it('is rebuilt while other moves wait for their comparisons', () => {
    const store = aStore(3);
    store.start(aStorageNode('s4'));
    store.step();
    store.shards = store.shards.map(({ report, target }) => ({
      report: { ...report, comparing: target?.move && true },
      target,
    }));
    const { report } = store.shards[31]!;
    store.shards[31] = { report: { ...report, members: report.members.slice(0, 2) }, target: undefined };
    store.plan();
    expect(store.shards[31].target?.move?.add?.nodeId).toBe('s4');
    expect(moves(store)).toHaveLength(COPIES_PER_NODE_MAX + 1);
  });

  it('is rebuilt before any move that only improves the balance', () => {
    const store = aStore(3);
    const { report } = store.shards[31]!;
    store.shards[31] = { report: { ...report, members: report.members.slice(0, 2) }, target: undefined };
    store.start(aStorageNode('s4'));
    store.plan();
    expect(store.shards[31].target?.move).toEqual({ version: 0, add: { nodeId: 's4', incarnation: 'first' } });
  });
});

it('the voters of a shard span three zones at every step while each zone is replaced', () => {
  const generation = (number: number) => ['a', 'b', 'c'].map((zone) => aStorageNode(`${zone}${number}`, { zone }));
  const store = new ModelStore(8, generation(1));
  for (const node of generation(2)) store.start(node);
  for (const { nodeId } of generation(1)) store.mark(nodeId, { state: 'draining' });
  const check = (): void => {
    for (const { report } of store.shards)
      expect(new Set(votersOf(report).map(({ nodeId }) => nodeId[0])).size).toBe(3);
  };
  store.stop('b2');
  store.settle(check);
  store.start(aStorageNode('b2', { zone: 'b' }));
  store.settle(check);
  expect(held(store)).toEqual({ a2: 8, b2: 8, c2: 8 });
});

it('fewer wanted replicas need no copy', () => {
  const store = aStore(3);
  store.settings.replicas = 1;
  store.settle();
  expect([store.copies, Object.values(held(store)).sort()]).toEqual([0, [10, 11, 11]]);
});

it('the store keeps three voters through any events, and settles once all nodes run', async () => {
  const event = fc.record({
    kind: fc.constantFrom('start', 'lose-disk', 'stop', 'gone', 'drain', 'wait'),
    nodeId: fc.constantFrom('s1', 's2', 's3', 's4', 's5', 's6'),
    weight: fc.constantFrom(1, 0.5, 3),
    zone: fc.constantFrom(undefined, 'a', 'b', 'c'),
    steppingShards: fc.nat(255),
  });
  const property = fc.property(fc.array(event, { minLength: 12, maxLength: 24 }), (events) => {
    const store = aStore(4, 8);
    const check = (): void => expect(fewestVoters(store)).toBeGreaterThanOrEqual(3);
    for (const [index, { kind, nodeId, weight, zone, steppingShards }] of events.entries()) {
      const roster = new Roster(store);
      const incarnation = roster.node(nodeId)?.incarnation ?? 'first';
      const isWhole = members(store).every((member) => roster.isCurrent(member));
      const hasSpare = store.nodes.filter((node) => roster.isActive(node)).length > 3;
      if (kind === 'start') store.start(aStorageNode(nodeId, { incarnation, weight, zone }));
      if (kind === 'lose-disk' && isWhole) store.start(aStorageNode(nodeId, { incarnation: `disk-${index}` }));
      if (kind === 'stop' || kind === 'gone') store.stop(nodeId);
      if (kind === 'gone') store.mark(nodeId, { gone: true });
      if (kind === 'drain' && hasSpare) store.mark(nodeId, { state: 'draining' });
      store.step((shard) => ((steppingShards >> shard) & 1) === 1);
      check();
    }
    store.running = store.nodes.map(({ nodeId, incarnation }) => aStorageNode(nodeId, { incarnation }));
    store.settle(check);
    const roster = new Roster(store);
    expect(members(store).map((member) => roster.canReceive(member) && !member.learner)).toEqual(Array(24).fill(true));
    expect(remainingMoves(store)).toEqual([]);
  });
  await fc.assert(property, { numRuns: 15 });
});
