import { type } from 'arktype';
import * as v from 'valibot';
import { z } from 'zod';
import type { Collection } from '../api/collections';
import type { AnyRecord, RecordSchema } from '../api/declarations';
import { inMemory, type MemoryCollections } from '../testing/memory-collections';

interface Line {
  sku: string;
  n: number;
  size?: string;
}

interface Cart {
  id: number;
  status: string;
  address: { city: string; zip?: string };
  lines: Line[];
  later: Line[];
  note?: string;
  vatId?: string;
}

type Change = (cart: Cart) => Cart;
type Write = (carts: Collection<Cart>, change: Change, client: MemoryCollections) => Promise<unknown>;

const KEY = { id: 1 };
const SHIRT = { sku: 'shirt', n: 1, size: 'XL' };
const OTHER_SHIRT = { sku: 'shirt', n: 2, size: 'M' };
const TEA = { sku: 'tea', n: 1 };
/** Record of the new release. The old one knows neither `vatId`, nor `zip`, nor `size`. */
const STORED: Cart = {
  ...KEY,
  status: 'open',
  address: { city: 'Bonn', zip: '53111' },
  lines: [SHIRT, OTHER_SHIRT, TEA],
  later: [],
  note: 'ring twice',
  vatId: 'DE1',
};
const DROPPED = { kind: 'invalid-argument', details: { reason: 'value-dropped' } };

function zodCart(object: typeof z.object | typeof z.strictObject | typeof z.looseObject, isNew = false): RecordSchema {
  const newer = (name: string) => (isNew ? { [name]: z.string().optional() } : {});
  const lines = z.array(object({ sku: z.string(), n: z.number(), ...newer('size') }));
  const address = object({ city: z.string(), ...newer('zip') });
  const fields = { id: z.number(), status: z.enum(['open', 'paid']), note: z.string().optional() };
  return object({ ...fields, address, lines, later: lines, ...newer('vatId') });
}

function valibotCart(object: typeof v.object): RecordSchema {
  const lines = v.array(object({ sku: v.string(), n: v.number() }));
  const fields = { id: v.number(), status: v.picklist(['open', 'paid']), note: v.optional(v.string()) };
  return object({ ...fields, address: object({ city: v.string() }), lines, later: lines });
}

const ArkLine = type({ sku: 'string', n: 'number' });
const ArkCart = type({
  id: 'number',
  status: "'open' | 'paid'",
  'note?': 'string',
  address: { city: 'string' },
  lines: ArkLine.array(),
  later: ArkLine.array(),
});

const STRIPPING: [string, RecordSchema][] = [
  ['zod', zodCart(z.object)],
  ['strict zod', zodCart(z.strictObject)],
  ['Valibot', valibotCart(v.object)],
  ['strict Valibot', valibotCart(v.strictObject as never)],
  ['ArkType with delete', ArkCart.onDeepUndeclaredKey('delete')],
  ['ArkType with reject', ArkCart.onDeepUndeclaredKey('reject')],
];

const read = async (carts: Collection<Cart>): Promise<Cart> => (await carts.get(KEY)) as Cart;
const WHOLE_PUTS: Record<string, Write> = {
  put: async (carts, change) => carts.put(change(await read(carts))),
  'put with ifVersion': async (carts, change) =>
    carts.put(change(await read(carts)), { ifVersion: (await carts.getEntry(KEY))?.version ?? 0n }),
  'put in a transaction': async (carts, change, { synod }) => {
    const cart = change(await read(carts));
    return synod.transaction((tx) => carts.in(tx).put(cart));
  },
};
const PUTS: Record<string, Write> = {
  ...WHOLE_PUTS,
  'update with fields': async (carts, change) => carts.update(KEY, change(await read(carts))),
};
const UPDATES: Record<string, Write> = {
  update: (carts, change) => carts.update(KEY, change),
  upsert: (carts, change) => carts.upsert(KEY, (cart) => change(cart as Cart)),
  updateMany: (carts, change) => carts.find(KEY).updateMany(change),
  'updateMany in a transaction': (carts, change, { synod }) =>
    synod.transaction((tx) => carts.in(tx).find(KEY).updateMany(change)),
};
const MIGRATE: Record<string, Write> = { migrate: (carts, change) => carts.migrate(change) };
const FUNCTIONS = { ...UPDATES, ...MIGRATE };
const ALL = { ...PUTS, ...FUNCTIONS };

