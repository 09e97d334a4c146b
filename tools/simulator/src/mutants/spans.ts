import type { Mutant } from './mutant';

export const SPANS_MUTANTS: readonly Mutant[] = [
  {
    name: 'range-goes-to-one-shard',
    area: 'spans',
    breaks: 'Every shard that may own a key of a scanned range votes.',
    file: 'libs/cluster/routing/src/pipeline/divide/footprint-parts.ts',
    find: 'map.shardsOf(range)',
    replace: '[map.shardOf(range.start)]',
  },
  {
    name: 'wide-range-commits-at-its-anchor',
    area: 'spans',
    breaks: 'A transaction whose range lies on several shards needs a coordinator.',
    file: 'libs/store-client/src/transactions/commit-attempt.ts',
    find: 'parts.size === 1 ?',
    replace:
      '[...parts].every(([shard, part]) => shard === attempt.txn.anchor || part.reads.length + part.writes.length === 0) ?',
  },
  {
    name: 'check-ignores-an-intent',
    area: 'spans',
    breaks: 'A conditional write waits for a transaction that writes a checked key.',
    file: 'apps/storage-shard/src/state/apply/conditional-write.ts',
    find: 'locks.intent(keyText(key)) !== undefined',
    replace: 'false',
  },
  {
    name: 'conditional-write-skips-a-check',
    area: 'spans',
    breaks: 'A conditional write takes effect only under the definition that it names.',
    file: 'apps/storage-shard/src/state/apply/conditional-write.ts',
    find: 'failed >= 0',
    replace: 'failed > 0',
  },
  {
    name: 'row-expires-alone',
    area: 'spans',
    breaks: 'The dependents of a row expire with it.',
    file: 'apps/storage-shard/src/state/apply/mutate.ts',
    find: '[key, ...rows.dependents(key)]',
    replace: '[key]',
  },
  {
    name: 'backup-omits-the-span',
    area: 'backup',
    breaks: 'A backup has the rows of the ordered shard.',
    file: 'libs/backup/src/save.ts',
    find: 'map.roots.values()',
    replace: 'map.shards.slice(0, map.hashedCount).values()',
  },
  {
    name: 'follower-misses-the-founding',
    area: 'follow',
    breaks: 'A follower reads a shard that was founded after its start.',
    file: 'libs/backup/src/follower/segment-writer.ts',
    find: '!hasOrderedSpan &&',
    replace: 'false &&',
  },
];
