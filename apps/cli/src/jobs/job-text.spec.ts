import type { JobStatus, StageStatus } from '@synod/sdk';
import { plainText } from '../terminal';
import { jobDetails, jobTable, resultText, statusText } from './job-text';

function aStage(name: string, fields: Partial<StageStatus> = {}): StageStatus {
  const nothing = { after: [], inputs: [], output: '', jobId: '', progress: 0, rows: 0, elapsedMs: 0 };
  return { name, state: 'waiting', ...nothing, ...fields };
}

const tasks = { total: 4, running: 1, completed: 2, failures: 0 };
const pipeline = {
  ...{
    jobId: 'p',
    program: 'report.ts',
    state: 'mapping',
    progress: 0.5,
    maps: tasks,
    reduces: tasks,
    elapsedMs: 3_000,
  },
  ...{ owner: '', parent: '', reason: '', lastFault: '', skipped: 0, machineFaults: 0, counters: {} },
  output: 'collection:report, /top',
  stages: [
    aStage('1-group', { state: 'succeeded', jobId: 'a', inputs: ['/in\n2-x'], rows: 12, elapsedMs: 2_000 }),
    aStage('2-join', {
      state: 'reducing',
      jobId: 'b',
      after: ['1-group'],
      progress: 0.75,
      rows: 1,
      output: 'collection:report',
    }),
    aStage('3-top', { after: ['2-join'], output: '/top' }),
  ],
} as Partial<JobStatus> as JobStatus;

it('the progress of a pipeline names a few of its running stages', () => {
  expect(statusText(pipeline)).toBe('50% stages 1/3, 2-join 75%');
  const stages = Array.from({ length: 100 }, (_, at) => aStage(`s${at}`, { state: 'mapping' }));
  expect(statusText({ ...pipeline, stages })).toBe('50% stages 0/100, s0 0%, s1 0%, s2 0%, 97 more running');
});

it('the end of a pipeline names each output', () => {
  expect(resultText(pipeline)).toBe('1 row of stage 2-join in collection:report\n0 rows of stage 3-top in /top\n');
});

it('the details of a pipeline have one line for each stage', () => {
  expect(plainText(jobDetails(pipeline)).split('\n\n')[1]!.split('\n')).toEqual([
    'stage    state         rows  time   job  reads       output',
    '1-group  succeeded     12    2.0 s  a    /in\\x0a2-x',
    '2-join   reducing 75%  1     0.0 s  b    1-group     collection:report',
    '3-top    waiting                         2-join      /top',
    '',
  ]);
  expect(jobDetails({ ...pipeline, state: 'failed' })).toMatch(/3-top +not run/);
  expect(jobDetails({ ...pipeline, stages: [], parent: 'q' })).toMatch(/^pipeline +q$/m);
  expect(jobTable([pipeline])).toContain('report.ts (stages 1/3)');
});