const rebuiltLine = ({ sku, n }: Line): Line => ({ sku, n });
/** Returns what the old release knows of a cart. */
const rebuilt: Change = ({ id, address, lines, later }) => ({
  id,
  status: 'paid',
  note: 'ring twice',
  address: { city: address.city },
  lines: lines.map(rebuiltLine),
  later,
});
const withLines =
  (change: (lines: Line[]) => Line[]): Change =>
  (cart) => ({ ...cart, lines: change(cart.lines) });
const oneMore = withLines((lines) => lines.map((line) => ({ ...line, n: line.n + 1 })).toReversed());

/** Runs each write on the same stored record, and expects these fields afterwards, or a refusal. */
function expectAll(
  declaration: object,
  writes: Record<string, Write>,
  change: Change,
  expected: Partial<Record<keyof Cart, unknown>> | 'refused',
  stored = STORED,
): Promise<void> {
  return inMemory(async (client) => {
    const carts = (await client.things(declaration)) as unknown as Collection<Cart>;
    const raw = await client.synod.collection('things', undefined, { raw: true });
    for (const [name, write] of Object.entries(writes)) {
      await raw.put({ ...stored });
      const outcome = await write(carts, change, client).then(
        () => 'written',
        (error: Error & { kind?: string }) => (error.kind === 'invalid-argument' ? 'refused' : error),
      );
      expect([name, outcome, await carts.get(KEY)]).toEqual(
        expected === 'refused' ? [name, 'refused', stored] : [name, 'written', { ...stored, ...expected }],
      );
    }
  })();
}

describe.each([...STRIPPING, ['plain ArkType', ArkCart] as [string, RecordSchema]])('with %s', (_name, schema) => {
  describe.each([
    ['an old handle', {}],
    ['an old handle with derive', { derive: () => ({}) }],
  ])('%s', (_handle, more) => {
    const declaration = { schema, ...more };

    it.each<[string, Record<string, Write>, Change, Partial<Record<keyof Cart, unknown>>]>([
      ['keeps the fields that it passes along', ALL, (cart) => ({ ...cart, status: 'paid' }), { status: 'paid' }],
      ['keeps the fields that it does not pass along', { ...PUTS, ...UPDATES }, rebuilt, { status: 'paid' }],
      [
        'keeps the field of a replaced object',
        { ...PUTS, ...UPDATES },
        (cart) => ({ ...cart, address: { city: 'Köln' } }),
        { address: { city: 'Köln', zip: '53111' } },
      ],
      ['sorts elements', ALL, withLines((lines) => lines.toReversed()), { lines: [TEA, OTHER_SHIRT, SHIRT] }],
      ['removes an element', ALL, withLines((lines) => lines.slice(1)), { lines: [OTHER_SHIRT, TEA] }],
      ['adds an element', ALL, withLines((lines) => [TEA, ...lines]), { lines: [TEA, ...STORED.lines] }],
      [
        'changes copies of elements',
        FUNCTIONS,
        oneMore,
        { lines: [TEA, OTHER_SHIRT, SHIRT].map((line) => ({ ...line, n: line.n + 1 })) },
      ],
      [
        'duplicates an element',
        FUNCTIONS,
        withLines((lines) => [...lines, { ...(lines[0] as Line), n: 9 }]),
        { lines: [...STORED.lines, { ...SHIRT, n: 9 }] },
      ],
      [
        'removes the fields that its function takes out',
        FUNCTIONS,
        ({ vatId: _vatId, address: { zip: _zip, ...address }, ...cart }) => ({
          ...cart,
          address,
          lines: cart.lines.map(({ size: _size, ...line }) => line),
        }),
        { vatId: undefined, address: { city: 'Bonn' }, lines: STORED.lines.map(rebuiltLine) },
      ],
    ])('%s', (_case, writes, change, expected) => expectAll(declaration, writes, change, expected));

    it.each<[string, Record<string, Write>, Change]>([
      ['rebuilt elements that change', ALL, withLines((lines) => lines.map(({ sku, n }) => ({ sku, n: n + 1 })))],
      ['rebuilt elements that move', ALL, withLines((lines) => lines.map(rebuiltLine).toReversed())],
      [
        'a rebuilt element that looks like another stored one',
        ALL,
        withLines((lines) => lines.map(({ sku, n }) => ({ sku, n: n - 1 })).filter(({ n }) => n > 0)),
      ],
      ['elements in another array', ALL, (cart) => ({ ...cart, lines: [], later: cart.lines })],
      [
        'rebuilt elements in another array',
        ALL,
        (cart) => ({ ...cart, lines: [], later: cart.lines.map(rebuiltLine) }),
      ],
      ['changed elements from outside the function of an update', PUTS, oneMore],
      ['a migration that rebuilds the record', MIGRATE, rebuilt],
    ])('refuses %s', (_case, writes, change) => expectAll(declaration, writes, change, 'refused'));

    it('keeps the newer fields of a record that its schema refuses', () =>
      expectAll(declaration, { ...PUTS, ...UPDATES }, rebuilt, { status: 'paid' }, { ...STORED, status: 'newer' }));

    it.each([STORED, { ...STORED, status: 'newer' }, { ...STORED, note: 7 as never }])(
      'removes a field that it knows, also from a record that its schema refuses',
      (stored) => {
        const writes = { ...WHOLE_PUTS, ...UPDATES };
        const change: Change = (cart) => ({ ...rebuilt(cart), note: undefined as never });
        const leavingOut: Change = (cart) => JSON.parse(JSON.stringify(change(cart))) as Cart;
        return expectAll(declaration, writes, leavingOut, { status: 'paid', note: undefined }, stored);
      },
    );
  });
});

