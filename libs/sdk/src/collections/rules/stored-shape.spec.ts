import * as v from 'valibot';
import { z } from 'zod';
import type { Collection } from '../../api/collections';
import { collect } from '../../testing/memory-client';
import { inMemory, type MemoryCollections } from '../../testing/memory-collections';
import { gte, lt, not } from '../operators';
import { recordType } from '../record-type';
import { many } from '../relations/builders';

const Item = z.object({ id: z.int(), stock: z.int().min(0), at: z.date().optional(), tag: z.string().optional() });
const KEY = { id: 1 };
const FIRST = { id: 1, stock: 1 };

/** Declares `things` with a schema, and returns a handle without it. */
async function plainOf(client: MemoryCollections, declaration: object = {}): Promise<Collection> {
  await client.things({ schema: Item, ...declaration }, [FIRST]);
  return client.synod.collection('things');
}

const rawOf = ({ synod }: MemoryCollections): Promise<Collection> =>
  synod.collection('things', undefined, { raw: true });

describe('a writer without the schema', () => {
  const WRITES: [string, (things: Collection, client: MemoryCollections) => Promise<unknown>][] = [
    ['insert', (things) => things.insert({ id: 2, stock: -4 })],
    [
      'insertMany',
      (things) =>
        things.insertMany([
          { id: 3, stock: 0 },
          { id: 2, stock: -4 },
        ]),
    ],
    ['put', (things) => things.put({ id: 1, stock: -4 })],
    ['update', (things) => things.update(KEY, { stock: -4 })],
    ['upsert', (things) => things.upsert(KEY, () => ({ stock: -4 }))],
    ['updateMany', (things) => things.find({}).updateMany({ stock: -4 })],
    ['a transaction', (things, { synod }) => synod.transaction((tx) => things.in(tx).increment(KEY, { stock: -5 }))],
  ];

  it.each(WRITES)('cannot break the shape by %s, unless it is raw', (_name, write) =>
    inMemory(async (client) => {
      const things = await plainOf(client);
      await expect(write(things, client)).rejects.toMatchObject({
        kind: 'invalid-argument',
        message: expect.stringMatching(
          /record \{"id":[12]\} does not fit the shape: the field "stock" must be >= 0.*raw/,
        ) as string,
        details: { reason: 'shape-mismatch', field: 'stock' },
      });
      expect(await things.find({}).toArray()).toEqual([FIRST]);
      await write(await rawOf(client), client);
      expect(await things.find({ stock: -4 }).count()).toBe(1);
    })(),
  );

  it.each([
    ['has derived fields', { derive: () => ({ tag: 'a' }) }],
    ['gives no shape', { schema: v.object({ id: v.number(), stock: v.number() }) }],
  ])('needs raw if the collection %s, except to delete', (message, declaration) =>
    inMemory(async (client) => {
      const things = await plainOf(client, declaration);
      await expect(things.update(KEY, { stock: 2 })).rejects.toMatchObject({
        kind: 'failed-precondition',
        message: expect.stringContaining(message) as string,
        details: { reason: 'needs-raw' },
      });
      await (await rawOf(client)).update(KEY, { stock: 2 });
      expect(await things.delete(KEY)).toBe(true);
    })(),
  );

  it(
    'corrects a record that is older than a required field',
    inMemory(async (client) => {
      const things = await plainOf(client);
      await client.things({ schema: Item.extend({ added: z.string().default('a') }) });
      expect(await things.update(KEY, { tag: 'a' })).toEqual({ ...FIRST, tag: 'a' });
      await expect(things.update(KEY, { tag: 1 })).rejects.toThrow('"tag" is a number, but must be a text');
      await expect(things.insert({ id: 2, stock: 0 })).rejects.toThrow('"added" is missing');
    }),
  );

  it(
    'is checked by a shape that it declares, also with a record type',
    inMemory(async ({ things }) => {
      const shape = { type: 'object', properties: { at: { type: 'date' } } };
      const handle = await things({ shape, schema: recordType() });
      await expect(handle.put({ id: 1, at: '2030-01-01' })).rejects.toThrow('is a text, but must be a Date');
    }),
  );
});

