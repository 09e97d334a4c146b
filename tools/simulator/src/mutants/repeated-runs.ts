import type { Mutant } from './mutant';

const OLD_ROWS = 'apps/mapreduce-master/src/store/old-rows.ts';
const OLD_ROWS_SPEC = 'apps/mapreduce-master/src/store/old-rows.spec.ts';
const RETRY = 'apps/mapreduce-master/src/leader/pipelines/pipeline-retry.ts';
const RETRY_SPEC = 'apps/mapreduce-master/src/leader/pipelines/pipeline-retry.spec.ts';

/** Mutants (planted bugs) in jobs that replace an output, and in retries of pipelines. */
export const REPEATED_RUN_MUTANTS: readonly Mutant[] = [
  {
    name: 'replace-deletes-other-shares',
    area: 'rules',
    breaks: 'A walk deletes no result whose key belongs to another share.',
    file: OLD_ROWS,
    find: 'digest % shares === share && !includes(held, digest)',
    replace: '!includes(held, digest)',
  },
  {
    name: 'replace-trusts-versions',
    area: 'rules',
    breaks: 'A replaced output also loses the rows that others have written during the job.',
    file: OLD_ROWS,
    find: ' || written.lacks(listedName(target.nameOf(key)))',
    replace: '',
    test: {
      file: OLD_ROWS_SPEC,
      title: 'a replaced prefix ends with exactly the results, also if they exceed the held keys',
    },
  },
  {
    name: 'deposed-master-deletes-results',
    area: 'rules',
    breaks: 'A deletion of old rows commits only while the output is open.',
    file: OLD_ROWS,
    find: 'await openedTsOf(transaction, id);',
    replace: '',
    test: { file: OLD_ROWS_SPEC, title: 'a deposed master deletes nothing once its successor has closed the output' },
  },
  {
    name: 'retry-keeps-outdated-output',
    area: 'jobs',
    breaks: 'A retry keeps an output only if its input files are unchanged.',
    file: RETRY,
    find: 'return digestOf(digests) === digest;',
    replace: 'return true;',
    test: { file: RETRY_SPEC, title: 'a retry writes a finished folder again if its input files have changed' },
  },
  {
    name: 'retry-replaces-foreign-folder',
    area: 'jobs',
    breaks: 'A retry replaces only a folder that an earlier run has written.',
    file: RETRY,
    find: '=== job ? replacing : stage',
    replace: '!== undefined ? replacing : stage',
    test: {
      file: RETRY_SPEC,
      title: 'a retry neither keeps nor replaces the folder of another job, unless it is told to replace',
    },
  },
  {
    name: 'retry-keeps-half-written-output',
    area: 'jobs',
    breaks: 'A retry keeps no output that a later run has written in part.',
    file: RETRY,
    find: 'outputs.delete(stage.name)',
    replace: 'outputs.has(stage.name)',
    test: { file: RETRY_SPEC, title: 'a retry does not keep an output that a later run has changed in part' },
  },
];
