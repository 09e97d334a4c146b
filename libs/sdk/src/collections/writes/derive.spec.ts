import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import type { Collection, RecordReads } from '../../api/collections';
import type { AnyRecord, IndexDeclarations } from '../../api/declarations';
import type { RecordWrites } from '../../api/record-writes';
import { inMemory, type MemoryCollections } from '../../testing/memory-collections';

type Derive = (record: AnyRecord, before: AnyRecord | undefined) => unknown;
type Records = RecordWrites<AnyRecord, string[], AnyRecord> & RecordReads<AnyRecord, string[], IndexDeclarations>;

const KEY = { id: 1 };
const Cart = z.object({ id: z.number(), total: z.number().max(100), postage: z.number(), was: z.number().nullable() });
const postageOf: Derive = (cart, before) => ({
  postage: Number(cart['total']) >= 50 ? 0 : 5,
  was: before?.['total'] ?? null,
});
const refusal = (message: RegExp) => ({ kind: 'invalid-argument', message: expect.stringMatching(message) as unknown });

function open(client: MemoryCollections, derive: Derive, declaration: object = {}): Promise<Collection> {
  return client.things({ ...declaration, derive } as never);
}

const ADDITIONS: Record<string, (carts: Records) => Promise<unknown>> = {
  insert: (carts) => carts.insert({ ...KEY, total: 60 }),
  insertMany: async (carts) => (await carts.insertMany([{ ...KEY, total: 60 }]))[0],
  put: (carts) => carts.put({ ...KEY, total: 60 }),
  upsert: (carts) => carts.upsert(KEY, () => ({ total: 60 })),
};
const CHANGES: Record<string, (carts: Records) => Promise<unknown>> = {
  put: (carts) => carts.put({ ...KEY, total: 60 }),
  'update with fields': (carts) => carts.update(KEY, { total: 60 }),
  'update with a function': (carts) => carts.update(KEY, (cart) => Object.assign(cart, { total: 60 })),
  upsert: (carts) => carts.upsert(KEY, (cart) => ({ ...cart, total: 60 })),
  increment: (carts) => carts.increment(KEY, { total: 40 }),
};
const BULK_CHANGES: Record<string, (carts: Collection) => Promise<unknown>> = {
  updateMany: (carts) => carts.find({ total: 20 }).updateMany({ total: 60 }),
  migrate: (carts) => carts.migrate((cart) => ({ ...cart, total: 60 })),
};

