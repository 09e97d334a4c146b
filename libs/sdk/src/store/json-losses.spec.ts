import type { Synod } from '../sdk';
import { MemoryClient } from '../testing/memory-client';

const WRITES: Record<string, (synod: Synod, value: unknown) => Promise<unknown>> = {
  'kv.putJson': (synod, value) => synod.kv.putJson('k', value),
  'tx.putJson': (synod, value) => synod.transaction((tx) => Promise.resolve(tx.putJson('k', value))),
  'queues.enqueue': (synod, value) => synod.queues.enqueue('q', value),
  'tx.enqueue': (synod, value) => synod.transaction((tx) => Promise.resolve(tx.enqueue('q', value))),
};

it.each(Object.entries(WRITES))('%s warns once of each kind of value that JSON loses', async (name, write) => {
  const { time, synod, warnings } = new MemoryClient();
  const values = [new Map([['a', 1]]), { user: { tags: new Set('a') } }, { prices: [1, NaN] }, -Infinity];
  for (const value of [...values, ...values]) await time.until(write(synod, value));
  const [, call] = name.split('.');
  expect(warnings.map((text) => text.split(';')[0])).toEqual([
    `${call} stores a Map as {}`,
    `in the field "tags", ${call} stores a Set as {}`,
    `in the field "prices", ${call} stores NaN as null`,
    `${call} stores -Infinity as null`,
  ]);
});

it('null, empty objects and values with their own toJSON cause no warning', async () => {
  const { time, synod, warnings } = new MemoryClient();
  const tags = Object.assign(new Set('a'), { toJSON: () => ['a'] });
  await time.until(synod.kv.putJson('k', { none: null, empty: {}, at: new Date(0), tags }));
  expect(warnings).toEqual([]);
});
