import { Decimal } from '../../values/decimal';
import { query, whereDuckDbIs } from '../testing/query-bench';

whereDuckDbIs('numbers as parameters of SQL', () => {
  it('a rate gives the product that its literal gives, and a computed number stays a double', async () => {
    const text = 'SELECT round(2.50 * $rate, 2) AS tax, typeof($third) AS third, typeof($rate::DOUBLE) AS cast_';
    expect(await query(text, {}, { values: { rate: 0.19, third: 1 / 3 } })).toEqual([
      { tax: Decimal.from('0.48'), third: 'DOUBLE', cast_: 'DOUBLE' },
    ]);
  });
});