describe.each([
  ['with a schema', { schema: Cart }],
  ['without a schema', {}],
])('derive %s', (_name, declaration) => {
  const indexed = { ...declaration, indexes: { byPostage: ['postage'] } };
  const withFreePostage = (carts: Collection) => carts.find({ postage: 0 }, { index: 'byPostage' }).toArray();

  describe.each(['outside', 'inside'])('%s a transaction', (place) => {
    const run = (client: MemoryCollections, carts: Collection, write: (carts: Records) => Promise<unknown>) =>
      place === 'outside' ? write(carts) : client.synod.transaction((tx) => write(carts.in(tx)));

    it.each(Object.entries(ADDITIONS))('runs for a new record at %s', (_call, write) =>
      inMemory(async (client) => {
        const carts = await open(client, postageOf, indexed);
        const expected = { ...KEY, total: 60, postage: 0, was: null };
        expect([await run(client, carts, write), await withFreePostage(carts)]).toEqual([expected, [expected]]);
      })(),
    );

    it.each(Object.entries(CHANGES))('runs once, and gets the stored record, at %s', (_call, write) =>
      inMemory(async (client) => {
        const derive = jest.fn(postageOf);
        const carts = await open(client, derive, indexed);
        const stored = await carts.insert({ ...KEY, total: 20 });
        derive.mockClear();
        const expected = { ...KEY, total: 60, postage: 0, was: 20 };
        expect([await run(client, carts, write), await withFreePostage(carts)]).toEqual([expected, [expected]]);
        expect(derive.mock.calls.map(([, before]) => before)).toEqual([stored]);
      })(),
    );
  });

  it.each(Object.entries(BULK_CHANGES))('gets the stored record at %s', (_call, write) =>
    inMemory(async (client) => {
      const carts = await open(client, postageOf, indexed);
      await carts.insert({ ...KEY, total: 20 });
      await write(carts);
      expect(await withFreePostage(carts)).toEqual([{ ...KEY, total: 60, postage: 0, was: 20 }]);
    })(),
  );

  it(
    'sees the earlier writes of its transaction',
    inMemory(async (client) => {
      const carts = await open(client, postageOf, declaration);
      const last = await client.synod.transaction(async (tx) => {
        await carts.in(tx).insert({ ...KEY, total: 20 });
        return carts.in(tx).put({ ...KEY, total: 30 });
      });
      expect(last['was']).toBe(20);
    }),
  );

  it(
    'refuses a new value for a derived field at each write',
    inMemory(async (client) => {
      const carts = await open(client, postageOf, declaration);
      const stored = await carts.insert({ ...KEY, total: 20 });
      const [changed, added] = [
        { ...stored, postage: 1 },
        { id: 2, total: 20, postage: 1 },
      ];
      const writes = [
        () => carts.insert(added),
        () => carts.insertMany([added]),
        () => carts.put(added),
        () => carts.put(changed),
        () => carts.upsert({ id: 2 }, () => added),
        () => carts.upsert(KEY, () => changed),
        () => carts.update(KEY, { total: 60, postage: 1 }),
        () => carts.find(KEY).updateMany({ postage: 1 }),
        () => client.synod.transaction((tx) => carts.in(tx).update(KEY, { postage: 1 })),
      ];
      for (const write of writes)
        await expect(write()).rejects.toMatchObject({
          ...refusal(/derive would discard the new value of the field "postage"/),
          details: { reason: 'value-dropped', field: 'postage' },
        });
      expect(await carts.find({}).toArray()).toEqual([stored]);
    }),
  );

  it(
    'takes the stored value of a derived field, or the one that it computes',
    inMemory(async (client) => {
      const carts = await open(client, postageOf, declaration);
      const stored = await carts.insert({ ...KEY, total: 20, postage: 5 });
      expect(await carts.put({ ...stored, total: 60 })).toEqual({ ...KEY, total: 60, postage: 0, was: 20 });
    }),
  );

  it(
    'lets a conditional put of an outdated record fail for its version',
    inMemory(async (client) => {
      const carts = await open(client, postageOf, declaration);
      const stored = await carts.insert({ ...KEY, total: 20 });
      const ifVersion = (await carts.getEntry(KEY))!.version;
      await carts.update(KEY, { total: 60 });
      await expect(carts.put(stored, { ifVersion })).rejects.toMatchObject({ details: { reason: 'version-mismatch' } });
    }),
  );

  it(
    'fills in old records in a migration that returns them, and only then',
    inMemory(async (client) => {
      await client.things({}, [
        { id: 1, total: 20 },
        { id: 2, total: 60, postage: 0, was: 60 },
      ]);
      const carts = await open(client, postageOf, declaration);
      expect(await carts.migrate(() => undefined)).toEqual({ visited: 2, changed: 0 });
      expect(await carts.migrate((cart) => cart)).toEqual({ visited: 2, changed: 1 });
      expect([await carts.get(KEY), client.warnings]).toEqual([{ ...KEY, total: 20, postage: 5, was: 20 }, []]);
    }),
  );

  it(
    'fails a migration whose change it would undo, and leaves the id free',
    inMemory(async (client) => {
      await client.things({}, [{ ...KEY, total: 20, postage: 5, was: 20 }]);
      const carts = await open(client, postageOf, declaration);
      await expect(carts.migrate((cart) => ({ ...cart, postage: 7 }), { id: 'raise' })).rejects.toThrow(
        'would discard',
      );
      expect((await carts.migrate((cart) => ({ ...cart, total: 21 }), { id: 'raise' })).changed).toBe(1);
    }),
  );
});

