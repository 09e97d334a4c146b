import { setTimeout as sleep } from 'node:timers/promises';
import { defineJob } from 'synod/jobs';

/** Counts words. Each map waits for a moment, so that all workers get a share. */
export default defineJob({
  async map({ value, emit }) {
    await sleep(300);
    for (const word of value.split(' ')) emit(word, 1);
  },
  reduce(word, values, emit) {
    emit(word, [...values].length);
  },
});
