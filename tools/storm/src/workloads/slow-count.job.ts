import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { defineJob } from 'synod/jobs';

/** Counts words. The job waits a lot, so that faults hit it in every phase, but it needs little processor time. */
export default defineJob({
  async map({ value, emit, count }) {
    await sleep(200);
    for (const word of value.split(' ')) emit(word, 1);
    count('documents');
  },
  reduce(word, values, emit) {
    const sum = [...values].length;
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
    // A result that is written twice appears as two keys.
    emit(`${word}#${randomUUID()}`, sum);
  },
});
