import type { Transaction } from '../../api/transactions';
import { inMemory, numbered } from '../../testing/memory-collections';
import { gte, lt } from '../operators';

const BY_N = { indexes: { byN: { fields: ['n'], unique: true } } };

it(
  'bulk changes in a transaction see its writes, change each record once, and keep the indexes',
  inMemory(async (client) => {
    const things = await client.things(BY_N, numbered(4));
    const progress = await client.synod.transaction(async (tx) => {
      const own = things.in(tx);
      await own.insert({ id: 4, n: 4 });
      return [
        await own
          .find({ n: gte(2) }, { select: ['id'] })
          .updateMany((thing) => (thing['id'] === 2 ? undefined : { ...thing, n: Number(thing['n']) + 10 })),
        await own.find({ n: lt(10) }).deleteMany(),
      ];
    });
    expect(progress).toEqual([
      { visited: 3, changed: 2 },
      { visited: 3, changed: 3 },
    ]);
    expect(await things.find({}).toArray()).toEqual([
      { id: 3, n: 13 },
      { id: 4, n: 14 },
    ]);
    expect((await things.check()).problems).toEqual([]);
  }),
);

it(
  'a bulk change that fails has written nothing, even if the transaction commits',
  inMemory(async (client) => {
    const things = await client.things(BY_N, numbered(20));
    await client.synod.transaction(async (tx) => {
      const all = things.in(tx).find({});
      await expect(all.updateMany({ n: 99 })).rejects.toThrow('unique index byN');
      await expect(all.updateMany({ id: 0, a: 1 })).rejects.toThrow('cannot change the key');
      await expect(all.updateMany({ text: 'x'.repeat(500_000) })).rejects.toThrow('at most 8388608');
      await expect(all.updateMany((thing) => Promise.resolve(thing) as never)).rejects.toThrow(
        'must not return a promise',
      );
      await expect(all.deleteMany()).rejects.toThrow('pass all: true');
      await expect(all.deleteMany({ all: true, id: 'a' } as never)).rejects.toThrow('no field id');
    });
    const inSnapshot = client.synod.snapshot((snapshot) =>
      things
        .in(snapshot as Transaction)
        .find({ id: 1 })
        .deleteMany(),
    );
    await expect(inSnapshot).rejects.toThrow('a snapshot cannot write');
    expect(await things.find({}).toArray()).toEqual(numbered(20));
  }),
);

it(
  'deleteMany refuses more records than a transaction holds',
  inMemory(async (client) => {
    const things = await client.things();
    const records = numbered(10_001);
    while (records.length > 0) await things.insertMany(records.splice(0, 4_000));
    await expect(client.synod.transaction((tx) => things.in(tx).find({}).deleteMany({ all: true }))).rejects.toThrow(
      'over 10000 records match',
    );
    expect(await things.find({}).count()).toBe(10_001);
  }),
);

it(
  'deleteMany of 200 records takes three reads',
  inMemory(async (client) => {
    const things = await client.things({ indexes: { byN: ['n'] } }, numbered(200));
    await client.synod.transaction(async (tx) => {
      const before = client.requests.length;
      expect(
        await things
          .in(tx)
          .find({ n: gte(0) })
          .deleteMany(),
      ).toEqual({ visited: 200, changed: 200 });
      expect(client.requests.slice(before).map(({ kind }) => kind)).toEqual(['read', 'list', 'read']);
    });
  }),
);

it(
  'deleteMany spares a record that a concurrent call of the transaction has moved away',
  inMemory(async (client) => {
    const things = await client.things(BY_N, numbered(2));
    await client.synod.transaction((tx) =>
      Promise.all([
        things
          .in(tx)
          .find({ n: lt(5) })
          .deleteMany(),
        things.in(tx).update({ id: 1 }, { n: 9 }),
      ]),
    );
    expect(await things.find({}).toArray()).toEqual([{ id: 1, n: 9 }]);
  }),
);
