import type { Mutant } from './mutant';

const RECORDS = 'libs/models/records/src';

export const QUERY_MUTANTS: readonly Mutant[] = [
  {
    name: 'commit-forgets-rejected-records',
    area: 'collections',
    breaks: 'A record that a filter has rejected, and that then changes, is a conflict.',
    file: 'libs/store-client/src/transactions/transaction.ts',
    find: 'reads: [...this.versions.values()],',
    replace:
      "reads: [...this.versions.values()].filter(({ key }) => !key.includes('/seats/r') || this.buffered.has(name(key))),",
  },
  {
    name: 'step-trusts-the-guessed-indexes',
    area: 'collections',
    breaks: 'A query reads only the indexes of its snapshot.',
    file: `${RECORDS}/queries/remote-step.ts`,
    find: 'version !== String(row.version)',
    replace: "version === ''",
    test: {
      file: `${RECORDS}/queries/execution.spec.ts`,
      title: 'a query notices that its guess of the indexes is outdated',
    },
  },
  {
    name: 'query-not-attested',
    area: 'zones',
    breaks: 'The result of a step counts only if its leader is confirmed.',
    file: 'apps/storage-shard/src/requests/kinds/node-view.ts',
    find: 'this.leads?.push(lead)',
    replace: 'void lead',
  },
  {
    name: 'step-begins-at-its-mark',
    area: 'collections',
    breaks: 'A step goes on after the last entry of the step before.',
    file: `${RECORDS}/plans/runs.ts`,
    find: 'run.reverse ? after.place :',
    replace: 'run.reverse ? after.place + HIGHEST :',
  },
  {
    name: 'union-repeats-a-record',
    area: 'collections',
    breaks: 'A record that matches several branches counts for the first.',
    file: `${RECORDS}/queries/walk.ts`,
    find: 'plan.sources.slice(0, sourceNumber)',
    replace: 'plan.sources.slice(0, 0)',
  },
  {
    name: 'index-answers-for-a-position',
    area: 'collections',
    breaks: 'A partial index does not settle a path that can mean a position.',
    file: `${RECORDS}/queries/walk.ts`,
    find: 'listsUnclearRecords(index))',
    replace: 'listsUnclearRecords(index) && false)',
    test: {
      file: `${RECORDS}/conditions/unclear-paths.spec.ts`,
      title: 'does not answer for a position',
    },
  },
  {
    name: 'merge-overtakes-a-part',
    area: 'collections',
    breaks: 'A match of a divided plan waits until no other part can have an earlier one.',
    file: `${RECORDS}/queries/merged-steps.ts`,
    find: 'this.release(lagging?.frontier)',
    replace: 'this.release(undefined)',
    test: {
      file: `${RECORDS}/queries/merged-steps.spec.ts`,
      title: 'still fails if the page lies beyond 10,000 rejected records',
    },
  },
];
