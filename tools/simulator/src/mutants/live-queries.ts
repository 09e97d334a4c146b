import type { Mutant } from './mutant';

const LIVE = 'libs/sdk/src/collections/live';

export const LIVE_QUERY_MUTANTS: readonly Mutant[] = [
  {
    name: 'late-loop-takes-old-result',
    area: 'collections',
    breaks: 'The first result of a loop includes every finished write.',
    file: `${LIVE}/subscriber.ts`,
    find: '(isCurrent && behind.length === 0)',
    replace: 'isCurrent',
  },
  {
    name: 'live-read-drops-backlog',
    area: 'collections',
    breaks: 'The changes during a read apply to its result.',
    file: `${LIVE}/shared-query.ts`,
    find: 'recipient.receive(router.endBacklog(recipient));',
    replace: 'router.endBacklog(recipient);',
  },
  {
    name: 'live-count-repeats-change',
    area: 'collections',
    breaks: 'A result absorbs only the changes after its snapshot.',
    file: `${LIVE}/shared-query.ts`,
    find: 'version > readTs',
    replace: 'version > 0n',
  },
  {
    name: 'live-count-misses-departure',
    area: 'collections',
    breaks: 'A change finds the counts that its old record has matched.',
    file: `${LIVE}/change-router.ts`,
    find: 'if (before !== undefined) this.byCondition.search(before, visit);',
    replace: '',
  },
  {
    name: 'live-count-reuses-old-record',
    area: 'collections',
    breaks: 'The second change of a record in a batch starts from the first.',
    file: `${LIVE}/transitions.ts`,
    find: 'latest.set(transition.place, transition);',
    replace: '',
  },
  {
    name: 'limited-count-passes-for-exact',
    area: 'collections',
    breaks: 'A count that has stopped at its limit is only a lower bound.',
    file: `${LIVE}/results.ts`,
    find: 'if (isLowerBound && next < limit) return false;',
    replace: '',
  },
  {
    name: 'live-page-ignores-next-match',
    area: 'collections',
    breaks: 'A page follows the match that gives it a cursor.',
    file: `${LIVE}/results.ts`,
    find: 'beyond ? [beyond.row] : []',
    replace: '[]',
    test: { file: `${LIVE}/live.spec.ts`, title: 'a page loses its cursor when the only match beyond it is deleted' },
  },
  {
    name: 'lookup-files-one-branch',
    area: 'collections',
    breaks: 'A condition is found through each branch of an anyOf.',
    file: `${LIVE}/lookup.ts`,
    find: 'branches.flat()',
    replace: 'branches.flat().slice(0, 1)',
  },
];