describe('a condition of a handle without the schema', () => {
  const wrong = { stock: not('1') };
  const first = async (results: AsyncIterable<unknown>): Promise<unknown> => {
    for await (const result of results) return result;
    return undefined;
  };
  const CALLS: [string, (things: Collection, client: MemoryCollections) => Promise<unknown>][] = [
    ['toArray', (things) => things.find(wrong).toArray()],
    ['a loop', (things) => collect(things.find(wrong))],
    ['page', (things) => things.find(wrong).page()],
    ['count', (things) => things.find(wrong).count()],
    ['explain', (things) => things.find(wrong).explain()],
    ['a report', (things) => things.find(wrong).aggregate({ sum: ['stock'] })],
    ['findOne', (things) => things.findOne(wrong)],
    ['live', (things) => first(things.find(wrong).live())],
    ['liveCount', (things) => first(things.find(wrong).liveCount())],
    ['a watch', (things) => things.watch({ id: '1' }).ready],
    [
      'a relation',
      (things) => things.find({}, { include: { all: many(things, { id: 'id' }, { where: wrong }) } }).toArray(),
    ],
    ['deleteMany', (things) => things.find(wrong).deleteMany()],
    ['a transaction', (things, { synod }) => synod.transaction((tx) => things.in(tx).find(wrong).deleteMany())],
    ['a key', (things) => things.get({ id: '1' })],
    ['several keys', (things) => things.getMany([KEY, { id: '1' }])],
    ['the key of a deletion', (things) => things.delete({ id: '1' })],
    ['a field beside the key', (things) => things.get({ ...KEY, ...wrong })],
    ['the if of an update', (things) => things.update(KEY, { tag: 'a' }, { if: wrong })],
    [
      'the if of an increment',
      (things, { synod }) => synod.transaction((tx) => things.in(tx).increment(KEY, { stock: 1 }, { if: wrong })),
    ],
    ['the if of a deletion', (things) => things.delete(KEY, { if: wrong })],
  ];

  it.each(CALLS)('is refused for a value of the wrong type in %s, unless the handle is raw', (_name, call) =>
    inMemory(async (client) => {
      const things = await plainOf(client);
      await expect(call(things, client)).rejects.toThrow('is a number in the schema, and is compared with a text');
      expect(await things.find({}).toArray()).toEqual([FIRST]);
      await call(await rawOf(client), client);
    })(),
  );

  it.each(CALLS)('is not refused in %s by a shape that has been replaced', (_name, call) =>
    inMemory(async (client) => {
      const things = await plainOf(client);
      await client.things({ schema: Item.extend({ id: z.any(), stock: z.any() }) });
      await call(things, client);
    })(),
  );

  it(
    'is refused by a shape that is newer than the handle, while a handle with a schema goes by its own',
    inMemory(async (client) => {
      const old = await client.things({ schema: Item.extend({ at: z.string() }) }, [{ ...FIRST, at: '2030' }]);
      const things = await client.synod.collection('things');
      await client.things({ schema: Item });
      await expect(things.find({ at: lt('2031') }).count()).rejects.toThrow('is a Date in the schema');
      await expect(things.find({}).aggregate({ sum: ['stok'] })).rejects.toThrow('"stok" is not in the schema');
      expect(await things.find({ at: lt('2031') }, { unchecked: ['at'] }).count()).toBe(1);
      expect(await old.find({ at: lt('2031') }).count()).toBe(1);
    }),
  );

  it(
    'keeps the order of the writes of a record while it reads a newer shape',
    inMemory(async (client) => {
      const things = await plainOf(client);
      await client.things({ schema: Item.extend({ added: z.int().optional() }) });
      const earlier = things.update(KEY, { tag: 'earlier' }, { if: { added: not(gte(1)) } });
      await Promise.all([earlier, things.update(KEY, { tag: 'later' })]);
      expect(await things.get(KEY)).toMatchObject({ tag: 'later' });
    }),
  );

  it(
    'does not pass by sharing the live query of a raw handle',
    inMemory(async (client) => {
      const things = await plainOf(client);
      for await (const count of (await rawOf(client)).find(wrong).liveCount()) {
        expect(count).toBe(1);
        await expect(first(things.find(wrong).liveCount())).rejects.toThrow('compared with a text');
        break;
      }
    }),
  );
});
