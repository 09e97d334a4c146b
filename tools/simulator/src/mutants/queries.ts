import type { Mutant } from './mutant';

const RECORDS = 'libs/models/records/src';
const NODE = 'apps/storage-shard/src';
const STEP_TESTS = `${NODE}/requests/kinds/query.spec.ts`;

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
    file: `${NODE}/requests/kinds/query.ts`,
    find: 'arrival.lead && [{ shard, ...arrival.lead }]',
    replace: 'undefined',
  },
  {
    name: 'chosen-snapshot-passes-an-intent',
    area: 'collections',
    breaks: 'A query without a timestamp sees a commit that is acknowledged, but not resolved.',
    file: `${NODE}/leader/reads/chosen-snapshot.ts`,
    find: '[...host.stateMachine.locks.all()]',
    replace: '[]',
  },
  {
    name: 'chosen-snapshot-passes-a-latch',
    area: 'collections',
    breaks: 'A query without a timestamp sees a write that was stamped before it arrived.',
    file: `${NODE}/leader/reads/chosen-snapshot.ts`,
    find: 'this.latches = latches;',
    replace: 'this.latches = latches.slice(0, 0);',
    test: { file: STEP_TESTS, title: 'a step sees a write that was stamped before it arrived' },
  },
  {
    name: 'chosen-snapshot-is-always-offered',
    area: 'collections',
    breaks: 'Further steps read a chosen snapshot only if it has all earlier writes of the collection.',
    file: `${NODE}/requests/kinds/query.ts`,
    find: 'snapshot.misses(inCollection) ?',
    replace: 'snapshot.misses(() => []) ?',
    test: {
      file: STEP_TESTS,
      title: 'a step passes the open writes of other rows, but then offers its snapshot to no further step',
    },
  },
  {
    name: 'snapshot-chosen-after-a-split',
    area: 'collections',
    breaks: 'A leader chooses a snapshot only for a collection that it has whole.',
    file: `${NODE}/requests/kinds/query.ts`,
    find: '!ownership.ownsCollection(layout.prefix)',
    replace: '!ownership.owns(layout.prefix)',
    test: { file: STEP_TESTS, title: 'a leader chooses no snapshot once the collection has split' },
  },
  {
    name: 'step-passes-a-latch',
    area: 'collections',
    breaks: 'A step waits for the batches that may write below its timestamp.',
    file: `${NODE}/leader/reads/step-reads.ts`,
    find: 'if (met.length > 0)',
    replace: 'if (met.length < 0)',
    test: { file: STEP_TESTS, title: 'a step sees a write that was stamped before it arrived' },
  },
  {
    name: 'step-passes-an-intent',
    area: 'collections',
    breaks: 'A step waits for the intents on its records.',
    file: `${NODE}/leader/reads/step-reads.ts`,
    find: 'await host.gate.awaitIntents(names, readTs);',
    replace: '',
    test: { file: STEP_TESTS, title: 'a step waits for an intent on a record whose entry has none' },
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
