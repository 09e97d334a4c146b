import type { Scene } from '../model/scene';
import { type Command, linkName } from '../model/script';
import { after, all, answered, board, type Chapter, each, type Goal, inFlight, marked, noted, quiet } from './tour';

const MINORITY = ['n1', 'n2'];
const MAJORITY = ['n3', 'n4', 'n5'];
const LINKS_ACROSS = MINORITY.flatMap((a) => MAJORITY.map((b) => linkName(a, b)));

/** Returns a command that sends a write to the leader. If two nodes claim to be leader, picks the higher-numbered node. */
const write = (scene: Scene): Command[] => each('write', marked(scene, 'leader').at(-1) ?? 'nobody');
const powerCycle = (node: string): Command[] => [...each('crash', node), ...each('restart', node)];

/** Goal that is reached when all running nodes have the same log, and the log contains only chosen values. */
const logsAgree: Goal = ({ scene }) => {
  const running = board(scene, 'logs')?.rows.filter(({ node }) => !marked(scene, 'down').includes(node)) ?? [];
  const logs = new Set(running.map(({ entries }) => JSON.stringify(entries)));
  return logs.size === 1 && running.every(({ entries }) => entries.every((entry) => entry?.ballot === undefined));
};
const settled = all(logsAgree, quiet);

export const CONSENSUS = {
  majority: {
    stage: 'paxos',
    bugs: ['vote-before-sync'],
    steps: [
      { topic: 'accepted', commands: write, goal: all(answered('yes'), settled) },
      {
        topic: 'write-yes',
        commands: (scene) => [...each('crash', 'n4', 'n5'), ...write(scene)],
        goal: all(answered('yes'), logsAgree),
      },
      {
        topic: 'accept',
        commands: (scene) => [...each('stop-disk', 'n3'), ...write(scene)],
        goal: answered('yes', 'unknown'),
      },
      {
        topic: 'promise-with-votes',
        commands: (scene) => [
          ...powerCycle('n3'),
          ...marked(scene, 'leader').flatMap(powerCycle),
          ...each('restart', 'n4', 'n5'),
        ],
        goal: all(noted('leads'), settled),
      },
    ],
  },
  'two-proposers': {
    stage: 'paxos-without-leader',
    bugs: ['forget-a-promise'],
    steps: [
      { topic: 'pre-vote-granted', goal: inFlight('prepare', 6) },
      { topic: 'prepare', goal: all(noted('prepare', 8), inFlight('nack')) },
      { topic: 'recovers', commands: () => powerCycle('n2'), goal: noted('recovers') },
      { topic: 'leads', goal: all(noted('leads'), settled) },
    ],
  },
  'leader-dies': {
    stage: 'paxos',
    bugs: ['carry-the-wrong-value'],
    steps: [
      { topic: 'accepted', commands: write, goal: all(answered('yes'), inFlight('chosen')) },
      {
        topic: 'prepare',
        commands: ({ flights }) => [
          ...each('crash', 'n1'),
          ...each('lose', ...flights.flatMap(({ id, verbs }) => (verbs.includes('lose') ? id : []))),
        ],
        goal: inFlight('promise-with-votes'),
      },
      { topic: 'promise-with-votes', goal: all(noted('leads'), settled) },
      { topic: 'catch-up', commands: () => each('restart', 'n1'), goal: all(noted('recovers'), settled) },
    ],
  },
  partition: {
    stage: 'paxos',
    bugs: ['minority-is-a-quorum'],
    steps: [
      { topic: 'write-yes', commands: (scene) => [...each('cut', ...LINKS_ACROSS), ...write(scene)], goal: after(400) },
      { topic: 'steps-down', goal: all(noted('leads'), answered('yes', 'unknown')) },
      { topic: 'accepted', commands: write, goal: all(answered('yes'), after(400)) },
      { topic: 'catch-up', commands: () => each('heal', ...LINKS_ACROSS), goal: settled },
    ],
  },
} satisfies Record<string, Chapter>;
