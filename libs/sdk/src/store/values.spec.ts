import type { Synod } from '../sdk';
import { MemoryClient } from '../testing/memory-client';

const WRITES: Record<string, (synod: Synod, value: unknown) => Promise<unknown>> = {
  'kv.putJson': (synod, value) => synod.kv.putJson('k', value),
  'tx.putJson': (synod, value) => synod.transaction(async (tx) => tx.putJson('k', value)),
};
const READS: Record<string, (synod: Synod) => Promise<unknown>> = {
  'kv.getJson': (synod) => synod.kv.getJson('k'),
  'tx.getJson': (synod) => synod.transaction(async (tx) => tx.getJson('k')),
  'snapshot.getJson': (synod) => synod.snapshot((now) => now.getJson('k')),
};

const cycle: unknown[] = [];
cycle.push(cycle);
const CHANGED: [unknown, RegExp][] = [
  [Promise.resolve({}), /^the value is of type Promise.*await it/],
  [{ user: { at: new Date(0) } }, /^the field "user.at" of the value is of type Date.*toISOString/],
  [new Map([['a', 1]]), /Map.*Object.fromEntries/],
  [{ tags: new Set('a') }, /"tags".*\[\.\.\.set\]/],
  [[1, NaN], /"1" of the value is NaN/],
  [-Infinity, /is -Infinity/],
  [[undefined], /"0" of the value is undefined.*write null/],
  [undefined, /delete the key/],
  [1n, /a bigint.*String/],
  [Buffer.of(1), /Buffer.*base64/],
  [new URL('https://example.com'), /URL.*plain object/],
  [{ toJSON: () => 1 }, /"toJSON" of the value is a function/],
  [cycle, /contains itself/],
];

it.each(Object.entries(WRITES))('%s refuses what JSON would change, and keeps the old value', async (_, write) => {
  const { time, synod } = new MemoryClient();
  await time.until(write(synod, 'old'));
  for (const [value, message] of CHANGED) {
    await expect(time.until(write(synod, value))).rejects.toMatchObject({
      kind: 'invalid-argument',
      message: expect.stringMatching(message) as unknown,
    });
  }
  expect(await time.until(synod.kv.getJson('k'))).toBe('old');
});

it('putJson stores plain JSON that comes back equal, without the undefined fields', async () => {
  const { time, synod } = new MemoryClient();
  const value = { none: null, zero: -0, large: 2 ** 60, $date: 'x' };
  await time.until(synod.kv.putJson('k', { ...value, missing: undefined }));
  expect(await time.until(synod.kv.get('k'))).toBe('{"none":null,"zero":-0,"large":1152921504606847000,"$date":"x"}');
  expect(await time.until(synod.kv.getJson('k'))).toEqual(value);
});

it.each(Object.entries(READS))('%s refuses a stored text that parsing would change', async (_, read) => {
  const { time, synod } = new MemoryClient();
  for (const text of ['{"id":9007199254740993}', '3.14159265358979323846', '[1e999]', '{"a":1,"a":2}']) {
    await time.until(synod.kv.put('k', text));
    await expect(time.until(read(synod))).rejects.toMatchObject({
      kind: 'failed-precondition',
      details: { reason: 'inexact-value' },
    });
  }
  await time.until(synod.kv.put('k', '[1.0, 0.10000000000000001, "9007199254740993"]'));
  expect(await time.until(read(synod))).toEqual([1, 0.1, '9007199254740993']);
});

it('getJson reads a text with more levels than JSON.stringify can print', async () => {
  const { time, synod } = new MemoryClient();
  await time.until(synod.kv.put('k', '['.repeat(100_000) + ']'.repeat(100_000)));
  expect(Array.isArray(await time.until(synod.kv.getJson('k')))).toBe(true);
});
