import * as fc from 'fast-check';
import { fitsNumber } from '@synod/records';
import type { ColumnType } from '../cells/column-types';
import { converterOf } from '../cells/converter';
import { Decimal } from '../values/decimal';
import { parseJsonCell, rowJsonParser } from './json-numbers';

const untyped = rowJsonParser({ types: {}, others: 'of files' });

function cellAs(type: ColumnType, json: string): unknown {
  const { x } = rowJsonParser({ types: { x: type }, others: 'dropped' })(`{"x":${json},"y":1e999}`) as { x: unknown };
  const quick = rowJsonParser({ types: { x: type }, others: 'dropped' })(`{"x": ${json} }`) as { x: unknown };
  const { convert } = converterOf(type);
  expect(convert(quick.x)).toEqual(convert(x));
  return convert(x);
}

describe('a number in a column with a type', () => {
  it.each(['1.10', '1.0', '1e3', '-0', '7', '12345678901234567.89', '0.10000000000000001', '1e999'])(
    'keeps its text %s as a string',
    (json) => expect(cellAs('string', json)).toBe(json),
  );

  it.each([
    ['decimal(5,2)', '1.10', '1.10'],
    ['decimal(19,2)', '-12345678901234567.89', '-12345678901234567.89'],
    ['decimal(20,17)', '0.10000000000000001', '0.10000000000000001'],
    ['decimal(30,0)', '1e21', '1000000000000000000000'],
    ['bigint', '9007199254740993', '9007199254740993'],
    ['number', '0.10000000000000001', '0.1'],
  ] as const)('of %s reads %s as %s', (type, json, text) => expect(String(cellAs(type, json))).toBe(text));

  it.each([
    ['decimal(5,2)', '1.1000000000000000001'],
    ['integer', '1.00000000000000000001'],
    ['bigint', '4503599627370497.4'],
    ['number', '12345678901234567.89'],
    ['number', '1e-400'],
  ] as const)('of %s is refused, and not rounded, for %s', (type, json) => expect(cellAs(type, json)).toBeUndefined());

  it('of json is a Decimal only where a double would change it', () => {
    const json = '{"a":[1.5,12345678901234567.89,9007199254740993]}';
    const value = { a: [1.5, Decimal.from('12345678901234567.89'), 9007199254740993n] };
    expect(cellAs('json', json)).toEqual(value);
    expect(parseJsonCell(json)).toEqual(value);
  });

  it.each(['0.10000000000000001', '1234567890123456.25'])('keeps the last digit of %s in JSON data', (text) => {
    expect(cellAs('json', `[${text}]`)).toEqual([Decimal.from(text)]);
    expect(parseJsonCell(text)).toEqual(Decimal.from(text));
  });
});

describe('a number without a type', () => {
  it.each([
    ['{"x":12345678901234567.89}', "in 'x' would become 12345678901234568; give the column the type 'decimal(38,2)'"],
    ['{"x":{"y":[1.00000000000000000001]}}', "would become 1; give the column the type 'json'"],
    ['{"x":-1E+400}', 'would become -Infinity'],
    ['{"x":1e-400}', 'would become 0'],
    ['0.12345678901234567890', "format: 'text'"],
  ])('is refused in %s', (json, message) => expect(() => untyped(json)).toThrow(message));

  it('passes as a double that JavaScript or C has printed, and digits in a string stay', () => {
    const json = '{"a":0.30000000000000004,"b":0.10000000000000001,"c":1e+300,"d":"is 1.00000000000000000001"}';
    expect(untyped(json)).toEqual(JSON.parse(json));
  });

  it('is exact or refused, whatever its form and its neighbours', async () => {
    const number = fc.stringMatching(/^-?(0|[1-9]\d{0,19})(\.\d{1,20})?(e-?\d{1,3})?$/);
    const neighbour = fc.constantFrom('"4e123"', '"1234567890123456789"', '0.30000000000000004', 'true');
    await fc.assert(
      fc.property(number, neighbour, (text, other) => {
        const read = (): unknown => (untyped(`{"a":${other},"x":[${other},${text}]}`) as { x: unknown[] }).x[1];
        const whole = /^(-?\d+)(\.0+)?$/.exec(text)?.[1];
        if (whole !== undefined) expect(BigInt(read() as number)).toBe(BigInt(whole));
        else if (fitsNumber(text)) expect(read()).toBe(Number(text));
        else expect(read).toThrow(RangeError);
      }),
      { numRuns: 1_000 },
    );
  });
});
