import { createHash, randomUUID } from 'node:crypto';
import { z } from 'zod';
import type { AnyRecord, RecordSchema } from '../../api/collections';
import { inMemory } from '../../testing/memory-collections';

const KEY = { id: 1 };
const hash = (text: string) => createHash('sha1').update(text).digest('hex');
const cents = z.number().transform((euros) => euros * 100);
const hashed = z.string().transform(hash);
const named = <Shape extends z.ZodRawShape>(shape: Shape) => z.object({ id: z.number(), name: z.string(), ...shape });

type Change = AnyRecord | ((record: AnyRecord) => AnyRecord);

/** Returns a record before and after an update, or its error. The record is input, unless `isStored`. */
async function updated(schema: RecordSchema, fields: AnyRecord, change: Change, { isStored = false } = {}) {
  const seen = { before: {} as AnyRecord, after: {} as AnyRecord, error: '', warnings: [] as string[] };
  await inMemory(async (client) => {
    const record = { ...KEY, name: 'a', ...fields };
    const things = await client.things({ schema });
    seen.before = await (isStored ? await client.things() : things).put(record);
    seen.error = await things.update(KEY, change).then(() => '', String);
    seen.after = (await things.get(KEY)) as AnyRecord;
    seen.warnings = client.warnings;
  })();
  return seen;
}

it.each<[string, z.ZodType, unknown]>([
  ['a factor', cents, 5],
  ['a lossy division', z.number().transform((n) => Math.floor(n / 100)), 550],
  ['a sum', z.number().transform((n) => n + 273), 5],
  ['a square', z.number().transform((n) => n * n), 3],
  ['a price as text', z.string().transform((text) => Math.round(Number(text) * 100)), '19.99'],
  ['a hash', hashed, 'secret'],
  ['an asynchronous, salted hash', z.string().transform(async (text) => hash(randomUUID() + text)), 'secret'],
  ['salted hashes in an array', z.array(z.string().transform((text) => hash(randomUUID() + text))), ['a', 'b']],
  ['a prefix', z.string().transform((text) => `user:${text}`), 'ada'],
  ['an escape', z.string().transform(encodeURIComponent), 'a b'],
  ['a day', z.iso.date().transform((text) => new Date(text)), '2030-01-31'],
  ['seconds', z.number().transform((seconds) => new Date(seconds * 1_000)), 1_500_000_000],
  ['a date as text', z.date().transform((date) => date.toISOString()), new Date(5)],
  ['a date as a number', z.date().transform(Number), new Date(5)],
  ['a bigint', z.string().transform(BigInt), '12'],
  ['a checkbox', z.unknown().transform((value) => value === 'checked'), 'checked'],
  ['a list', z.string().transform((text) => text.split(',')), 'a,b'],
  ['JSON', z.string().transform((text) => JSON.parse(text) as unknown), '{"a":[1]}'],
  ['a reversal', z.array(z.number()).transform((all) => all.toReversed()), [1, 2, 3]],
  ['an appendix', z.array(z.string()).transform((all) => [...all, 'end']), ['a']],
  ['prices that equal each other’s input', z.array(cents), [1, 100, 10_000]],
  [
    'a thousand prices',
    z.record(z.string(), cents),
    Object.fromEntries(Array.from({ length: 1_000 }, (_, n) => [`p${n}`, n])),
  ],
  ['a random default', z.string().default(() => randomUUID()), undefined],
])('an update of another field keeps the output of %s', async (_name, field, value) => {
  const { before, after, error } = await updated(named({ field }), { field: value }, { name: 'b' });
  expect([error, after]).toEqual(['', { ...before, name: 'b' }]);
});

