import type { InputColumnType } from '../../api/pipeline';
import { typedRows } from './typed-columns';

const NOON = new Date('2026-01-31T12:00:00Z');

it.each<[InputColumnType, unknown, unknown]>([
  ['string', '007', '007'],
  ['string', 7, '7'],
  ['string?', '', ''],
  ['integer', '-7', -7],
  ['integer?', '', null],
  ['integer?', undefined, null],
  ['integer', '0', 0],
  ['bigint', '9007199254740993', 9007199254740993n],
  ['number', '1.5e3', 1500],
  ['boolean', 'FALSE', false],
  ['date', '2024-02-29', Temporal.PlainDate.from('2024-02-29')],
  ['timestamp', '2026-01-31T13:00:00+01:00', NOON],
  ['timestamp', '2026-01-31 14:00:00+02', NOON],
  ['timestamp', '2026-01-31T12:00:00.000000Z', NOON],
  ['timestamp', NOON, NOON],
  ['utc-timestamp', '2026-01-31 12:00', NOON],
  ['utc-timestamp', '2026-01-31T11:00:00-0100', NOON],
])('a column of type %s reads %p', (type, cell, expected) => {
  expect(typedRows({ cell: type })({ cell, other: 1 })).toEqual({ cell: expected });
});

it.each<[InputColumnType, unknown]>([
  ['string', [1]],
  ['string', null],
  ['integer', '9007199254740993'],
  ['integer', '1.5'],
  ['integer', '1.23457E+11'],
  ['integer', ''],
  ['integer?', '0x10'],
  ['number', '1,5'],
  ['number', ' '],
  ['boolean', 'maybe'],
  ['date', '2026-02-29'],
  ['date', NOON],
  ['timestamp', '2026-01-31 12:00:00'],
  ['timestamp', '2026-01-31T12:00:00.000001Z'],
  ['utc-timestamp', '2026-01-31 25:00'],
  ['timestamp', 1_700_000_000],
])('a column of type %s refuses %p', (type, cell) => {
  expect(() => typedRows({ cell: type })({ cell })).toThrow("the column 'cell'");
});

it('a missing column is missing even if every object inherits its name', () => {
  expect(typedRows({ constructor: 'string?' as const })({})).toEqual({ constructor: null });
});
