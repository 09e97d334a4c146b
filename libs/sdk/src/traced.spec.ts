import type { SpanTracer } from '@synod/tracing';
import { MemoryClient } from './testing/memory-client';
import { traced } from './traced';

it('a traced collection names itself and each operation, also in a transaction, and no value', async () => {
  const names: string[] = [];
  const attributes: object[] = [];
  const tracing = {
    begin: (name: string, given: object): void => {
      names.push(name);
      attributes.push(given);
    },
    within: (_: unknown, work: () => unknown) => work(),
  };
  const client = new MemoryClient();
  const synod = traced(client.synod, tracing as unknown as SpanTracer, 'shop');
  const use = async (): Promise<unknown> => {
    const things = await synod.collection('things', { key: ['id'] });
    await things.insertMany([{ id: 1, word: 'secret' }, { id: 3 }]);
    await things.find({ id: 3 }).deleteMany();
    await synod.snapshot((now) => things.in(now).find({ word: 'secret' }).first());
    await synod.transaction((tx) => things.in(tx).insert({ id: 2 }));
    const ids = [];
    for await (const { id } of things.find({})) ids.push(id);
    return [things.name, ids, await things.find({}).count()];
  };
  expect(await client.time.until(use(), 60_000_000)).toEqual(['things', [1, 2], 2]);
  expect(names).toEqual([
    'collection things',
    'collection.insertMany things',
    'collection.deleteMany things',
    'snapshot',
    'collection.first things',
    'transaction',
    'collection.insert things',
    'collection.find things',
    'collection.count things',
  ]);
  expect(attributes[1]).toEqual({
    'db.system.name': 'synod',
    'db.namespace': 'shop',
    'db.collection.name': 'things',
    'db.operation.name': 'collection.insertMany',
    'db.operation.batch.size': 2,
  });
  expect(JSON.stringify(attributes)).not.toContain('secret');
});