it.each<[string, RecordSchema, AnyRecord, Change, RegExp]>([
  [
    'a field that is derived from a lost input',
    named({ pin: hashed }).transform((it) => ({ ...it, tag: it.name + it.pin })),
    { pin: '1' },
    { name: 'b' },
    /"tag" cannot be computed.*"pin"/,
  ],
  [
    'a hash over a changed field',
    named({ pin: z.string() }).transform((it) => ({ ...it, pin: hash(it.name + it.pin) })),
    { pin: '1' },
    { name: 'b' },
    /"pin" cannot be computed/,
  ],
  [
    'an input that is not stored',
    named({ pin: z.string() }).transform(({ pin, ...it }) => ({ ...it, hash: hash(pin) })),
    { pin: '1' },
    { name: 'b' },
    /schema: pin.*pass/,
  ],
  [
    'an output that the schema refuses',
    named({ pin: z.string().max(4).transform(hash) }),
    { pin: '1' },
    { name: 'b' },
    /schema: pin.*pass/,
  ],
  [
    'a number that may be input or output',
    named({ price: cents }),
    { price: 5 },
    { price: 500 },
    /"price".*convert again/,
  ],
  [
    'a converted value that has moved',
    named({ cart: z.array(z.object({ price: cents })), saved: z.array(z.object({ price: cents })) }),
    { cart: [{ price: 5 }], saved: [] },
    (it) => ({ ...it, cart: [], saved: it['cart'] }),
    /"saved.0.price".*convert again/,
  ],
  [
    'a hash that has moved',
    named({ pin: hashed, oldPin: hashed.optional() }),
    { pin: '1' },
    (it) => ({ ...it, pin: '2', oldPin: it['pin'] }),
    /"oldPin".*convert again/,
  ],
  [
    'a change of an array that each run reverses',
    named({ all: z.array(z.number()).transform((all) => all.toReversed()) }),
    { all: [1, 2] },
    (it) => ({ ...it, all: [...(it['all'] as number[]), 3] }),
    /"all" cannot be computed/,
  ],
  [
    'a rule that fails only with the true input',
    named({ price: cents, cost: cents }).refine((it) => it.price >= it.cost, 'a loss'),
    { price: 5, cost: 4 },
    { cost: 6 },
    /a loss/,
  ],
  [
    'an amount whose input is not found',
    named({ n: z.int().transform((n) => (n * 48_271) % 65_537) }),
    { n: 5 },
    { name: 'b' },
    /"n" cannot be computed/,
  ],
  ['a cycle', named({}), {}, (it) => Object.assign(it, { self: it }), /contains itself/],
])('an update refuses %s', async (_name, schema, fields, change, message) => {
  const { before, after, error } = await updated(schema, fields, change);
  expect(error).toMatch(message);
  expect(after).toEqual(before);
});

it.each<[string, (n: number) => number]>([
  ['linear', (celsius) => celsius * 1.8 + 32],
  ['curved', (side) => side * side],
])('a rule and a derived field see the stored value of a %s transform', async (_name, convert) => {
  const schema = named({ n: z.number().transform(convert), min: z.number() })
    .refine((it) => it.n >= it.min, 'too low')
    .transform((it) => ({ ...it, margin: it.n - it.min }));
  const fields = { n: 21.5, min: 0 };
  expect((await updated(schema, fields, { min: 1 })).after).toMatchObject({ margin: convert(21.5) - 1 });
  expect((await updated(schema, fields, { min: convert(21.5) + 1 })).error).toMatch('too low');
});

it('a drawn salt stays with its hash, and changes with it', async () => {
  const schema = named({ pin: z.string() }).transform((it) => {
    const salt = randomUUID();
    return { ...it, salt, pin: hash(salt + it.pin) };
  });
  for (const [change, pin] of [
    [{ name: 'b' }, '1'],
    [{ pin: '2' }, '2'],
  ] as const) {
    const { after, error } = await updated(schema, { pin: '1' }, change);
    expect([error, after['pin']]).toEqual(['', hash(String(after['salt']) + pin)]);
  }
});

it('a field that is derived from a hashed one follows only that one', async () => {
  const schema = named({ pin: z.string() }).transform((it) => ({
    ...it,
    isLong: it.pin.length > 4,
    pin: hash(it.pin),
  }));
  expect((await updated(schema, { pin: '1' }, { name: 'b' })).after).toMatchObject({ name: 'b', isLong: false });
  expect((await updated(schema, { pin: '1' }, { pin: '12345' })).after).toMatchObject({ isLong: true });
});

it(
  'a time that the schema reads from the clock advances',
  inMemory(async (client) => {
    const now = () => new Date(client.time.wallMs());
    const things = await client.things({
      schema: named({ pin: hashed }).transform((it) => ({ ...it, updatedAt: now() })),
    });
    const before = await things.put({ ...KEY, name: 'a', pin: '1' });
    await client.sleep(60_000);
    const startMs = Number(now());
    const after = await things.update(KEY, { name: 'b' });
    expect([after['pin'], Number(after['updatedAt']) >= startMs]).toEqual([before['pin'], true]);
  }),
);