describe('the result of derive', () => {
  it(
    'removes a field that is undefined, and leaves one that is absent',
    inMemory(async (client) => {
      const things = await open(client, ({ isOpen }) => (isOpen === true ? { closedBy: undefined } : {}));
      await things.insert({ ...KEY, isOpen: false, closedBy: 'ada' });
      expect(await things.update(KEY, { n: 1 })).toEqual({ ...KEY, isOpen: false, closedBy: 'ada', n: 1 });
      expect(await things.update(KEY, { isOpen: true })).toStrictEqual({ ...KEY, isOpen: true, n: 1 });
    }),
  );

  it(
    'cannot remove a new value, but may tidy or sort it',
    inMemory(async (client) => {
      const things = await open(client, ({ mail, tags }) => ({
        mail: String(mail).toLowerCase(),
        tags: (tags as string[]).filter(Boolean).toSorted(),
        closedBy: undefined,
      }));
      const stored = await things.insert({ ...KEY, mail: 'Ada', tags: ['b', 'a'] });
      expect(stored).toEqual({ ...KEY, mail: 'ada', tags: ['a', 'b'] });
      await expect(things.update(KEY, { closedBy: 'ada' })).rejects.toMatchObject(refusal(/discard.*"closedBy"/));
      await expect(things.update(KEY, { tags: ['a', ''] })).rejects.toMatchObject(refusal(/discard.*"tags"/));
    }),
  );

  it(
    'keeps the field of a newer release in a derived object, and refuses to erase one in a derived array',
    inMemory(async (client) => {
      const Sum = z.object({ n: z.number(), old: z.number().optional() });
      const schema = z.object({ id: z.number(), n: z.number(), sum: Sum, sums: z.array(Sum) });
      await client.things({}, [
        { id: 1, n: 1, sum: { n: 1, old: 1, newer: 1 }, sums: [] },
        { id: 2, n: 1, sum: { n: 1 }, sums: [{ n: 1, newer: 1 }] },
      ]);
      const things = await open(client, ({ n }) => ({ sum: { n }, sums: [{ n }] }), { schema });
      expect((await things.update(KEY, { n: 2 }))['sum']).toEqual({ n: 2, newer: 1 });
      expect((await things.put({ ...KEY, n: 3 }))['sum']).toEqual({ n: 3, newer: 1 });
      await expect(things.update({ id: 2 }, { n: 2 })).rejects.toMatchObject(
        refusal(/"sums.newer" is stored, but not in the schema/),
      );
    }),
  );

  const failure = new RangeError('no postage');
  const fail = (): never => {
    throw failure;
  };

  it.each<[string, Derive, object]>([
    ['an error', fail, failure],
    ['a promise', () => Promise.resolve({}), refusal(/derive has returned a promise/)],
    ['a rejected promise', () => Promise.reject(failure), refusal(/derive has returned a promise/)],
    ['undefined', () => undefined, refusal(/result of derive is undefined: return an object/)],
    ['null', () => null, refusal(/result of derive is null/)],
    ['an array', () => [], refusal(/result of derive is .*array/i)],
    [
      'a field that the schema lacks',
      () => ({ postage: 0, was: 0, postag: 1 }),
      refusal(/"postag".*add the field to the schema/),
    ],
    ['a value that the schema refuses', () => ({ postage: 'free', was: 0 }), refusal(/fails its schema: postage/)],
  ])('fails every write if it is %s', (_name, derive, error) =>
    inMemory(async (client) => {
      const carts = await open(client, derive, { schema: Cart });
      for (const write of Object.values(ADDITIONS)) await expect(write(carts)).rejects.toMatchObject(error);
      const stored = await (
        await client.synod.collection('things', undefined, { raw: true })
      ).insert({ ...KEY, total: 20, postage: 5, was: null });
      for (const write of Object.values({ ...CHANGES, ...BULK_CHANGES }))
        await expect(write(carts)).rejects.toMatchObject(error);
      expect(await carts.get(KEY)).toEqual(stored);
      expect(await carts.delete(KEY)).toBe(true);
    })(),
  );
});