describe.each(STRIPPING)('an old handle with %s', (_name, schema) => {
  it.each<[string, Change]>([
    ['at the top', (cart) => ({ ...cart, vatId: 'DE2' })],
    ['in an object', (cart) => ({ ...cart, address: { ...cart.address, zip: '1' } })],
    ['in a copied element', withLines((lines) => lines.map((line) => ({ ...line, size: 'M' })))],
    ['in a new element', withLines((lines) => [...lines, { sku: 'hat', n: 1, size: 'XL' }])],
  ])('stores no new value of an unknown field %s', (_case, change) => expectAll({ schema }, ALL, change, 'refused'));
});

it.each<[string, RecordSchema]>([
  ['zod', z.strictObject({ id: z.number(), stock: z.object({ n: z.number() }) })],
  ['Valibot', v.object({ id: v.number(), stock: v.strictObject({ n: v.number() }) })],
  ['ArkType', type({ '+': 'delete', id: 'number', stock: { '+': 'reject', n: 'number' } })],
])('an increment keeps the unknown fields, and adds to none of them, with %s', (_name, schema) =>
  inMemory(async (client) => {
    await client.things({}, [{ ...KEY, stock: { n: 1, held: 1 }, sold: 1 }]);
    const things = await client.things({ schema });
    await expect(things.increment(KEY, { sold: 1 })).rejects.toMatchObject({ kind: 'invalid-argument' });
    expect(await things.increment(KEY, { 'stock.n': 1 })).toEqual({ ...KEY, stock: { n: 2, held: 1 }, sold: 1 });
  })(),
);

it(
  'a loose object keeps the fields that the newest declaration names, and replaces all others',
  inMemory(async (client) => {
    const older = await client.things({ schema: zodCart(z.looseObject) });
    await client.things({ schema: zodCart(z.looseObject, true) }, [{ ...STORED, extra: 1 }]);
    await older.put({ ...rebuilt(STORED) });
    expect(await older.get(KEY)).toEqual({ ...STORED, status: 'paid' });
  }),
);

it(
  'a put replaces the entries of a map, and returns the record with the kept fields',
  inMemory(async (client) => {
    await client.things({}, [{ ...KEY, prices: { tea: 1 }, newer: 1 }]);
    const things = await client.things({ schema: type({ id: 'number', prices: 'Record<string, number>' }) });
    expect(await things.put({ ...KEY, prices: { milk: 2 } })).toEqual({ ...KEY, prices: { milk: 2 }, newer: 1 });
  }),
);

