import { Readings } from '@synod/records';
import { conditionOf, quotedIfUnclear } from './condition-text';

it.each([
  [' web ', 'web'],
  ['7', new Readings([7, '7'])],
  ['007', '007'],
  ['-7n', new Readings([-7n, '-7n'])],
  ['null', null],
  ['>= 1.5', { gte: 1.5 }],
  ['<2030-01-31', { lt: new Date('2030-01-31') }],
  ['12*', { startsWith: '12' }],
])('a visitor can type the condition %s', (typed, condition) => {
  expect(conditionOf(typed)).toEqual(condition);
});

it.each([
  ['13800000077', ['string'], '13800000077'],
  ['>= 2030-01-31', ['string'], { gte: '2030-01-31' }],
  ['true', ['string'], 'true'],
  ['"7"', ['string'], '7'],
  ['null', ['string'], null],
  ['7', ['string', 'number'], new Readings([7, '7'])],
  ['7', ['number'], 7],
  ['1234567890123456789', ['bigint'], 1234567890123456789n],
])('%s in a field of the types %j is read by the shape', (typed, types, condition) => {
  expect(conditionOf(typed, new Set(types))).toEqual(condition);
});

it.each(['1234567890123456789', '2030-02-30', '2030-13-01', '"a"b"'])('%s is refused', (typed) => {
  expect(() => conditionOf(typed)).toThrow(typed);
});

it.each(['web', '', '7', '7n', 'null', '2030-01-31', '<b>', 'a*', ' a', '"a"'])(
  'a copy of the cell for %j finds that text',
  (text) => {
    expect(conditionOf(quotedIfUnclear(text))).toBe(text);
  },
);
