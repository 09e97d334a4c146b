// @ts-check
// TPC-H Q3 by hand, job 2 of 3: the revenue of each of those orders.
import { defineJob } from 'synod/jobs';

/** @typedef {{ id: number, placed: string, rank: number, order: number, shipped: string, price: number, discount: number }} Row */

/** @type {(text: string) => object} */
const parsed = JSON.parse;

export default defineJob({
  inputs: {
    open: { files: 'open' },
    items: { files: 'items.parquet', columns: ['order', 'shipped', 'price', 'discount'] },
  },
  map({ source, data, emit }) {
    const { id, placed, rank, order, shipped, price, discount } = /** @type {Row} */ (data);
    if (source === 'open') emit(id, { id, placed, rank });
    else if (shipped > '1995-03-15') emit(order, price * (1 - discount));
  },
  reduce(id, values, emit) {
    let revenue = 0;
    // The order comes last, because a digit sorts before a brace.
    for (const value of values) {
      if (!value.startsWith('{')) revenue += Number(value);
      else if (revenue > 0) emit(id, { ...parsed(value), revenue });
    }
  },
  output: { folder: 'revenues', format: 'jsonl', columns: '*' },
});
