import type { Mutant } from './mutant';

const COLLECTIONS = 'libs/sdk/src/collections';
const RECORDS = 'libs/models/records/src';
const HAS = `${COLLECTIONS}/relations/has.spec.ts`;
const TESTS = `${COLLECTIONS}/relations/relations.spec.ts`;

export const RELATION_MUTANTS: readonly Mutant[] = [
  {
    name: 'relation-takes-its-own-snapshot',
    area: 'collections',
    breaks: 'Related records come from the snapshot of their parents.',
    file: `${COLLECTIONS}/scope.ts`,
    find: '(_other, view, read) => read(view),',
    replace:
      '(other, _view, read) => ownScope(other).open(() => UNLIMITED).then(({ view, close }) => read(view).finally(close)),',
  },
  {
    name: 'leader-chooses-for-relations',
    area: 'collections',
    breaks: 'A snapshot that one leader has chosen serves only its own collection.',
    file: `${COLLECTIONS}/relations/joiner.ts`,
    find: 'return this.open(nextCall).then(({ view, close }) => {',
    replace: 'return this.scope.query(nextCall, (view, close = undefined) => {',
    test: { file: TESTS, title: 'no leader chooses the snapshot of a query with relations' },
  },
  {
    name: 'live-page-ignores-relations',
    area: 'collections',
    breaks: 'A live page follows a record that joins one of its relations.',
    file: `${COLLECTIONS}/live/related.ts`,
    find: "places.has(place) || parentsOf(after) !== ''",
    replace: 'places.has(place)',
    test: { file: TESTS, title: 'a live page follows the records of all levels, and reads nothing for other writes' },
  },
  {
    name: 'bulk-change-trusts-its-listing',
    area: 'collections',
    breaks: 'A bulk change tests has again in the transaction that changes a record.',
    file: `${COLLECTIONS}/upkeep/sweep/batches.ts`,
    find: 'await stillMatching(read)',
    replace: 'matching(plan, read)',
    test: { file: HAS, title: 'a bulk change skips a record that loses its related record before its turn' },
  },
  {
    name: 'shares-repeat-a-parent',
    area: 'collections',
    breaks: 'A parent that several leading records name counts once.',
    file: `${RECORDS}/inclusion/led-steps.ts`,
    find: 'this.repeatable.add(key);',
    replace: '',
    test: {
      file: `${RECORDS}/inclusion/related-steps.spec.ts`,
      title: 'a parent that several shares of the related records name counts once',
    },
  },
  {
    name: 'live-query-ignores-has',
    area: 'collections',
    breaks: 'A live query follows the records that its has tests.',
    file: `${COLLECTIONS}/live/related.ts`,
    find: 'return isMatch(before) || isMatch(after);',
    replace: 'return isMatch(after);',
    test: { file: HAS, title: 'a live query follows a related record that comes, changes and goes' },
  },
  {
    name: 'pass-counts-an-unfinished-parent',
    area: 'collections',
    breaks: 'One pass counts only for the parents whose entries it has read to the end.',
    file: `${RECORDS}/queries/link-counts.ts`,
    find: 'value >= last',
    replace: 'value > last',
    test: {
      file: `${RECORDS}/inclusion/inclusion.spec.ts`,
      title: 'one pass counts for the parents with few children, and leaves the others to their walks',
    },
  },
];
