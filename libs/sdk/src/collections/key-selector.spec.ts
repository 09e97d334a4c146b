import type { Collection, RecordReads } from '../api/collections';
import type { AnyRecord } from '../api/declarations';
import type { RecordWrites } from '../api/record-writes';
import { inMemory } from '../testing/memory-collections';
import { gte } from './operators';

type Records = RecordReads<AnyRecord, string[], unknown> & RecordWrites<AnyRecord, string[], AnyRecord>;

type MemorySynod = Parameters<Parameters<typeof inMemory>[0]>[0]['synod'];

const NOTE = { id: 1, owner: 'ada', n: 1, at: new Date(5), tags: ['a', 'b'], place: { city: 'Oslo' }, gone: null };

const READS: ((notes: Records, key: AnyRecord) => Promise<unknown>)[] = [
  (notes, key) => notes.get(key),
  async (notes, key) => (await notes.getEntry(key))?.record,
  async (notes, key) => (await notes.getMany([{ id: 1 }, key]))[1],
];
const WRITES: ((notes: Records, key: AnyRecord) => Promise<unknown>)[] = [
  (notes, key) => notes.update(key, { n: 2 }),
  (notes, key) => notes.upsert(key, (note) => ({ ...note, n: 2 })),
  (notes, key) => notes.increment(key, { n: 1 }),
  (notes, key) => notes.delete(key),
];

describe.each(['alone', 'in a transaction'])('a field beside the key, %s', (where) => {
  const withNote = (
    test: (run: (call: (notes: Records) => Promise<unknown>) => Promise<unknown>, notes: Collection) => Promise<void>,
  ) =>
    inMemory(async ({ synod, things }) => {
      const notes = await things({}, [NOTE]);
      // The double has no leader that could add. The tests in `sim/` cover that path.
      jest.spyOn(synod.store.direct, 'increment').mockResolvedValue({ outcome: 'declined' } as never);
      await test((call) => (where === 'alone' ? call(notes) : synod.transaction((tx) => call(notes.in(tx)))), notes);
    })();

  it.each<AnyRecord>([
    { owner: 'eve' },
    { owner: null },
    { ownr: 'ada' },
    { owner: { $ne: null } },
    { owner: ['ada', 'eve'] },
    { owner: {} },
    { place: {} },
    { tags: ['a'] },
    { n: '1' },
    { n: gte(2) },
    { ...NOTE, at: new Date(6) },
  ])('hides the record from a read, and fails a write: %p', (fields) =>
    withNote(async (run, notes) => {
      const key = { id: 1, ...fields };
      for (const read of READS) expect(await run((records) => read(records, key))).toBeUndefined();
      for (const write of WRITES)
        await expect(run((records) => write(records, key))).rejects.toMatchObject({
          kind: 'failed-precondition',
          details: { reason: 'condition-failed' },
        });
      expect(await notes.get({ id: 1 })).toEqual(NOTE);
    }),
  );

  it.each<AnyRecord>([NOTE, { owner: 'ada' }, { tags: 'b', 'place.city': 'Oslo' }, { missing: null }, { n: gte(1) }])(
    'lets each call pass if it matches: %p',
    (fields) =>
      withNote(async (run, notes) => {
        const key = { id: 1, ...fields };
        for (const read of READS) expect(await run((records) => read(records, key))).toEqual(NOTE);
        for (const write of WRITES) {
          await run((records) => write(records, key));
          expect(await notes.get({ id: 1 })).toEqual(write === WRITES.at(-1) ? undefined : { ...NOTE, n: 2 });
          await notes.put(NOTE);
        }
      }),
  );

  it.each([undefined, Promise.resolve('ada')])('is refused if it is %p', (owner) =>
    withNote(async (run) => {
      for (const call of [...READS, ...WRITES])
        await expect(run((records) => call(records, { id: 1, owner }))).rejects.toMatchObject({
          kind: 'invalid-argument',
          details: { field: 'owner' },
        });
    }),
  );
});

it(
  'a whole record serves as a key, even if it exceeds the limits of a condition',
  inMemory(async (client) => {
    const things = await client.things();
    const fields = Object.fromEntries(Array.from({ length: 300 }, (_, at) => [`f${at}`, at]));
    const record = await things.put({ id: 1, text: 'x'.repeat(600_000), ...fields });
    expect(await things.delete(await things.increment(record, { f0: 1 }))).toBe(true);
  }),
);

