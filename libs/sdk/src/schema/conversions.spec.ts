import { createHash, randomUUID } from 'node:crypto';
import { type } from 'arktype';
import * as v from 'valibot';
import { z } from 'zod';
import type { Collection } from '../api/collections';
import type { AnyRecord, RecordSchema } from '../api/declarations';
import { inMemory, type MemoryCollections } from '../testing/memory-collections';

type Write = (things: Collection, record: AnyRecord, client: MemoryCollections) => Promise<unknown>;

const KEY = { id: 1 };
const DAY = '2030-01-31';
const toCents = (euros: number): number => euros * 100;
const hash = (text: string): string => createHash('sha1').update(text).digest('hex');
const cents = z.number().transform(toCents);
const keyed = <Shape extends z.ZodRawShape>(shape: Shape) => z.object({ id: z.number(), ...shape });
const refusalOf = (field: string): object => ({
  kind: 'invalid-argument',
  message: expect.stringMatching(`things.*the field "${field}" as it is stored.*before the call.*in derive`) as string,
});

const PRICES: [vendor: string, RecordSchema][] = [
  ['zod', keyed({ price: cents, name: z.string().optional() })],
  [
    'Valibot',
    v.object({ id: v.number(), price: v.pipe(v.number(), v.transform(toCents)), name: v.optional(v.string()) }),
  ],
  ['ArkType', type({ id: 'number', price: type('number').pipe(toCents), 'name?': 'string' })],
];

const WRITES: [name: string, Write][] = [
  ['put', (things, record) => things.put(record)],
  ['insert', (things, record) => things.insert(record)],
  ['insertMany', (things, record) => things.insertMany([{ id: 2, price: 0 }, record])],
  ['upsert', (things, record) => things.upsert(KEY, () => record)],
  ['a put in a transaction', (things, record, { synod }) => synod.transaction((tx) => things.in(tx).put(record))],
];

const UPDATES: [name: string, Write][] = [
  ['update', (things, change) => things.update(KEY, change)],
  ['upsert', (things, change) => things.upsert(KEY, (old) => ({ ...old, ...change }))],
  ['updateMany', (things, change) => things.find(KEY).updateMany(change)],
  ['migrate', (things, change) => things.migrate((old) => ({ ...old, ...change }))],
  [
    'an update in a transaction',
    (things, change, { synod }) => synod.transaction((tx) => things.in(tx).update(KEY, change)),
  ],
];

/** Field that a schema converts, the schema, the fields of an input, and the fields that the schema makes of them. */
const CONVERSIONS: [name: string, field: string, RecordSchema, input: AnyRecord, output: AnyRecord][] = [
  ['hashes a text', 'pin', keyed({ pin: z.string().transform(hash) }), { pin: '1' }, { pin: hash('1') }],
  [
    'salts a hash asynchronously',
    'pin',
    keyed({ pin: z.string().transform((text) => Promise.resolve(hash(randomUUID() + text))) }),
    { pin: '1' },
    { pin: hash('1') },
  ],
  [
    'takes only the text of a date',
    'at',
    keyed({ at: z.string().transform((text) => new Date(text)) }),
    { at: DAY },
    { at: new Date(DAY) },
  ],
  [
    'needs an input that it does not store',
    'pin',
    keyed({ pin: z.string() }).transform(({ id, pin }) => ({ id, hash: hash(pin) })),
    { pin: '1' },
    { hash: hash('1') },
  ],
  [
    'converts in the elements of an array',
    'lines.price',
    keyed({ lines: z.array(z.object({ price: cents })) }),
    { lines: [{ price: 0 }, { price: 2.5 }] },
    { lines: [{ price: 0 }, { price: 250 }] },
  ],
  [
    'reads a checkbox',
    'isOn',
    keyed({ isOn: z.unknown().transform((value) => value === 'checked') }),
    { isOn: 'checked' },
    { isOn: true },
  ],
  ['draws a value', 'code', keyed({}).transform((it) => ({ ...it, code: randomUUID() })), {}, { code: 'drawn' }],
  [
    'changes its argument',
    'price',
    z.custom<{ price: number }>().transform((it) => Object.assign(it, { price: toCents(it.price) })),
    { price: 5 },
    { price: 500 },
  ],
];

