import { createHash, randomUUID } from 'node:crypto';
import { z } from 'zod';
import type { AnyRecord, Collection, RecordSchema } from '../../api/collections';
import { inMemory } from '../../testing/memory-collections';

const KEY = { id: 1 };
const cents = z.number().transform((euros) => Math.round(euros * 100));
const hashed = z.string().transform((text) => createHash('sha1').update(text).digest('hex'));
const named = <Shape extends z.ZodRawShape>(shape: Shape) => z.object({ id: z.number(), name: z.string(), ...shape });
const warningFor = (field: string, collection = 'things'): unknown =>
  expect.stringMatching(
    new RegExp(`^collection ${collection}: .*the field "${field}".*deprecated.*before the call.*derive`),
  );
const rename = (things: Collection) => things.update(KEY, { name: 'b' });

let ticks = 0;

it.each<[string, string, RecordSchema, AnyRecord, (things: Collection, unchecked: Collection) => Promise<unknown>]>([
  ['converts numbers', 'price', named({ price: cents, cost: cents }), { price: 5, cost: 4 }, rename],
  ['converts a changed number', 'price', named({ price: cents }), { price: 0 }, (it) => it.update(KEY, { price: 6 })],
  ['hashes a text', 'pin', named({ pin: hashed }), { pin: '1' }, rename],
  [
    'takes only the text of a date',
    'at',
    named({ at: z.string().transform((text) => new Date(text)) }),
    { at: '2030-01-31' },
    rename,
  ],
  [
    'has a rule that only the input meets',
    'price',
    named({ price: cents }).refine(({ price }) => price <= 1_000),
    { price: 5 },
    rename,
  ],
  [
    'converts a new element that equals a stored one',
    'lines.price',
    named({ lines: z.array(z.object({ product: z.string(), price: cents })) }),
    { lines: [{ product: 'pen', price: 2.5 }] },
    (it) => it.update(KEY, { lines: [{ product: 'desk', price: 250 }] }),
  ],
  ['draws a value at each run', 'code', named({}).transform((it) => ({ ...it, code: randomUUID() })), {}, rename],
  [
    'computes a deadline from a clock',
    'endsAt',
    named({}).transform((it) => ({ ...it, endsAt: new Date(ticks++) })),
    {},
    rename,
  ],
  [
    'computes a field that another writer has outdated',
    'inStock',
    named({ stock: z.number() }).transform((it) => ({ ...it, inStock: it.stock > 0 })),
    { stock: 0 },
    async (it, unchecked) => it.update(await unchecked.update(KEY, { stock: 5 }), { stock: 7 }),
  ],
  [
    'converts in an upsert',
    'price',
    named({ price: cents }),
    { price: 5 },
    (it) => it.upsert(KEY, (old) => ({ ...old })),
  ],
  ['converts in a migration', 'price', named({ price: cents }), { price: 5 }, (it) => it.migrate((old) => old)],
])(
  'a schema that %s warns once, with the collection, the field and the remedy',
  (_name, field, schema, fields, write) =>
    inMemory(async (client) => {
      const things = await client.things({ schema }, [{ ...KEY, name: 'a', ...fields }]);
      expect(client.warnings).toEqual([]);
      await write(things, await client.things());
      expect(client.warnings).toEqual([warningFor(field)]);
      await rename(things);
      expect(client.warnings).toHaveLength(1);
    })(),
);

it(
  'a schema that removes a stored field on purpose warns',
  inMemory(async (client) => {
    await client.things({}, [{ ...KEY, name: 'a', old: 'x' }]);
    const schema = named({ old: z.string().optional() }).transform(({ id, name }) => ({ id, name }));
    expect(await rename(await client.things({ schema }))).toEqual({ ...KEY, name: 'b' });
    expect(client.warnings).toEqual([warningFor('old')]);
  }),
);

it(
  'each collection warns once, whichever of its handles and fields needs the search',
  inMemory(async (client) => {
    for (const [name, field] of [
      ['goods', 'price'],
      ['goods', 'cost'],
      ['fees', 'cost'],
    ] as const) {
      const schema: RecordSchema = named({ [field]: cents });
      const handle = await client.synod.collection(name, { schema, key: ['id'] } as never);
      await handle.put({ ...KEY, name: 'a', [field]: 5 });
      await rename(handle);
    }
    expect(client.warnings).toEqual([warningFor('price', 'goods'), warningFor('cost', 'fees')]);
  }),
);
