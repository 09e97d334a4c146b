import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import path from 'node:path';
import type { Synod } from '@synod/sdk';
import { persist } from '../workloads/answers';

/** Path of the job's source file, resolved from `dist/tools/storm`. */
const PROGRAM = path.join(__dirname, '../../../tools/storm/src/links/count.job.ts');
/** Keys that cover every shard. */
const KEYS = Array.from({ length: 128 }, (_, index) => `key/${index}`);
/** Value that needs a large packet. */
const LARGE = randomBytes(1_000).toString('hex');
const DOCUMENTS = 6;
/** Words of each document. There are so many that each fetch of the shuffle needs a large packet. */
const WORDS = Array.from({ length: 200 }, () => randomBytes(12).toString('hex'));

/** Puts a large value into every key at once, and returns the errors. */
export async function putAll({ kv }: Synod, timeoutMs: number): Promise<unknown[]> {
  const results = await Promise.allSettled(KEYS.map((key) => kv.put(key, LARGE, { timeoutMs })));
  return results.flatMap((result): unknown[] => (result.status === 'rejected' ? [result.reason] : []));
}

/** Waits until each key has taken a put. Each try is short, so that the time of the wait is that of the outage. */
export async function untilAllTakePuts({ kv }: Synod): Promise<void> {
  await Promise.all(KEYS.map((key) => persist(() => kv.put(key, LARGE, { timeoutMs: 2_000 }))));
}

export async function writeJobInput({ kv }: Synod): Promise<void> {
  for (let index = 0; index < DOCUMENTS; index++) await persist(() => kv.put(`in/${index}`, WORDS.join(' ')));
}

/** One use of each feature. Each gets one try, with the SDK's default time limits. */
export const CALLS: Readonly<Record<string, (synod: Synod) => Promise<void>>> = {
  async transaction(synod) {
    const keys = KEYS.slice(0, 32).map((key) => `sum/${key}`);
    await synod.transaction(async (tx) => {
      const values = await Promise.all(keys.map((key) => tx.get(key)));
      for (const [index, key] of keys.entries()) tx.put(key, `${values[index] ?? ''}+`);
    });
    assert.deepEqual(new Set(await Promise.all(keys.map((key) => synod.kv.get(key)))), new Set(['+']));
  },

  async list({ kv }) {
    const keys: string[] = [];
    for await (const { key } of kv.entries({ prefix: 'key/' })) keys.push(key);
    assert.deepEqual(keys, KEYS.toSorted());
  },

  async queue({ queues }) {
    const waiting = new Set(KEYS.slice(0, 16));
    for (const message of waiting) await queues.enqueue('links', message);
    await new Promise<void>((resolve, reject) => {
      const worker = queues.work<string>('links', { concurrency: 4 }, ({ data }) => {
        if (waiting.delete(data) && waiting.size === 0) worker.close().then(resolve, reject);
      });
    });
  },

  async watch({ kv }) {
    const keys = KEYS.slice(0, 32).map((key) => `watched/${key}`);
    const watch = kv.watch('watched/');
    await watch.ready;
    await Promise.all(keys.map((key) => kv.put(key, LARGE)));
    const missing = new Set(keys);
    for await (const { changes } of watch) {
      for (const { key } of changes) missing.delete(key);
      if (missing.size === 0) break;
    }
    assert.equal(missing.size, 0);
  },

  async lock({ locks }) {
    const first = await locks.acquire('links');
    await first.release();
    await using second = await locks.acquire('links');
    assert.ok(second.fencingToken > first.fencingToken);
  },

  async job({ jobs, kv }) {
    await kv.deleteRange('out/');
    const job = await jobs.run(PROGRAM, { input: 'store:in/', output: 'store:out/', splitBytes: 4_000, reducers: 3 });
    await job.done();
    const counts: string[] = [];
    for await (const { key, value } of kv.entries({ prefix: 'out/' })) counts.push(`${key} ${value}`);
    assert.deepEqual(counts, WORDS.map((word) => `out/${word} ${DOCUMENTS}`).sort());
  },
};