describe.each([
  ['without derive', {}],
  ['with derive', { derive: () => ({}) }],
])('a collection %s', (_name, declaration) => {
  describe.each(PRICES)('and a schema of %s that converts a price', (_vendor, schema) => {
    it.each(WRITES)('refuses %s, and stores nothing', (_write, write) =>
      inMemory(async (client) => {
        const things = await client.things({ schema, ...declaration });
        await expect(write(things, { ...KEY, price: 5 }, client)).rejects.toMatchObject(refusalOf('price'));
        expect([await things.getMany([KEY, { id: 2 }]), client.warnings]).toEqual([[undefined, undefined], []]);
      })(),
    );

    it.each(UPDATES)('reads a record that was converted before, and refuses %s', (_update, update) =>
      inMemory(async (client) => {
        await client.things({}, [{ ...KEY, price: 500 }]);
        const things = await client.things({ schema, ...declaration });
        for (const change of [{ name: 'b' }, { price: 6 }, { price: 500 }])
          await expect(update(things, change, client)).rejects.toMatchObject(refusalOf('price'));
        expect(await things.get(KEY)).toEqual({ ...KEY, price: 500 });
      })(),
    );

    it(
      'stores the price 0, which stays as it is, and still refuses the next price',
      inMemory(async (client) => {
        const things = await client.things({ schema, ...declaration }, [{ ...KEY, price: 0 }]);
        await expect(things.put({ ...KEY, price: 5 })).rejects.toMatchObject(refusalOf('price'));
        await expect(things.update(KEY, { price: 5 })).rejects.toMatchObject(refusalOf('price'));
        expect(await things.update(KEY, { name: 'b' })).toMatchObject({ name: 'b', price: 0 });
      }),
    );
  });

  it.each(CONVERSIONS)('refuses each write through a schema that %s', (_case, field, schema, input, output) =>
    inMemory(async (client) => {
      const things = await client.things({ schema, ...declaration });
      await expect(things.put({ ...KEY, ...input })).rejects.toMatchObject(refusalOf(field));
      expect(await things.get(KEY)).toBeUndefined();
      await (await client.synod.collection('things', undefined, { raw: true })).put({ ...KEY, ...output });
      await expect(things.update(KEY, (old) => old)).rejects.toMatchObject(refusalOf(field));
      expect(await things.get(KEY)).toEqual({ ...KEY, ...output });
    })(),
  );

  it.each([...WRITES, ...UPDATES])('refuses a schema that reads the clock, however fast it runs: %s', (name, write) =>
    inMemory(async (client) => {
      const schema = keyed({}).transform((it) => ({ ...it, endsAt: new Date(client.time.wallMs() + 86_400_000) }));
      const isUpdate = UPDATES.some(([, update]) => update === write);
      await client.things({}, isUpdate ? [KEY] : []);
      const things = await client.things({ schema, ...declaration });
      await expect(write(things, KEY, client)).rejects.toMatchObject(refusalOf('endsAt'));
      await expect(write(things, KEY, client)).rejects.toMatchObject(refusalOf('endsAt'));
      expect([name, await things.get(KEY)]).toEqual([name, isUpdate ? KEY : undefined]);
    })(),
  );

  it.each<[string, RecordSchema]>([
    [
      'zod',
      keyed({
        mail: z.string().trim().toLowerCase(),
        at: z.coerce.date(),
        code: z.string().default(() => randomUUID()),
        since: z.date().default(() => new Date()),
      }),
    ],
    [
      'Valibot',
      v.object({
        id: v.number(),
        mail: v.pipe(v.string(), v.trim(), v.toLowerCase()),
        at: v.pipe(
          v.union([v.string(), v.date()]),
          v.transform((at) => new Date(at)),
        ),
        code: v.optional(v.string(), () => randomUUID()),
        since: v.optional(v.date(), () => new Date()),
      }),
    ],
    [
      'ArkType',
      type({
        '+': 'delete',
        id: 'number',
        mail: type('string.trim').to('string.lower'),
        at: 'Date | string.date.parse',
        code: type('string').default(() => randomUUID()),
        since: type('Date').default(() => new Date()),
      }),
    ],
  ])('lets a schema of %s fill in defaults, trim and coerce dates', (_vendor, schema) =>
    inMemory(async (client) => {
      const things = await client.things({ schema, ...declaration });
      const stored = await things.put({ ...KEY, mail: ' Ada ', at: DAY });
      const defaults: AnyRecord = { code: expect.any(String), since: expect.any(Date) };
      expect(stored).toEqual({ ...KEY, mail: 'ada', at: new Date(DAY), ...defaults });
      expect(await things.update(KEY, { mail: ' Bob' })).toEqual({ ...stored, mail: 'bob' });
    })(),
  );

  it(
    'keeps a field that the schema computes from stored fields right, also in an increment',
    inMemory(async (client) => {
      const schema = keyed({ n: z.number() }).transform((it) => ({ ...it, twice: it.n * 2 }));
      const things = await client.things({ schema, ...declaration }, [{ ...KEY, n: 1 }]);
      expect(await things.increment(KEY, { n: 1 })).toEqual({ ...KEY, n: 2, twice: 4 });
    }),
  );

  it(
    'runs a schema once for a write if it returns the record as it is',
    inMemory(async (client) => {
      const check = jest.fn(() => true);
      const things = await client.things({ schema: keyed({ at: z.date() }).refine(check), ...declaration });
      await things.put({ ...KEY, at: new Date(0) });
      await things.update(KEY, { at: new Date(1) });
      expect(check).toHaveBeenCalledTimes(2);
    }),
  );
});

it(
  'a put shows a schema only the record and its own output, and waits for the clock only the first time',
  inMemory(async (client) => {
    const runs: [input: unknown, atUs: number][] = [];
    const record = (input: unknown): unknown => {
      runs.push([input, client.time.monotonicUs()]);
      return input;
    };
    const things = await client.things({ schema: z.preprocess(record, keyed({ n: z.number().default(1) })) });
    await things.put(KEY);
    await things.put(KEY);
    const [first, second, third, fourth] = runs.map(([, atUs]) => atUs);
    expect(runs.map(([input]) => input)).toEqual([KEY, { ...KEY, n: 1 }, KEY, { ...KEY, n: 1 }]);
    expect([first === second, third === fourth]).toEqual([false, true]);
  }),
);
