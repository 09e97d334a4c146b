import { inspect } from 'node:util';
import { inMemory } from './testing/memory-collections';

it(
  'the objects of a client show only their names to a logger',
  inMemory(async (client) => {
    const { kv, queues, locks, coordination, jobs } = client.synod;
    const objects = [kv, queues, locks, coordination, jobs, await client.things()];
    const names = ['[KeyValues]', '[Queues]', '[Locks]', '[Coordination]', '[Jobs]', '[Collection]'];
    expect(JSON.parse(JSON.stringify(objects))).toEqual(names);
    expect(objects.map((each) => inspect(each, { depth: null }))).toEqual(names);
  }),
);

it(
  'a query and a list refuse to become JSON',
  inMemory(async (client) => {
    const query = (await client.things()).find({});
    for (const each of [query, client.synod.kv.entries('a')])
      expect(() => JSON.stringify({ each })).toThrow('call toArray()');
    expect(inspect(query, { depth: null })).toBe('[Query: call toArray() for its records]');
  }),
);
