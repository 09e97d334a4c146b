// @ts-check
// TPC-H Q3 by hand, job 3 of 3: the ten orders with the highest revenue.
import { defineJob } from 'synod/jobs';

/** @typedef {{ placed: string, revenue: number }} Order */

export default defineJob({
  map: ({ value, emit }) => emit('all', value),
  reduce(all, values, emit) {
    const orders = /** @type {Order[]} */ ([...values.json()]);
    orders.sort((a, b) => b.revenue - a.revenue || a.placed.localeCompare(b.placed));
    for (const order of orders.slice(0, 10)) emit(all, order);
  },
  output: { folder: 'q3', format: 'jsonl', columns: '*' },
});
