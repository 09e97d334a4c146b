import { defineJob } from '../api/define-job';
import { describeJob } from './definition';
import { parseSettings } from './settings';

it.each<[string, object]>([
  ['job has no map and no mapBatch', { map: undefined }],
  ['job has both map and mapBatch', { mapBatch() {} }],
  ["job has no field 'reducer'", { reducer: 'sum' }],
  ["one of sum, count, min, max, distinct, not 'avg'", { reduce: 'avg' }],
  ['job.reduce must not be async', { async reduce() {} }],
  [
    'must not be a generator',
    {
      *map() {
        yield 1;
      },
    },
  ],
  ['job.combine needs a function as reduce', { combine() {}, reduce: 'sum' }],
  ['job.input has both files and store', { input: { files: 'a', store: 'b' } }],
  ['job.input.where is undefined', { input: { files: 'a', where: undefined } }],
  ["job.output has no field 'gzip'", { output: { store: 'a', gzip: true } }],
  ['job.rate must be a number above 0, not NaN', { rate: NaN }],
  ['job.limits.heapMb must be a whole number', { limits: { heapMb: '1g' } }],
  ["job.maxSkipped needs onError: 'skip'", { maxSkipped: 5 }],
])('an invalid definition is refused with "%s"', (message, parts) => {
  expect(() => describeJob(defineJob({ map() {}, ...parts }))).toThrow(message);
});

it.each(['{', 'null', '[]', '{"concurrency":0}', '{"limits":null}', '{"__proto__":{}}'])(
  'the settings %s are refused',
  (json) => {
    expect(() => parseSettings(json)).toThrow(/^(the )?settings/);
  },
);
