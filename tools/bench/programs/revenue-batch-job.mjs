// @ts-check
// Sum by one column in a function that takes many rows at once.
import { defineJob } from 'synod/jobs';

export default defineJob({
  input: { files: 'orders.parquet', columns: ['city', 'cents'] },
  mapBatch({ vectors, emitColumns }) {
    const { city, cents } = /** @type {Record<'city' | 'cents', import('synod/jobs').Vector>} */ (vectors);
    emitColumns(city, cents);
  },
  reduce: 'sum',
});
