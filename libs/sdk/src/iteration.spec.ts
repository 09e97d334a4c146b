import { getEventListeners, once } from 'node:events';
import { Readable } from 'node:stream';
import type { SpanTracer } from '@synod/tracing';
import type { CallOptions, Collection, Synod } from './sdk';
import { MemoryClient } from './testing/memory-client';
import { traced } from './traced';

type Open = (synod: Synod, things: Collection, options: CallOptions) => AsyncIterable<unknown>;

const DONE = { done: true, value: undefined };
const TRACING = {
  begin: () => undefined,
  within: (_: unknown, work: () => unknown) => work(),
} as unknown as SpanTracer;
const ITERATIONS: Record<string, Open> = {
  'kv.entries': ({ kv }, _, options) => kv.entries('k', options),
  'traced kv.entries': (synod, _, options) => traced(synod, TRACING).kv.entries('k', options),
  'kv.watch': ({ kv }, _, options) => kv.watch('k', { snapshot: true, ...options }),
  'a quiet kv.watch': ({ kv }, _, options) => kv.watch('k', { progress: true, ...options }),
  'collection.watch': (_, things, options) => things.watch({}, { snapshot: true, ...options }),
  'query.live': (_, things, options) => things.find({}).live(options),
  'query.liveCount': (_, things, options) => things.find({}).liveCount(options),
  'query.entries': (_, things, options) => things.find({}).entries(options),
  'a query': (_, things) => things.find({}),
};

async function filled(): Promise<{ client: MemoryClient; things: Collection }> {
  const client = new MemoryClient(1);
  const { synod, time } = client;
  const things: Collection = await time.until(synod.collection('things', { key: ['id'] }));
  for (let id = 0; id < 8; id++) await time.until(Promise.all([synod.kv.put(`k${id}`, ''), things.put({ id })]));
  return { client, things };
}

// The simulated time stands still while these tests await an end, so an end that needs a timer or an answer never comes.
describe.each(Object.entries(ITERATIONS))('%s', (_, open) => {
  it.each(['before the first next', 'during the first next', 'after an item', 'during a later next'])(
    'ends %s, and releases all that it holds',
    async (moment) => {
      const { client, things } = await filled();
      const { signal } = new AbortController();
      const iterator = open(client.synod, things, { signal })[Symbol.asyncIterator]();
      if (!moment.includes('first')) await client.time.until(iterator.next());
      const endOutage = client.beginOutage();
      const pending = Array.from({ length: moment.startsWith('during') ? 6 : 0 }, () => iterator.next());
      await client.time.advance(100_000);
      expect(await iterator.return?.()).toEqual(DONE);
      expect(await (pending.at(-1) ?? iterator.next())).toEqual(DONE);
      expect(getEventListeners(signal, 'abort')).toEqual([]);

      // An open watch or snapshot would be renewed.
      endOutage();
      await client.time.advance(5_000_000);
      client.requests.length = 0;
      await client.time.advance(600_000_000);
      expect(client.requests).toEqual([]);
    },
  );

  it.each([undefined, new Error('gone')])('closes a stream that is destroyed with %p', async (error) => {
    const { client, things } = await filled();
    client.beginOutage();
    const stream = Readable.from(open(client.synod, things, {})).resume();
    await client.time.advance(100_000);
    expect(await once(stream.destroy(error), 'close').catch((thrown: unknown) => thrown)).toEqual(error ?? []);
  });
});

it('a transaction commits after it has left loops during their reads', async () => {
  const { client, things } = await filled();
  const { synod, time } = client;
  const committing = synod.transaction(async (tx) => {
    for (const loop of [tx.entries('{k}'), things.in(tx).find({})]) {
      const iterator = loop[Symbol.asyncIterator]();
      expect(await Promise.all([iterator.next(), iterator.return?.()])).toEqual([DONE, DONE]);
    }
    tx.put('{k}', 'written');
  });
  await time.until(committing);
  expect(await time.until(synod.kv.get('{k}'))).toBe('written');
});

it('a watch that is never iterated leaves no listener on its signal', async () => {
  const { client } = await filled();
  const { signal } = new AbortController();
  await client.time.until(client.synod.kv.watch('k', { signal }).ready);
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});
