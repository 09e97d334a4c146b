import type { Command } from '../model/script';
import { after, all, answered, board, type Chapter, each, type Goal, inFlight, quiet } from './tour';

const transfer = (): Command[] => [{ verb: 'transfer' }];
const crashCoordinator = (): Command[] => each('crash', 'coordinator-1');
const restartCoordinator = (): Command[] => each('restart', 'coordinator-1');

const unlocked: Goal = ({ scene }) => board(scene, 'accounts')?.accounts.every(({ locked }) => !locked) === true;
const allAnswered: Goal = ({ scene }) =>
  board(scene, 'requests')?.requests.every(({ outcome }) => outcome !== 'waiting') === true;

export const TRANSACTIONS = {
  unanimity: {
    stage: 'bank',
    bugs: ['commit-without-all-votes'],
    steps: [
      { topic: 'txn-prepare', commands: transfer, goal: inFlight('vote-yes', 2) },
      { topic: 'vote-yes', goal: all(answered('yes'), unlocked, quiet) },
      { topic: 'txn-prepare', commands: () => [...transfer(), { verb: 'pay' }], goal: inFlight('vote-no') },
      { topic: 'vote-no', goal: all(allAnswered, unlocked, quiet) },
    ],
  },
  'plain-commit': {
    stage: 'textbook-bank',
    bugs: [],
    steps: [
      { topic: 'plain-prepare', commands: transfer, goal: inFlight('plain-yes', 3) },
      { topic: 'plain-waits', commands: crashCoordinator, goal: after(8_000) },
      { topic: 'plain-ask', commands: restartCoordinator, goal: all(unlocked, quiet) },
    ],
  },
  'synod-commit': {
    stage: 'bank',
    bugs: [],
    steps: [
      { topic: 'txn-prepare', commands: transfer, goal: inFlight('vote-yes', 2) },
      { topic: 'record-none', commands: crashCoordinator, goal: all(unlocked, quiet) },
      { topic: 'ask-outcome', commands: restartCoordinator, goal: all(answered('no'), quiet) },
      { topic: 'anchor-commit', commands: transfer, goal: inFlight('record-committed') },
      { topic: 'ask-anchor', commands: crashCoordinator, goal: all(unlocked, quiet) },
    ],
  },
} satisfies Record<string, Chapter>;
