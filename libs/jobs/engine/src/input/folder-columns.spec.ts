import { defineJob } from '../api/define-job';
import { describeJob } from '../settings/definition';
import { Decimal } from '../values/decimal';
import type { FolderFilter } from '../settings/folder-filter';
import { passes } from './folder-columns';

type Condition = FolderFilter[string];

const DAYS = ['2025-12-31', '2026-01-01', '2026-01-02'];
/** Instants as DuckDB names their folders. */
const INSTANTS = DAYS.map((day) => `${day}%2010%3A00%3A00%2B00`);
const LOCAL_TIMES = DAYS.map((day) => `${day} 10%3A00%3A00`);

/** Returns the filter as a master gets it. */
function sent(condition: Condition): FolderFilter {
  const input = { files: 'lake', where: { c: condition as string } };
  return describeJob(defineJob({ input, map() {} })).settings.where!;
}

function chosen(folders: readonly string[], condition: Condition): number[] {
  return folders.flatMap((folder, at) => (passes(`c=${folder}/`, sent(condition)) ? [at] : []));
}

it.each<[string, string[], Condition, number[]]>([
  ['instants from text', INSTANTS, { min: '2026-01-01T00:00:00Z' }, [1, 2]],
  ['instants up to another zone', INSTANTS, { max: '2026-01-01T05:00-05:00' }, [0, 1]],
  ['instants in a list', INSTANTS, [new Date('2026-01-02T10:00Z'), null], [2]],
  ['instants by a nanosecond', INSTANTS, { min: Temporal.Instant.from('2026-01-01T10:00:00.000000001Z') }, [2]],
  ['local times', LOCAL_TIMES, Temporal.PlainDateTime.from('2026-01-01T10:00'), [1]],
  ['days from midnight', DAYS, { min: '2026-01-01T00:00:00.000Z' }, [1, 2]],
  ['days up to a Date', DAYS, { max: new Date('2026-01-01') }, [0, 1]],
  ['one day', DAYS, Temporal.PlainDate.from('2026-01-01'), [1]],
  ['midnights up to a day', DAYS.map((day) => `${day} 00:00:00`), { max: '2026-01-01' }, [0, 1]],
  ['times of day', ['08:30:00', '08:30:01'], { max: '08:30' }, [0]],
  ['text among days', ['unknown', ...DAYS], ['unknown', '2026-01-01'], [0, 2]],
  ['decimals', ['9.5', '10.10', '10.100000000000000001', 'x'], { min: 9, max: Decimal.from('10.1') }, [0, 1]],
  ['long integers', ['9007199254740992', '09007199254740993'], 9_007_199_254_740_993n, [1]],
])('where chooses %s', (_, folders, condition, expected) => {
  expect(chosen(folders, condition)).toEqual(expected);
});

it.each<[string[], Condition, string]>([
  [DAYS, { min: '2026-01-01T10:00:00Z' }, 'a day'],
  [DAYS, { min: '2026-01-01T00:00:00+02:00' }, 'a day'],
  [INSTANTS, { max: '2026-01-01' }, 'a time with a zone'],
  [INSTANTS, '2026-01-01T10:00:00', 'a time with a zone'],
  [LOCAL_TIMES, new Date(0), 'a time without a zone'],
  [['20260101'], Temporal.PlainDate.from('2026-01-01'), 'text'],
])('where refuses to compare %j with %j', (folders, condition, remedy) => {
  expect(() => chosen(folders, condition)).toThrow(`; write it as ${remedy}`);
});

it('only a bound that a master of 0.5.0 would misread is sent in a form that it refuses', () => {
  expect(sent(['web', 3, null])).toEqual({ c: ['web', 3, null] });
  expect(sent({ min: '2026-01-01' })).toEqual({ c: { min: { type: 'text', text: '2026-01-01' } } });
});

it('an invalid Date is no bound', () => {
  expect(() => sent({ min: new Date(NaN) })).toThrow('input.where must be');
});
