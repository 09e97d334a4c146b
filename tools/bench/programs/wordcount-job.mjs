// Word count as a user writes it for Synod.
import { defineJob } from 'synod/jobs';

export default defineJob({
  map({ value, emit }) {
    for (const word of value.split(/\s+/)) if (word !== '') emit(word, 1);
  },
  reduce: 'sum',
});
