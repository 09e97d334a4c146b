import { expectToScale } from './printed-counts';

const WITHIN_MS = 1_800_000;

it(
  'an operation on a collection costs about the same with 1,000 shards on 100 nodes',
  () => expectToScale('1,000 shards on 100 nodes', { withinMs: WITHIN_MS }),
  WITHIN_MS,
);
