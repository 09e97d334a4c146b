// @ts-check
// Sum by the day of a timestamp as a user writes it for Synod.
import { defineJob } from 'synod/jobs';

export default defineJob({
  map({ data, emit }) {
    const { placed, cents } = /** @type {{ placed: string, cents: string | number }} */ (data);
    emit(placed.slice(0, 10), Number(cents));
  },
  reduce: 'sum',
});
