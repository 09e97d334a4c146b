// @ts-check
// Sum by one column in a function that takes many rows at once.
import { defineJob } from 'synod/jobs';

export default defineJob({
  mapBatch({ columns, emit }) {
    const { city, cents } = /** @type {{ city: string[], cents: number[] }} */ (columns);
    for (let row = 0; row < city.length; row++) emit(/** @type {string} */ (city[row]), Number(cents[row]));
  },
  reduce: 'sum',
});
