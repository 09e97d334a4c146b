import type { Mutant } from './mutant';

const RECORDS = 'libs/models/records/src';
const NODE = 'apps/storage-shard/src';
const HOLDER_TESTS = `${RECORDS}/queries/pushdown/pushdown.spec.ts`;
const NODE_TESTS = `${NODE}/requests/queries/after-a-split.spec.ts`;

export const SPLIT_QUERY_MUTANTS: readonly Mutant[] = [
  {
    name: 'subtotals-of-a-short-report',
    area: 'splits',
    breaks: 'Subtotals count only if all holders have examined their whole share.',
    file: `${RECORDS}/queries/pushdown/pushdown.ts`,
    find: 'findings.length === shares.length && collector',
    replace: 'collector',
    test: { file: HOLDER_TESTS, title: 'the subtotals of other holders do not count if one has stopped early' },
  },
  {
    name: 'step-ends-within-its-subtotals',
    area: 'splits',
    breaks: 'A step passes all records that its subtotals include.',
    file: `${RECORDS}/queries/walk.ts`,
    find: 'if (step.owed > 0) return false;',
    replace: '',
    test: {
      file: HOLDER_TESTS,
      title: 'a step that fills up within a batch still passes all records of its subtotals',
    },
  },
  {
    name: 'walk-trusts-the-zone-of-a-holder',
    area: 'splits',
    breaks: "A report follows the client's rules of a time zone, whichever node adds it up.",
    file: `${RECORDS}/queries/collector.ts`,
    find: 'totals.hasSameCalendar(subtotals)',
    replace: 'totals.hasSameCalendar(subtotals.slice(1))',
    test: { file: HOLDER_TESTS, title: 'a holder with other rules for a time zone adds up nothing' },
  },
  {
    name: 'holder-counts-in-each-source',
    area: 'splits',
    breaks: 'A holder counts a record in only one source.',
    file: `${RECORDS}/queries/pushdown/holder.ts`,
    find: 'if (counts === false) return',
    replace: 'if (counts === null) return',
    test: { file: HOLDER_TESTS, title: 'the holders give the results of a whole collection' },
  },
  {
    name: 'holder-fails-for-an-unreached-record',
    area: 'splits',
    breaks: 'A record beyond the page does not fail a query.',
    file: `${RECORDS}/queries/pushdown/holder.ts`,
    find: "error.kind === 'invalid-argument'",
    replace: "error.kind === 'corrupt'",
    test: { file: HOLDER_TESTS, title: 'does not fail a page that ends before it' },
  },
  {
    name: 'holder-reads-what-has-moved',
    area: 'splits',
    breaks: 'A holder declines a batch with a record that a split has taken.',
    file: `${NODE}/leader/reads/step-reads.ts`,
    find: 'return [lowest, highest];',
    replace: 'return [lowest];',
    test: { file: NODE_TESTS, title: 'is declined if a split has taken one of its records' },
  },
  {
    name: 'further-shard-not-attested',
    area: 'splits',
    breaks: 'A report counts only if the leader of each of its shards is confirmed.',
    file: `${NODE}/requests/queries/led-shards.ts`,
    find: 'if (lead !== undefined) this.leads',
    replace: 'if (lead === null) this.leads',
    test: { file: NODE_TESTS, title: 'names the leadership of each shard for the attester' },
  },
  {
    name: 'batch-sent-during-an-upgrade',
    area: 'splits',
    breaks: 'A node of the previous release gets no batch.',
    file: `${NODE}/requests/queries/node-view.ts`,
    find: "!routing.store.supports('query-batches')",
    replace: "routing.store.supports('query-batches') === undefined",
    test: { file: NODE_TESTS, title: 'a step sends no batch before the upgrade is finalized' },
  },
  {
    name: 'chosen-snapshot-takes-a-newer-row',
    area: 'splits',
    breaks: 'A chosen snapshot holds only if no record of another shard is newer.',
    file: `${NODE}/requests/queries/node-view.ts`,
    find: 'if (found.version > this.home.readTs) throw new NeedsOracle();',
    replace: '',
    test: { file: NODE_TESTS, title: 'needs a timestamp for a record that is newer than its snapshot' },
  },
  {
    name: 'chosen-snapshot-lists-another-shard',
    area: 'splits',
    breaks: 'A chosen snapshot holds for no range of another shard.',
    file: `${NODE}/requests/queries/node-view.ts`,
    find: 'if (this.chosen !== undefined && !isHome) throw new NeedsOracle();',
    replace: '',
    test: { file: NODE_TESTS, title: 'needs a timestamp for a range of another shard' },
  },
  {
    name: 'chosen-snapshot-offered-after-a-split',
    area: 'splits',
    breaks: 'No further step reads a snapshot that was chosen after a split.',
    file: `${NODE}/requests/kinds/query.ts`,
    find: 'return hasSplit || snapshot',
    replace: 'return snapshot',
    test: {
      file: NODE_TESTS,
      title: 'takes a record that is no newer than its snapshot, and offers that snapshot to no further step',
    },
  },
];