describe('the arguments of derive', () => {
  it(
    'are copies',
    inMemory(async (client) => {
      const things = await open(client, (record, before) => {
        for (const each of [record, before]) (each?.['tags'] as string[] | undefined)?.push('stray');
        return {};
      });
      const given = { ...KEY, tags: ['a'] };
      const results = [await things.insert(given), await things.put(given), await things.update(KEY, {}), given];
      expect(results.map(({ tags }) => tags)).toEqual([['a'], ['a'], ['a'], ['a']]);
    }),
  );

  it(
    'are those of the call, even if the caller changes its record while a put reads',
    inMemory(async (client) => {
      const given = { ...KEY, total: 20 };
      const put = (await open(client, postageOf)).put(given);
      given.total = 60;
      expect(await put).toMatchObject({ total: 20, postage: 5 });
    }),
  );

  it(
    'get the defaults of the schema in a second run',
    inMemory(async (client) => {
      const schema = z.object({ id: z.number(), level: z.number().default(1), saw: z.string().optional() });
      const things = await open(client, ({ level }) => (level === 1 ? {} : { saw: String(level) }), { schema });
      expect(await things.insert(KEY)).toEqual({ ...KEY, level: 1 });
      expect(await things.update(KEY, { level: 2 })).toEqual({ ...KEY, level: 2, saw: '2' });
      expect(await things.upsert(KEY, () => KEY)).toEqual({ ...KEY, level: 1 });
    }),
  );

  it(
    'get the texts as the schema trims them, so a unique derived field stays unique',
    inMemory(async (client) => {
      const schema = z.object({ id: z.number(), mail: z.string().trim().toLowerCase(), login: z.string() });
      const indexes = { byLogin: { fields: ['login'], unique: true } };
      const users = await open(client, ({ mail }) => ({ login: `mail:${String(mail)}` }), { schema, indexes });
      expect(await users.insert({ id: 1, mail: ' Ada@x ' })).toEqual({ id: 1, mail: 'ada@x', login: 'mail:ada@x' });
      await users.insert({ id: 2, mail: 'bob@x' });
      const duplicate = { kind: 'already-exists' };
      await expect(users.put({ id: 3, mail: 'ADA@x' })).rejects.toMatchObject(duplicate);
      await expect(users.update({ id: 2 }, { mail: 'ADA@x' })).rejects.toMatchObject(duplicate);
    }),
  );

  it(
    'come once if the schema leaves the record as it is',
    inMemory(async (client) => {
      const derive = jest.fn(postageOf);
      const carts = await open(client, derive, { schema: Cart });
      await carts.insert({ ...KEY, total: 20 });
      await carts.update(KEY, { total: 60 });
      expect(derive).toHaveBeenCalledTimes(2);
    }),
  );

  it(
    'are never a value that is no record',
    inMemory(async (client) => {
      const derive = jest.fn(() => KEY);
      const things = await open(client, derive);
      const cycle: AnyRecord = { ...KEY };
      cycle['self'] = cycle;
      let shared: unknown = 0;
      for (let level = 0; level < 60; level++) shared = [shared, shared];
      const deep: unknown = JSON.parse('['.repeat(50_000) + ']'.repeat(50_000));
      for (const call of ['insert', 'put'] as const) {
        await expect(things[call]({ ...KEY, shared })).rejects.toMatchObject(refusal(/is too large/));
        await expect(things[call]({ ...KEY, deep })).rejects.toMatchObject(refusal(/over 100 levels/));
        for (const given of [null, 'text', [], new Map()])
          await expect(things[call](given as never)).rejects.toMatchObject(refusal(/pass a plain object/));
        await expect(things[call](cycle)).rejects.toMatchObject(refusal(/contains itself/));
      }
      expect(derive).not.toHaveBeenCalled();
    }),
  );
});

