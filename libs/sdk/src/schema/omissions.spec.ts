import { type } from 'arktype';
import * as v from 'valibot';
import { z } from 'zod';
import type { Collection } from '../api/collections';
import type { AnyRecord, RecordSchema } from '../api/declarations';
import { inMemory, type MemoryCollections } from '../testing/memory-collections';

type Write = (things: Collection, fields: AnyRecord, client: MemoryCollections) => Promise<unknown>;

const KEY = { id: 1 };
const NEW_KEY = { id: 2 };
const keyed = (field: z.ZodType) => z.object({ id: z.number(), field: field.optional() });
const Line = z.object({ n: z.coerce.number(), note: z.string().optional() });
const SortedLines = z.array(Line).transform((lines) => lines.toSorted((a, b) => a.n - b.n));

const WRITES: Write[] = [
  (things, fields) => things.insert({ ...NEW_KEY, ...fields }),
  (things, fields) => things.insertMany([{ id: 3 }, { ...NEW_KEY, ...fields }]),
  (things, fields) => things.put({ ...NEW_KEY, ...fields }),
  (things, fields) => things.put({ ...KEY, ...fields }),
  (things, fields) => things.upsert(NEW_KEY, () => fields),
  (things, fields) => things.upsert(KEY, () => fields),
  (things, fields) => things.update(KEY, fields),
  (things, fields) => things.find(KEY).updateMany(fields),
  (things, fields) => things.migrate((thing) => ({ ...thing, ...fields })),
  (things, fields, { synod }) => synod.transaction((tx) => things.in(tx).put({ ...KEY, ...fields })),
  (things, fields, { synod }) => synod.transaction((tx) => things.in(tx).find(KEY).updateMany(fields)),
];

describe.each([
  ['without derive', {}],
  ['with derive', { derive: () => ({}) }],
])('a collection %s', (_name, declaration) => {
  it.each<[string, RecordSchema, AnyRecord, field: string]>([
    ['a field, with zod', keyed(z.string()), { feild: 'a' }, 'feild'],
    ['a field, with Valibot', v.object({ id: v.number() }), { field: false }, 'field'],
    ['a field, with ArkType', type({ '+': 'delete', id: 'number' }), { field: {} }, 'field'],
    [
      'a field from its own argument',
      z.custom<AnyRecord>().transform((it) => (Reflect.deleteProperty(it, 'field') ? it : {})),
      { field: 1 },
      'field',
    ],
    ['a nested field', keyed(Line), { field: { n: 1, not: 'a' } }, 'field.not'],
    ['a field of an element', keyed(z.array(Line)), { field: [{ n: 1 }, { n: 2, not: 'a' }] }, 'field.1.not'],
    ['a field beside a coerced one', keyed(z.array(Line)), { field: [{ n: '1', not: 'a' }] }, 'field.0.not'],
    ['a field in an array that it sorts', keyed(SortedLines), { field: [{ n: 2, not: 'a' }, { n: 1 }] }, 'field.0.not'],
    [
      'an element beyond a tuple',
      v.object({ id: v.number(), field: v.optional(v.tuple([v.number()])) }),
      { field: [1, 2] },
      'field.1',
    ],
  ])('refuses each write if the schema strips %s', (_case, schema, fields, field) =>
    inMemory(async (client) => {
      const things = await client.things({ schema, ...declaration }, [KEY]);
      for (const write of WRITES)
        await expect(write(things, fields, client)).rejects.toMatchObject({
          kind: 'invalid-argument',
          details: { reason: 'value-dropped', field },
        });
      expect([await things.find({}).toArray(), client.warnings]).toEqual([[KEY], []]);
    })(),
  );

  it.each<[string, z.ZodType, unknown, unknown]>([
    ['leaves out an undefined field', Line, { n: 1, not: undefined }, { n: 1 }],
    ['sorts unlike elements', SortedLines, [{ n: 2, note: 'a' }, { n: 1 }], [{ n: 1 }, { n: 2, note: 'a' }]],
    [
      'removes duplicates',
      z.array(z.string().trim()).transform((tags) => [...new Set(tags)]),
      ['a', ' a', 'b', 'b'],
      ['a', 'b'],
    ],
  ])('lets a write pass if the schema only %s', (_case, schema, given, field) =>
    inMemory(async (client) => {
      const things = await client.things({ schema: keyed(schema), ...declaration }, [KEY]);
      expect(await things.update(KEY, { field: given })).toEqual({ ...KEY, field });
      expect(await things.put({ ...NEW_KEY, field: given })).toEqual({ ...NEW_KEY, field });
    })(),
  );

  it(
    'keeps the field of a newer release that a put passes along unchanged',
    inMemory(async (client) => {
      const stored = { ...KEY, field: 'open', newer: 1 };
      await client.things({}, [stored]);
      const things = await client.things({ schema: keyed(z.string()), ...declaration });
      await expect(things.put({ ...stored, newer: 2 })).rejects.toThrow('strips the field "newer"');
      await things.put({ ...stored, field: 'paid' });
      expect(await things.get(KEY)).toEqual({ ...stored, field: 'paid' });
    }),
  );
});

it(
  'a put refuses an instance of a class whose field the schema strips',
  inMemory(async (client) => {
    class Thing {
      readonly id = 1;
      readonly feild = 'a';
    }
    const things = await client.things({ schema: keyed(z.string()) });
    await expect(things.put(new Thing() as never)).rejects.toThrow('strips the field "feild"');
  }),
);

it(
  'a migration that misspells the new name of a field keeps the old one',
  inMemory(async (client) => {
    await client.things({}, [{ ...KEY, phone: '555' }]);
    const things = await client.things({ schema: keyed(z.string()) });
    await expect(things.migrate(({ phone, ...rest }) => ({ ...rest, feild: phone }))).rejects.toThrow('"feild"');
    expect(await things.get(KEY)).toEqual({ ...KEY, phone: '555' });
  }),
);