it(
  'an upsert adds no record that lacks a field beside its key',
  inMemory(async (client) => {
    const things = await client.things();
    const key = { id: 1, owner: 'ada', deletedAt: null };
    await expect(things.upsert(key, () => ({ n: 1 }))).rejects.toThrow('lacks the field "owner"');
    expect(await things.upsert(key, (old) => ({ owner: 'ada', isNew: !old }))).toMatchObject({ isNew: true });
  }),
);

it(
  'an undefined version is refused',
  inMemory(async (client) => {
    const things = await client.things({}, [NOTE]);
    const [key, options] = [{ id: 1 }, { ifVersion: undefined as never }];
    for (const write of [
      () => things.put(key, options),
      () => things.update(key, { n: 2 }, options),
      () => things.delete(key, options),
    ])
      await expect(write()).rejects.toThrow('ifVersion is undefined');
    expect(await things.get(key)).toEqual(NOTE);
  }),
);

it(
  'a key whose fields are getters of a class is refused, because its owner would go unnoticed',
  inMemory(async (client) => {
    const things = await client.things({}, [NOTE]);
    const getters = Object.defineProperties({}, { id: { get: () => 1 }, owner: { get: () => 'eve' } });
    const key = Object.create(getters) as AnyRecord;
    for (const call of [...READS, ...WRITES]) await expect(call(things, key)).rejects.toThrow('inherits its fields');
  }),
);

it(
  'a handle refuses a record of a collection that has returned with another key',
  inMemory(async (client) => {
    const old = await client.connect().collection('parts', { key: ['id'] });
    await old.drop();
    await (await client.connect().collection('parts', { key: ['sku'] })).put({ sku: 'a', id: 'b' });
    for (const read of READS)
      await expect(read(old, { id: 'a' })).rejects.toMatchObject({ details: { reason: 'declaration-differs' } });
  }),
);

describe('a handle of a collection that has returned with another key', () => {
  const withOld = (test: (old: Collection, synod: MemorySynod) => Promise<void>) =>
    inMemory(async (client) => {
      const old = await client.synod.collection('parts', { key: ['id'] });
      await old.drop();
      await (await client.connect().collection('parts', { key: ['sku'] })).put({ sku: 'a', id: 'b', n: 1 });
      jest.spyOn(client.synod.store.direct, 'increment').mockResolvedValue({ outcome: 'declined' } as never);
      await test(old, client.synod);
    });
  const DIFFERS = { details: { reason: 'declaration-differs' } };

  it(
    'does not report a record as missing',
    withOld(async (old, synod) => {
      for (const call of [...READS, ...WRITES]) {
        await expect(call(old, { id: 'b' })).rejects.toMatchObject(DIFFERS);
        await expect(synod.transaction((tx) => call(old.in(tx), { id: 'b' }))).rejects.toMatchObject(DIFFERS);
      }
      await expect(old.findOne({ id: 'b' })).rejects.toMatchObject(DIFFERS);
      await expect(old.find({ id: 'b' }).count()).rejects.toMatchObject(DIFFERS);
    }),
  );

  it(
    'fails also when it reads the definition beside the record',
    withOld(async (old) => {
      for (let miss = 0; miss < 3; miss++) await expect(old.get({ id: 'b' })).rejects.toMatchObject(DIFFERS);
    }),
  );

  it(
    'does not test a condition on the record that has taken the place',
    withOld(async (old) => {
      for (const write of [WRITES[0], ...WRITES.slice(2)])
        await expect(write?.(old, { id: 'a', n: 7 })).rejects.toMatchObject(DIFFERS);
    }),
  );
});

it(
  'a get that finds its record reads no definition, and a get after a drop finds nothing',
  inMemory(async ({ synod, things }) => {
    const notes = await things({}, [NOTE]);
    const get = jest.spyOn(synod.store.direct, 'get');
    expect(await notes.get({ id: 1 })).toEqual(NOTE);
    expect(get).toHaveBeenCalledTimes(1);
    await notes.drop();
    expect(await notes.get({ id: 1 })).toBeUndefined();
  }),
);
