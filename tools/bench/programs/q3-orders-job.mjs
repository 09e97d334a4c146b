// @ts-check
// TPC-H Q3 by hand, job 1 of 3: the early orders of one segment.
import { defineJob } from 'synod/jobs';

/** @typedef {{ id: number, segment: string, customer: number, placed: string, rank: number }} Row */

/** @type {(text: string) => object} */
const parsed = JSON.parse;

export default defineJob({
  inputs: {
    customers: { files: 'customers.parquet', columns: ['id', 'segment'] },
    orders: { files: 'orders.parquet', columns: ['id', 'customer', 'placed', 'rank'] },
  },
  map({ source, data, emit }) {
    const { id, segment, customer, placed, rank } = /** @type {Row} */ (data);
    if (source === 'customers' && segment === 'BUILDING') emit(id, '');
    if (source === 'orders' && placed < '1995-03-15') emit(customer, { id, placed, rank });
  },
  reduce(customer, values, emit) {
    let isWanted = false;
    for (const value of values) {
      if (value === '') isWanted = true;
      else if (isWanted) emit(customer, parsed(value));
    }
  },
  output: { folder: 'open', format: 'jsonl', columns: '*' },
});
