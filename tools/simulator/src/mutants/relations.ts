import type { Mutant } from './mutant';

const COLLECTIONS = 'libs/sdk/src/collections';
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
];
