import type { Command } from '../model/script';
import { after, all, answered, board, type Chapter, each, type Goal, noted, quiet } from './tour';

const LEAVER = 'storage-4';

const morePoints = (): Command[] => [{ verb: 'more-points' }];
/** Goal for a tour step that changes the hash ring. A short delay is enough, because the ring changes instantly and sends no messages. */
const drawn = after(100);
const pointsEach =
  (count: number): Goal =>
  ({ scene }) =>
    scene.boards.some((ring) => ring.kind === 'ring' && ring.points.length === count * ring.nodes.length);
const emptied: Goal = ({ scene }) =>
  board(scene, 'placement')?.rows.some(
    ({ node, replicas }) => node === LEAVER && replicas.every((held) => held === null),
  ) === true;

export const STORAGE = {
  ring: {
    stage: 'ring',
    bugs: [],
    steps: [
      { topic: 'ring-join', commands: () => each('join', 'E'), goal: drawn },
      { topic: 'ring-leave', commands: () => each('leave', 'B'), goal: drawn },
    ],
  },
  'virtual-nodes': {
    stage: 'ring',
    bugs: [],
    steps: [
      { topic: 'ring-points', commands: morePoints, goal: all(drawn, pointsEach(8)) },
      { topic: 'ring-points', commands: () => [...morePoints(), ...morePoints()], goal: all(drawn, pointsEach(256)) },
      { topic: 'ring-leave', commands: () => each('leave', 'B'), goal: drawn },
    ],
  },
  'node-leaves': {
    stage: 'shards',
    bugs: [],
    steps: [
      { topic: 'leave', commands: () => each('leave', LEAVER), goal: noted('learner-added') },
      { topic: 'promoted', goal: noted('promoted') },
      { topic: 'removed', goal: all(emptied, quiet) },
    ],
  },
  'shard-splits': {
    stage: 'split',
    bugs: [],
    steps: [
      { topic: 'split-begun', commands: () => [{ verb: 'split' }], goal: noted('split-begun') },
      { topic: 'split-committed', goal: noted('split-committed') },
      {
        topic: 'split-published',
        commands: (scene) => each('crash', board(scene, 'accounts')?.accounts[0]?.node ?? ''),
        goal: all(noted('split-published'), after(3_000), quiet),
      },
      { topic: 'txn-prepare', commands: () => [{ verb: 'transfer' }], goal: all(answered('yes'), after(1_500), quiet) },
    ],
  },
} satisfies Record<string, Chapter>;