it(
  'a put keeps a newer field that is written while it runs',
  inMemory(async (client) => {
    const older = await client.things({ schema: z.object({ id: z.number(), n: z.number() }) }, [{ ...KEY, n: 0 }]);
    const newer = await client.things({ schema: z.object({ id: z.number(), n: z.number(), newer: z.number() }) });
    await Promise.all([newer.put({ ...KEY, n: 1, newer: 1 }), client.sleep(0).then(() => older.put({ ...KEY, n: 2 }))]);
    expect(await older.get(KEY)).toMatchObject({ newer: 1 });
  }),
);

it(
  'an element of one record has no stored fields in another',
  inMemory(async (client) => {
    await client.things({}, [{ ...STORED }, { ...STORED, id: 2 }]);
    const carts = (await client.things({ schema: zodCart(z.object) })) as unknown as Collection<Cart>;
    let lines: Line[] = [];
    await carts.update(KEY, (cart) => {
      lines = cart.lines;
      return cart;
    });
    const change = withLines(() => lines.map((line) => ({ ...line, n: 7 })));
    await expect(carts.update({ id: 2 }, change)).rejects.toMatchObject(DROPPED);
  }),
);

it(
  'the function of an update gets a record without marks if that fits the schema',
  inMemory(async (client) => {
    const things = await client.things({ schema: zodCart(z.object, true) }, [{ ...STORED }]);
    const change = jest.fn((cart: AnyRecord) => cart);
    await things.update(KEY, change);
    expect(change.mock.calls).toStrictEqual([[STORED]]);
  }),
);

it.each(STRIPPING)('a function that parses its argument with %s erases nothing', (_name, schema) =>
  inMemory(async (client) => {
    await client.things({}, [{ ...STORED }]);
    const carts = await client.things({ schema });
    await carts.update(KEY, (cart) => {
      const { value = cart } = schema['~standard'].validate({ ...cart, status: 'paid' }) as { value?: AnyRecord };
      return { ...value, status: 'paid' };
    });
    expect(await carts.get(KEY)).toEqual({ ...STORED, status: 'paid' });
  })(),
);

it(
  'the function of a migration may pass the objects of an unfit record to other calls',
  inMemory(async (client) => {
    const { synod } = client;
    await client.things({}, [{ ...KEY, owner: { id: 7 }, obsolete: 1 }]);
    const things = await client.things({
      schema: z.object({ id: z.int(), owner: z.object({ id: z.int() }), n: z.int() }),
    });
    const strict = await synod.collection('strict', { schema: type({ '+': 'reject', id: 'number' }), key: ['id'] });
    const maps = await synod.collection('maps', { schema: z.record(z.string(), z.int()), key: ['id'] });
    await things.migrate(async ({ obsolete: _obsolete, ...thing }) => {
      const owner = thing['owner'] as { id: number };
      await Promise.all([strict.put(owner), maps.insert(owner)]);
      const found = [await strict.get(owner), await strict.findOne(owner), await strict.find(owner).first()];
      return { ...thing, n: found.filter((each) => each?.id === 7).length };
    });
    expect(await things.get(KEY)).toEqual({ ...KEY, owner: { id: 7 }, n: 3 });
  }),
);

it(
  'an unknown field never passes to another variant of a union',
  inMemory(async (client) => {
    const schemaWith = (fields: z.ZodRawShape) =>
      z.object({
        id: z.int(),
        pay: z.discriminatedUnion('kind', [
          z.object({ kind: z.enum(['card', 'debit']), ...fields }),
          z.object({ kind: z.literal('cash') }),
        ]),
      });
    const older = await client.things({ schema: schemaWith({}) });
    const newer = await client.things({ schema: schemaWith({ token: z.string() }) });
    await newer.put({ id: 1, pay: { kind: 'card', token: 'secret' } });
    await expect(older.put({ id: 1, pay: { kind: 'cash' } })).rejects.toMatchObject(DROPPED);
    await expect(older.update(KEY, { pay: { kind: 'cash' } })).rejects.toMatchObject(DROPPED);
    expect(await older.put({ id: 1, pay: { kind: 'debit' } })).toEqual({
      id: 1,
      pay: { kind: 'debit', token: 'secret' },
    });
    expect(await newer.put({ id: 1, pay: { kind: 'cash' } })).toEqual({ id: 1, pay: { kind: 'cash' } });
  }),
);
