import { Decimal } from '../values/decimal';
import { type ColumnType, isColumnType } from './column-types';
import { cellText, converterOf } from './converter';

const instant = (text: string) => Temporal.Instant.from(text);
const local = (text: string) => Temporal.PlainDateTime.from(text);
const DAY = Temporal.PlainDate.from('2026-01-31');
const NOON = new Date('2026-01-31T12:00:00Z');

it.each<[ColumnType, unknown, unknown]>([
  ['string', Decimal.from('1.10'), '1.10'],
  ['string', DAY, '2026-01-31'],
  ['integer', ' 7.0 ', 7],
  ['integer', Decimal.from('7.00'), 7],
  ['integer', '9007199254740991', Number.MAX_SAFE_INTEGER],
  ['bigint', '+9007199254740993', 9007199254740993n],
  ['number', Decimal.from('1.140000000000000000'), 1.14],
  ['number', '0.10000000000000001', 0.1],
  ['boolean', 't', true],
  ['boolean', 0, false],
  ['decimal(5,2)', '1.1', Decimal.from('1.10')],
  ['decimal(5,2)', -999.99, Decimal.from('-999.99')],
  ['decimal(5,2)', Decimal.from('1.1000'), Decimal.from('1.10')],
  ['decimal(40,0)', 10n ** 39n, Decimal.from(10n ** 39n)],
  ['date', new Date('2026-01-31'), DAY],
  ['date', '2026-01-31 00:00:00', DAY],
  ['date', '2026-01-31T00:00:00.000Z', DAY],
  ['timestamp', instant('2026-01-31T12:00Z'), NOON],
  ['timestamp', '2026-01-31', new Date('2026-01-31')],
  ['utc-timestamp', local('2026-01-31T12:00'), NOON],
  ['timestamp-micros', NOON, instant('2026-01-31T12:00Z')],
  ['timestamp-nanos', '1969-12-31 23:59:59.000000001+01', instant('1969-12-31T22:59:59.000000001Z')],
  ['local-timestamp-micros', '2026-01-31 12:00:00.000001', local('2026-01-31T12:00:00.000001')],
  ['time-nanos', '23:59:59.999999999', Temporal.PlainTime.from('23:59:59.999999999')],
  ['binary', 'AQI=', new Uint8Array([1, 2])],
])('a column of type %s takes %p, and takes its text back', (type, cell, expected) => {
  const { convert } = converterOf(type);
  expect(convert(cell)).toEqual(expected);
  expect(convert(cellText(expected) ?? expected)).toEqual(expected);
});

it.each<[ColumnType, unknown]>([
  ['integer', '1.0000000000000000001'],
  ['integer', '1e3'],
  ['integer', true],
  ['bigint', 2 ** 53],
  ['number', '12345678901234567.89'],
  ['number', Decimal.from('0.123456789012345678')],
  ['number', 2n ** 53n + 1n],
  ['number', '1e999'],
  ['decimal(5,2)', '1.005'],
  ['decimal(5,2)', '1000'],
  ['decimal(5,2)', 0.1 + 0.2],
  ['decimal(38,2)', 1e21],
  ['decimal(38,2)', 10n ** 36n],
  ['date', '2026-01-30T19:00:00-05:00'],
  ['date', '2026-01-31T00:00:00.000001Z'],
  ['date', NOON],
  ['timestamp', local('2026-01-31T12:00')],
  ['timestamp', instant('2026-01-31T12:00:00.000001Z')],
  ['timestamp-micros', '2026-01-31T12:00:00.000000001Z'],
  ['timestamp-nanos', '2026-01-31T12:00:00.0000000001Z'],
  ['timestamp-nanos', '2026-01-31 12:00:00'],
  ['timestamp-nanos', '2016-12-31T23:59:60Z'],
  ['local-timestamp-nanos', '2026-01-31T12:00:00Z'],
  ['local-timestamp-nanos', NOON],
  ['time-micros', '24:00'],
  ['time-micros', '12:00+01'],
  ['binary', 'AQ I'],
])('a column of type %s refuses %p', (type, cell) => {
  expect(converterOf(type).convert(cell)).toBeUndefined();
});

it('a decimal type names its precision and its scale', () => {
  expect(['decimal(12,2)', 'decimal(76, 76)', 'decimal', 'decimal(2,3)', 'decimal(77,0)'].map(isColumnType)).toEqual([
    true,
    true,
    false,
    false,
    false,
  ]);
});
