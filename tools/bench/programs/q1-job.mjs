// @ts-check
// TPC-H Q1 as one job, with a combiner.
import { defineJob } from 'synod/jobs';

/** @typedef {Record<'flag' | 'status' | 'shipped', string> & Record<'quantity' | 'price' | 'discount' | 'tax', number>} Item */
/** @typedef {[number, number, number, number, number, number]} Sums */

/** @type {(text: string) => unknown} */
const parsed = JSON.parse;

/** @param {import('synod/jobs').Values} values */
function added(values) {
  /** @type {Sums} */
  const sums = [0, 0, 0, 0, 0, 0];
  for (const value of values) {
    const terms = /** @type {Sums} */ (parsed(value));
    for (let at = 0; at < sums.length; at++) sums[at] = Number(sums[at]) + Number(terms[at]);
  }
  return sums;
}

export default defineJob({
  input: { files: 'items.parquet', columns: ['flag', 'status', 'shipped', 'quantity', 'price', 'discount', 'tax'] },
  map({ data, emit }) {
    const { flag, status, shipped, quantity, price, discount, tax } = /** @type {Item} */ (data);
    const discounted = price * (1 - discount);
    if (shipped <= '1998-09-02')
      emit(`${flag},${status}`, [quantity, price, discounted, discounted * (1 + tax), discount, 1]);
  },
  combine: (key, values, emit) => emit(key, added(values)),
  reduce(key, values, emit) {
    const [quantity, price, discounted, charge, discount, items] = added(values);
    const means = { meanQuantity: quantity / items, meanPrice: price / items, meanDiscount: discount / items };
    emit(key, { key: key.split(','), quantity, price, discounted, charge, ...means, items });
  },
  output: { folder: 'q1', format: 'jsonl', columns: '*' },
});
