import { fewestMoves } from './fewest-moves';

it.each([
  ['a balanced placement needs no move', 'abc abd acd bcd', 'abcd', 0],
  ['a new node receives its share', 'abc abc abc abc', 'abcd', 3],
  ['each lost replica is copied once', 'ab ab ab ab', 'abc', 4],
  ['a drain needs a further move if the emptiest node already holds the drained shards', 'ade bde abc abc', 'abcd', 3],
])('%s', (_, placement, nodes, expected) => {
  const holders = placement.split(' ').map((shard) => shard.split(''));
  expect(fewestMoves(holders, nodes.split(''))).toBe(expected);
});
