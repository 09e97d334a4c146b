import type { Mutant } from './mutant';

const RECORDS = 'libs/models/records/src';
const TESTS = `${RECORDS}/stored-fields.spec.ts`;

export const STORED_FIELD_MUTANTS: readonly Mutant[] = [
  {
    name: 'copy-keeps-its-old-value',
    area: 'collections',
    breaks: 'A change of a stored field alone changes the entry.',
    file: `${RECORDS}/write-plan.ts`,
    find: '  if (index.stores !== undefined) return false;\n',
    replace: '',
    test: { file: TESTS, title: 'of a stored field alone changes the entry' },
  },
  {
    name: 'copy-outlives-its-deadline',
    area: 'collections',
    breaks: 'The entries of an expiring record hold no copy.',
    file: `${RECORDS}/write-plan.ts`,
    find: 'isExpiring ? undefined : definition.key',
    replace: 'definition.key',
    test: { file: TESTS, title: 'with a deadline leaves no copy, which would outlive the deadline' },
  },
  {
    name: 'copy-stays-away-after-a-deadline',
    area: 'collections',
    breaks: 'A record that no longer expires gets its copies back.',
    file: `${RECORDS}/write-plan.ts`,
    find: ' && !hasDependents(row)',
    replace: '',
    test: { file: TESTS, title: 'that ends a deadline adds the copy' },
  },
  {
    name: 'copy-drops-dotted-names',
    area: 'collections',
    breaks: 'A copy keeps a field whose name has a dot, if a stored path can mean it.',
    file: `${RECORDS}/stored-fields.ts`,
    find: " && !(name.includes('.') && this.keeps(name))",
    replace: '',
    test: { file: TESTS, title: 'reads a nested path as in the record, also where it has two readings' },
  },
  {
    name: 'copy-stands-in-for-a-sort',
    area: 'collections',
    breaks: 'A copy stands for its record only if it has the sorted fields.',
    file: `${RECORDS}/plans/source.ts`,
    find: '[...uses, ...sortedPathsOf(order)]',
    replace: 'uses',
    test: { file: TESTS, title: 'reads the records for a field that the index lacks' },
  },
  {
    name: 'union-tests-a-copy-without-the-where',
    area: 'collections',
    breaks: 'A union tests the conditions of earlier branches on a copy only if it has their fields.',
    file: `${RECORDS}/plans/source.ts`,
    find: 'sourceCount === 1 && !tested',
    replace: '!tested',
    test: {
      file: TESTS,
      title: 'needs no record for a field that the where of a partial index settles, unless a union tests it',
    },
  },
  {
    name: 'transaction-returns-a-stale-copy',
    area: 'collections',
    breaks: 'The loop of a transaction gets the records, with its own later writes.',
    file: `${RECORDS}/queries/record-needs.ts`,
    find: '!mayBeStale && ',
    replace: '',
    test: {
      file: TESTS,
      title: 'returns the records themselves in a transaction, which may have changed them since its scan',
    },
  },
  {
    name: 'stores-keep-the-older-format',
    area: 'collections',
    breaks: 'A definition with stores refuses the writers that would not keep the copies.',
    file: `${RECORDS}/definition.ts`,
    find: 'storesFields(definition) ? FORMATS.collectionRows : plainFormat',
    replace: 'plainFormat',
    test: { file: TESTS, title: 'with stores gets a format that no writer without them accepts' },
  },
];
