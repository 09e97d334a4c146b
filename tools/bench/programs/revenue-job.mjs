// @ts-check
// Sum by one column as a user writes it for Synod.
import { defineJob } from 'synod/jobs';

export default defineJob({
  map({ data, emit }) {
    const { city, cents } = /** @type {{ city: string, cents: string | number }} */ (data);
    emit(city, Number(cents));
  },
  reduce: 'sum',
});
