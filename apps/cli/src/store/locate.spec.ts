import type { Location } from '@synod/sdk';
import { locationText } from './locate';

const SETTLED: Location = {
  ...{ hashed: 'a', tagged: true, hash: 16_385, slot: 1, shard: 0, span: '0–1023', position: 10 },
  ...{ replicas: ['s2'], leader: 's2', leaderless: false, followsRing: true, moves: [], nextShard: null },
  nodes: [
    { node: 's2', position: 11, role: 'leader', down: false },
    { node: 's1', position: 300, role: null, down: false },
  ],
};

it('the text leads from a key to its nodes, and escapes the key', () => {
  expect(locationText({ key: '\u001b[2J{a}' }, SETTLED).split('\n')).toEqual([
    'key    \\x1b[2J{a}',
    'hash   murmur3("a") = 16385; only the tag in braces counts',
    'slot   16385 mod 16384 = 1',
    'shard  0, which owns the slots 0–1023',
    'ring   shard 0 lies at position 10 of 2^32; clockwise from there come:',
    '',
    '  node  position  replica',
    '  s2    11        leader',
    '  s1    300       -',
    '',
  ]);
});

it('the text names a missing leader, a node that has left the ring, a move and a split', () => {
  const text = locationText(
    { key: 'a' },
    {
      ...{ ...SETTLED, leader: null, followsRing: false, moves: [{ from: 's2', to: 's1' }], nextShard: 17 },
      nodes: [{ node: 's2', position: null, role: 'voter', down: true }],
    },
  );
  expect(text).toMatch(
    /not on the ring +voter \(down\).*No leader has answered.*only proposes.*from s2 to s1.*shard 17/s,
  );
});
