import type { ChapterId } from '../model/script';
import { COMPUTATION } from './computation';
import { CONSENSUS } from './consensus';
import { STORAGE } from './storage';
import type { Chapter } from './tour';
import { TRANSACTIONS } from './transactions';

export const CHAPTERS: Readonly<Record<ChapterId, Chapter>> = {
  ...CONSENSUS,
  ...TRANSACTIONS,
  ...STORAGE,
  ...COMPUTATION,
  free: {
    stage: 'cluster',
    bugs: ['vote-before-sync', 'carry-the-wrong-value', 'commit-without-all-votes'],
    steps: [],
  },
};