describe('a copy of a record', () => {
  let ticks = 0;
  const stamped: Derive = (_note, before) => ({
    updatedAt: new Date(++ticks),
    writes: Number(before?.['writes'] ?? 0) + 1,
  });
  const READS: Record<string, (notes: Collection) => Promise<AnyRecord | undefined>> = {
    update: (notes) => notes.update(KEY, { text: 'milk' }),
    get: (notes) => notes.get(KEY),
    first: (notes) => notes.find({}).first(),
    toArray: async (notes) => (await notes.find({}).toArray())[0],
  };

  it.each(Object.entries(READS))('from %s can be saved twice, cloned, moved and brought back', (_call, read) =>
    inMemory(async (client) => {
      const notes = await open(client, stamped);
      await notes.insert({ ...KEY, text: 'tea' });
      const note = (await read(notes))!;
      await notes.put(note);
      await notes.put(note);
      await notes.insert({ ...note, id: 2 });
      await client.synod.transaction(async (tx) => {
        const moved = await notes.in(tx).get(KEY);
        await notes.in(tx).delete(KEY);
        await notes.in(tx).insert({ ...moved, id: 3 });
      });
      expect(await notes.insert(note)).toEqual({ ...note, updatedAt: expect.any(Date) as Date, writes: 1 });
      expect(await notes.find({}).count()).toBe(3);
    })(),
  );

  it(
    'is refused if the caller has changed a derived value, or if it would lose one that its original keeps',
    inMemory(async (client) => {
      const notes = await open(client, (_note, before) => ({
        createdAt: before?.['createdAt'] ?? new Date(++ticks),
        updatedAt: new Date(++ticks),
      }));
      const note = await notes.insert(KEY);
      await expect(notes.insert({ ...note, id: 2 })).rejects.toMatchObject(refusal(/discard.*"createdAt"/));
      (note['updatedAt'] as Date).setUTCFullYear(2019);
      await expect(notes.put(note)).rejects.toMatchObject(refusal(/discard.*"updatedAt"/));
    }),
  );
});

it(
  'the error of a derive that misses a default says what to write',
  inMemory(async (client) => {
    const schema = z.object({ id: z.number(), lines: z.array(z.number()).default([]), count: z.number() });
    const carts = await open(client, ({ lines }) => ({ count: (lines as number[]).length }), { schema });
    await expect(carts.put(KEY)).rejects.toMatchObject(refusal(/derive has failed.*length.*before the schema/));
  }),
);

describe('a key field', () => {
  const counted: Derive = (_record, before) => ({ writes: Number(before?.['writes'] ?? 0) + 1 });
  const slugged: Derive = (page, before) => ({
    ...(counted(page, before) as object),
    id: String(page['title']).toLowerCase(),
  });

  it(
    'may be derived, and a put then replaces the record with the derived key',
    inMemory(async (client) => {
      const pages = await open(client, slugged);
      await pages.insert({ title: 'Tea' });
      expect(await pages.put({ title: 'TEA' })).toEqual({ id: 'tea', title: 'TEA', writes: 2 });
      await expect(pages.put({ id: 'other', title: 'TeA' })).rejects.toMatchObject(refusal(/discard.*"id"/));
      expect(await pages.find({}).count()).toBe(1);
    }),
  );

  it(
    'cannot be changed by derive',
    inMemory(async (client) => {
      await (await open(client, slugged)).insert({ title: 'Tea' });
      const pages = await open(client, slugged);
      await expect(pages.update({ id: 'tea' }, { title: 'Milk' })).rejects.toMatchObject(
        refusal(/cannot change the key/),
      );
      await expect(pages.upsert({ id: 'x' }, () => ({ title: 'Milk' }))).rejects.toMatchObject(
        refusal(/discard.*"id"/),
      );
      await expect(pages.put({ id: 'tea', title: 'Milk' })).rejects.toMatchObject(
        refusal(/changes the key.*tea.*milk/),
      );
      expect(await pages.find({}).toArray()).toEqual([{ id: 'tea', title: 'Tea', writes: 1 }]);
    }),
  );

  it.each<[string, Derive, object]>([
    ['derive', ({ id }) => ({ id: id ?? randomUUID() }), {}],
    ['a default', () => ({}), { schema: z.object({ id: z.string().default(() => randomUUID()) }) }],
  ])('that %s draws gives each put a record of its own', (_name, derive, declaration) =>
    inMemory(async (client) => {
      const things = await open(client, derive, declaration);
      const records = [await things.put({}), await things.put({})];
      expect(new Set(await things.find({}).toArray())).toEqual(new Set(records));
    })(),
  );

  it(
    'that the schema trims leads a put to the stored record, and to its version',
    inMemory(async (client) => {
      const things = await open(client, counted, { schema: z.object({ id: z.string().trim(), writes: z.number() }) });
      await things.insert({ id: 'ada' });
      const ifVersion = (await things.getEntry({ id: 'ada' }))!.version;
      expect(await things.put({ id: ' ada' }, { ifVersion })).toEqual({ id: 'ada', writes: 2 });
      await expect(things.put({ id: ' ada' }, { ifVersion })).rejects.toMatchObject({ kind: 'failed-precondition' });
    }),
  );
});

