import { aStorageNode, ModelStore } from '@synod/metadata/testing';
import { Forecast } from './forecast';

/** Adds a node to a store, and lets all moves end. Returns the texts, and the shards that the node has then. */
function grow(shardCount: number, nodeCount: number): { announced: string[]; outcome: string[]; held: number[] } {
  const nodes = Array.from({ length: nodeCount }, (_, index) => aStorageNode(`storage-shard-${index + 1}`));
  const store = new ModelStore(shardCount, nodes);
  const before = { settings: store.settings, nodes: store.nodes, running: [...store.running], shards: store.shards };
  const added = `storage-shard-${nodeCount + 1}`;
  store.start(aStorageNode(added));
  // The first moves have ended before the command sees the node.
  for (let step = 0; step < 3; step++) store.step();
  const forecast = new Forecast(before, store);
  store.settle();
  const held = store.shards.flatMap(({ report: { shard, members } }) =>
    members.some(({ nodeId }) => nodeId === added) ? shard : [],
  );
  return { announced: forecast.announcement(), outcome: forecast.outcome(store), held };
}

const numbersIn = (text = ''): number[] => (text.match(/\d+/g) ?? []).map(Number);

it('the announced shards are those that then move to a fourth node', () => {
  const { announced, outcome, held } = grow(16, 3);
  expect(announced).toEqual([`12 of 16 shards will move a replica to storage-shard-4: ${held.join(', ')}`]);
  const given = outcome.flatMap((line) => numbersIn(/^storage-shard-[123] has given up (.*)/.exec(line)?.[1]));
  expect([outcome.length, given.sort((a, b) => a - b)]).toEqual([3, held]);
});

it('the outcome names each difference if the planner has revised its plan', () => {
  const { announced, outcome, held } = grow(17, 5);
  const [, more, fewer] = /revised its plan.* got also (.*), but not (.*)/.exec(outcome.at(-1) ?? '') ?? [];
  const planned = numbersIn(announced[0]?.split(':')[1]);
  expect(planned).not.toEqual(held);
  const corrected = [...planned, ...numbersIn(more)].filter((shard) => !numbersIn(fewer).includes(shard));
  expect(corrected.sort((a, b) => a - b)).toEqual(held);
});

it('a node that gets no replica is announced as such', () => {
  expect(grow(1, 3)).toEqual({ announced: ['no shard has to move'], outcome: [], held: [] });
});
