import * as fc from 'fast-check';
import { decodeTuple, encodeElement } from './tuple';

const sign = <T>(a: T, b: T): number => (a < b ? -1 : a > b ? 1 : 0);
const byBytes = (a: string | Uint8Array, b: string | Uint8Array): number => Buffer.from(a).compare(Buffer.from(b));

async function expectOrder<T>(values: fc.Arbitrary<T>, compare: (a: T, b: T) => number): Promise<void> {
  const encode = (tuple: T[]): string => tuple.map((value) => encodeElement(value, 'field')).join('');
  const property = fc.property(values, values, values, values, (a, b, c, d) => {
    expect(sign(encode([a, b]), encode([c, d]))).toBe(compare(a, c) || compare(b, d));
    expect(decodeTuple(encode([a, b]))).toEqual([a, b]);
  });
  await fc.assert(property, { numRuns: 300 });
}

it('tuples of each type keep their order, and decode to their values', async () => {
  await expectOrder(
    fc.double({ noNaN: true, noDefaultInfinity: true }).map((value) => value + 0),
    sign,
  );
  await expectOrder(fc.bigInt(), sign);
  await expectOrder(fc.boolean(), sign);
  await expectOrder(fc.date({ noInvalidDate: true }), sign);
  await expectOrder(fc.string({ unit: 'binary' }), byBytes);
  await expectOrder(fc.string({ unit: fc.constantFrom('\0', '\x01', '\x02'), maxLength: 3 }), byBytes);
  await expectOrder(fc.uint8Array({ maxLength: 3 }), byBytes);
});

it('both zeros are the same key', () => {
  expect(encodeElement(-0, 'field')).toBe(encodeElement(0, 'field'));
});

it.each([[NaN], [Infinity], [new Date(NaN)], ['\ud800'], [{}], [[1]]])('%p has no order', (value) => {
  expect(() => encodeElement(value, 'age')).toThrow('the field "age"');
});