describe('a collection with derive', () => {
  it(
    'checks an increment against the schema and the condition',
    inMemory(async (client) => {
      const carts = await open(client, postageOf, { schema: Cart });
      await expect(carts.increment(KEY, { total: 1 })).rejects.toMatchObject({ kind: 'not-found' });
      const stored = await carts.insert({ ...KEY, total: 20 });
      await expect(carts.increment(KEY, { total: 81 })).rejects.toMatchObject(refusal(/fails its schema: total/));
      await expect(carts.increment(KEY, { totl: 1 })).rejects.toMatchObject(refusal(/strips the field "totl"/));
      await expect(carts.increment(KEY, { postage: 1 })).rejects.toMatchObject(refusal(/discard.*"postage"/));
      await expect(carts.increment(KEY, { total: 1 }, { if: { postage: 0 } })).rejects.toMatchObject({
        kind: 'failed-precondition',
      });
      expect(await carts.get(KEY)).toEqual(stored);
    }),
  );

  it.each<[string, z.ZodType, unknown, unknown]>([
    ['a number', z.number().transform((euros) => euros * 100), 5, 500],
    ['a text to a date', z.string().transform((text) => new Date(text)), '2030-01-31', new Date('2030-01-31')],
  ])('refuses a schema that converts %s', (_name, field, input, output) =>
    inMemory(async (client) => {
      const things = await open(client, () => ({}), { schema: z.object({ id: z.number(), field }) });
      const error = refusal(/the field "field" as it is stored.*convert input before the call/);
      await expect(things.insert({ ...KEY, field: input })).rejects.toMatchObject(error);
      await (await client.synod.collection('things', undefined, { raw: true })).put({ ...KEY, field: output });
      await expect(things.update(KEY, { field: input })).rejects.toMatchObject(error);
      await expect(things.update(KEY, {})).rejects.toMatchObject(refusal(/field/));
      expect([await things.get(KEY), client.warnings]).toEqual([{ ...KEY, field: output }, []]);
    })(),
  );

  it(
    'keeps the id of a migration free if the schema strips its field, although each write is counted',
    inMemory(async (client) => {
      const counted: Derive = (_record, before) => ({ writes: Number(before?.['writes'] ?? 0) + 1 });
      const schema = z.object({ id: z.number(), writes: z.number() });
      const migrate = (things: Collection) => things.migrate((thing) => ({ ...thing, rank: 1 }), { id: 'rank' });
      const old = await open(client, counted, { schema });
      await old.insert(KEY);
      await expect(migrate(old)).rejects.toMatchObject(refusal(/strips the field "rank"/));
      await migrate(await open(client, counted, { schema: schema.extend({ rank: z.number() }) }));
      expect(await old.get(KEY)).toEqual({ ...KEY, rank: 1, writes: 2 });
    }),
  );

  it(
    'has raw handles that derive nothing',
    inMemory(async (client) => {
      await (await open(client, postageOf)).insert({ ...KEY, total: 20 });
      const stored = await client.synod.collection('things', undefined, { raw: true });
      expect(await stored.update(KEY, { total: 60 })).toMatchObject({ total: 60, postage: 5 });
    }),
  );

  it(
    'is refused if derive is no function, or stands among the options',
    inMemory(async (client) => {
      await expect(open(client, { postage: 5 } as never)).rejects.toMatchObject(refusal(/derive is .*pass a function/));
      await expect(
        client.synod.collection('things', { key: ['id'] }, { derive: postageOf } as never),
      ).rejects.toMatchObject(refusal(/options has no field derive/));
    }),
  );
});
