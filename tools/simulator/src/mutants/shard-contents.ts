import type { Mutant } from './mutant';

const SNAPSHOTS = {
  file: 'apps/storage-shard/src/leader/reads/emptiness.spec.ts',
  title: 'a shard that was found empty shows each snapshot the rows of its time',
};
const SCANS = {
  file: 'libs/cluster/routing/src/pipeline/divide/divider.spec.ts',
  title: 'a scan returns each key once while ordered shards empty, fill again, split and change their leaders',
};
const SAMPLES = {
  file: 'libs/storage/table-engine/src/mvcc/sizes/sample.spec.ts',
  title: 'a sample counts no replaced, deleted, collected or moved row',
};

/** Bugs in the knowledge of how much a shard holds: in size estimates, and in the search through emptied shards. */
export const SHARD_CONTENTS_MUTANTS: readonly Mutant[] = [
  {
    name: 'emptiness-outlives-a-write',
    area: 'splits',
    breaks: 'A shard forgets that it was empty when its versions change.',
    file: 'apps/storage-shard/src/leader/reads/emptiness.ts',
    find: 'this.known?.changeCount === this.changeCount',
    replace: 'this.known !== undefined',
    test: SNAPSHOTS,
  },
  {
    name: 'emptiness-holds-for-the-past',
    area: 'splits',
    breaks: 'An emptied shard still shows its rows to older snapshots.',
    file: 'apps/storage-shard/src/leader/reads/emptiness.ts',
    find: ' && readTs >= this.known.sinceTs',
    replace: '',
    test: SNAPSHOTS,
  },
  {
    name: 'emptiness-from-a-part',
    area: 'splits',
    breaks: 'Only a read of its whole span shows that a shard is empty.',
    file: 'apps/storage-shard/src/leader/reads/emptiness.ts',
    find: 'start.compare(window.start) > 0 || ',
    replace: '',
    test: SNAPSHOTS,
  },
  {
    name: 'emptiness-from-an-old-snapshot',
    area: 'splits',
    breaks: 'A row that is newer than the snapshot keeps its shard from counting as empty.',
    file: 'libs/storage/table-engine/src/mvcc/merged-page.ts',
    find: 'hasChanged || ',
    replace: '',
    test: {
      file: 'libs/storage/table-engine/src/mvcc/merged-page.spec.ts',
      title: 'a source counts as empty only if it has no live key at the time of the page or later',
    },
  },
  {
    name: 'emptiness-outlives-a-copy',
    area: 'splits',
    breaks: 'A shard forgets that it was empty when its rows are replaced.',
    file: 'apps/storage-shard/src/state/rows/shard-rows.ts',
    find: 'this.replacements++;',
    replace: '',
    test: { ...SNAPSHOTS, title: 'an empty shard is searched again only after its rows were replaced' },
  },
  {
    name: 'skipped-shard-counts-as-empty',
    area: 'splits',
    breaks: 'A shard that a node has skipped is asked at its own leader.',
    file: 'libs/cluster/routing/src/pipeline/divide/ordered-search.ts',
    find: 'answer?.skippedShards ?? shards',
    replace: 'answer === undefined ? shards : []',
    test: SCANS,
  },
  {
    name: 'search-resumes-in-a-later-shard',
    area: 'splits',
    breaks: 'A search passes no shard that lies between two shards of one node.',
    file: 'libs/cluster/routing/src/pipeline/divide/ordered-search.ts',
    find: 'resume !== undefined && spanOwns(span, resume) ? resume : undefined',
    replace: 'resume',
    test: SCANS,
  },
  {
    name: 'sample-counts-replaced-rows',
    area: 'splits',
    breaks: 'The size of a shard leaves out the rows that newer tables replace.',
    file: 'libs/storage/table-engine/src/tables/sample.ts',
    find: ' && !isReplaced(key, age)',
    replace: '',
    test: SAMPLES,
  },
  {
    name: 'sample-counts-old-values',
    area: 'splits',
    breaks: 'The size of a shard leaves out old versions.',
    file: 'libs/storage/table-engine/src/mvcc/sizes/sampled-keys.ts',
    find: 'version !== place.version',
    replace: 'false',
    test: SAMPLES,
  },
];
