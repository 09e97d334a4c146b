import type { SpanTracer } from '@synod/tracing';
import { MemoryClient } from './testing/memory-client';
import { traced } from './traced';

it('a traced collection records its short calls, and keeps all others', async () => {
  const names: string[] = [];
  const tracing = {
    begin: (name: string) => void names.push(name),
    within: (_: unknown, work: () => unknown) => work(),
  };
  const client = new MemoryClient();
  client.cluster.finalizeUpgrade();
  const synod = traced(client.synod, tracing as unknown as SpanTracer);
  const use = async (): Promise<unknown> => {
    const things = await synod.collection('things', { key: ['id'] });
    await things.insert({ id: 1 });
    await synod.transaction((tx) => things.in(tx).insert({ id: 2 }));
    const ids = [];
    for await (const { id } of things.find('key')) ids.push(id);
    return [things.name, ids, await things.find('key').count()];
  };
  expect(await client.time.until(use(), 60_000_000)).toEqual(['things', [1, 2], 2]);
  expect(names).toEqual(['collection.insert', 'transaction', 'collection.count']);
});