it('a record that was read may serve as the change', async () => {
  const { after } = await updated(named({ price: cents }), { price: 5 }, { ...KEY, name: 'b', price: 500 });
  expect(after).toEqual({ ...KEY, name: 'b', price: 500 });
});

it('a converted number that a function sets counts as input, with a warning', async () => {
  const { after, warnings } = await updated(named({ price: cents }), { price: 5 }, (it) => ({ ...it, price: 6 }));
  expect([after['price'], warnings]).toEqual([600, [expect.stringContaining('"price"')]]);
});

it.each<[string, RecordSchema, AnyRecord, Change, AnyRecord]>([
  [
    'a field of the former variant goes',
    z.union([named({ kind: z.literal('card'), number: z.string() }), named({ kind: z.literal('cash') })]),
    { kind: 'card', number: '4', newer: 1 },
    { kind: 'cash' },
    { kind: 'cash', newer: 1 },
  ],
  [
    'a field that the schema checks and removes goes',
    named({ old: z.string().optional() }).transform(({ id, name }) => ({ id, name })),
    { old: 'x', newer: 1 },
    {},
    { newer: 1 },
  ],
  [
    'a field that a loose schema removes goes',
    named({})
      .loose()
      .transform((it) => ({ ...it, old: undefined })),
    { old: 'x', newer: 1 },
    {},
    { newer: 1 },
  ],
  [
    'a new default is filled in',
    named({ price: cents, level: z.number().default(1) }),
    { price: 500 },
    {},
    { price: 500, level: 1 },
  ],
  [
    'a new required field leaves the others alone',
    named({ price: cents, pin: hashed, level: z.number() }),
    { price: 500, pin: 'x' },
    { level: 2 },
    { price: 500, pin: 'x', level: 2 },
  ],
  [
    'a field may change its type',
    named({ price: cents, zip: z.string() }),
    { price: 500, zip: 7 },
    { zip: '007' },
    { price: 500, zip: '007' },
  ],
  [
    'a value that only a newer release knows stays',
    named({ state: z.enum(['on']).catch('on') }),
    { state: 'paused' },
    {},
    { state: 'paused' },
  ],
  [
    'a value from before a rule stays beside a new hash',
    named({ pin: hashed, mail: z.string().toLowerCase() }),
    { pin: 'x', mail: 'A' },
    { pin: '1' },
    { pin: hash('1'), mail: 'A' },
  ],
  [
    'an outdated derived field follows its source',
    named({}).transform((it) => ({ ...it, slug: `/${it.name}` })),
    { slug: 'old' },
    { name: 'b' },
    { name: 'b', slug: '/b' },
  ],
  [
    'a strict union keeps a newer field',
    z.union([named({ kind: z.literal('a') }).strict(), named({ kind: z.literal('b') }).strict()]),
    { kind: 'b', newer: 1 },
    { name: 'b' },
    { name: 'b', kind: 'b', newer: 1 },
  ],
])('in a record of another release, %s', async (_name, schema, fields, change, expected) => {
  const { after, error } = await updated(schema, fields, change, { isStored: true });
  expect([error, after]).toEqual(['', { ...KEY, name: 'a', ...expected }]);
});

it.each<[RecordSchema, AnyRecord, RegExp]>([
  [named({ n: z.number().max(100) }), { name: 'b' }, /schema: n/],
  [named({ n: z.string() }), { name: 'b' }, /schema: n/],
  [named({ n: z.literal(1).catch(1), level: z.number() }), { level: 1 }, /"n" would be replaced/],
  [named({}), { n: 1 }, /"n" is stored, but not in the schema/],
])('a stored field that does not fit the schema is named', async (schema, change, message) => {
  expect((await updated(schema, { n: 5_000 }, change, { isStored: true })).error).toMatch(message);
});

it('a schema that returns the record as it is runs once for an update', async () => {
  const check = jest.fn(() => true);
  await updated(named({}).refine(check), {}, { name: 'b' }, { isStored: true });
  expect(check).toHaveBeenCalledTimes(1);
});
