import type { Command } from '../model/script';
import { after, all, type Chapter, each, inFlight, noted, quiet } from './tour';

const submit = (): Command[] => [{ verb: 'submit' }];
const jobDone = all(noted('job-done'), quiet);

export const COMPUTATION = {
  'map-reduce': {
    stage: 'word-count',
    bugs: ['reduce-before-all-maps'],
    steps: [
      { topic: 'assign-map', commands: submit, goal: noted('task-done', 3) },
      { topic: 'shuffle', goal: inFlight('shuffle', 3) },
      { topic: 'assign-reduce', goal: jobDone },
    ],
  },
  straggler: {
    stage: 'word-count',
    bugs: [],
    steps: [
      {
        topic: 'assign-map',
        commands: () => [...each('slow-down', 'worker-3'), ...submit()],
        goal: noted('task-done', 4),
      },
      { topic: 'backup', goal: all(noted('backup'), inFlight('assign-map')) },
      { topic: 'stop', goal: noted('stop') },
      { topic: 'task-done', commands: () => each('speed-up', 'worker-3'), goal: jobDone },
    ],
  },
  'lost-worker': {
    stage: 'word-count',
    bugs: ['repeated-map-counted-twice'],
    steps: [
      { topic: 'task-done', commands: submit, goal: all(noted('task-done', 3), noted('assign-map', 6)) },
      { topic: 'output-lost', commands: () => each('crash', 'worker-1'), goal: all(noted('output-lost'), after(100)) },
      { topic: 'assign-map', goal: jobDone },
    ],
  },
} satisfies Record<string, Chapter>;
