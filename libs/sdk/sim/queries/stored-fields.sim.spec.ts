import { readFileSync } from 'node:fs';
import path from 'node:path';
import { StoreAdmin } from '@synod/metadata';
import { Layout } from '@synod/records';
import { OLDEST_STORE_VERSION } from '@synod/runtime';
import { type Client, type Collection, countOf, gte, many } from '@synod/sdk';
import { onCluster } from '@synod/simulator';
import { hexRowsOf } from '../collections/stored-rows';

const layout = new Layout('orders');
const byStatus = { fields: ['status'], stores: ['cents', 'title'] };
const OPEN = { status: 'open' };
const ORDERS = [1, 2, 3].map((id) => ({ id, ...OPEN, cents: 10 * id, code: `c${id}`, body: 'unused' }));

const declare = (synod: Client, indexes: object = {}): Promise<Collection> =>
  synod.collection('orders', { key: ['id'], indexes: indexes as never });

async function openCents(orders: Pick<ReturnType<Collection['in']>, 'find'>): Promise<unknown> {
  const [total] = await orders.find(OPEN).aggregate({ sum: ['cents'] });
  return total?.sum.cents;
}

/** Replaces a text in all entries that hold it, as only a bug could. Returns their number. */
async function falsify(synod: Client, from: string, to: string): Promise<number> {
  const entries = await synod.stored.kv.entries(layout.keyAt('i')).toArray();
  const rows = entries.filter(({ bytes }) => Buffer.from(bytes).includes(from));
  await synod.store.transactions.run(async (tx) => {
    await tx.get(layout.prefix);
    for (const { keyBytes, bytes } of rows)
      tx.put(Buffer.from(keyBytes), Buffer.from(Buffer.from(bytes).toString('latin1').replace(from, to), 'latin1'));
  });
  return rows.length;
}

it(
  'every kind of write keeps the carried values, also from a process that has not declared the index',
  onCluster(async ({ synod, other }) => {
    const old = await declare(other);
    await old.insertMany(ORDERS);
    const orders = await declare(synod, { byStatus, byCode: { fields: ['code'], unique: true, stores: ['cents'] } });
    const writes: [write: () => Promise<unknown>, cents: number][] = [
      [() => old.put({ ...ORDERS[0], cents: 11 }), 61],
      [() => old.update({ id: 2 }, { cents: 22 }), 63],
      [() => old.increment({ id: 3 }, { cents: 3 }), 66],
      [() => Promise.all([1, 2, 3, 4].map(() => orders.increment({ id: 1 }, { cents: 1 }))), 70],
      [
        () => Promise.all([1, 2].map(() => old.update({ id: 1 }, (it) => ({ ...it, cents: Number(it['cents']) + 1 })))),
        72,
      ],
      [() => other.transaction((tx) => old.in(tx).update({ id: 2 }, { cents: 0 })), 50],
      [() => old.find({ cents: gte(1), ...OPEN }).updateMany({ cents: 4 }), 8],
      [() => old.migrate((it) => ({ ...it, cents: 1 })), 3],
      [() => old.delete({ id: 1 }), 2],
    ];
    for (const [write, cents] of writes) {
      await write();
      expect([await openCents(orders), (await orders.check()).problems]).toEqual([cents, []]);
    }
    await expect(old.update({ id: 2 }, { code: 'c3' })).rejects.toMatchObject({ details: { index: 'byCode' } });
  }),
);

it(
  'pages, loops, totals, live queries and relations read the entries, and results with versions read the records',
  onCluster(async ({ synod }) => {
    const orders = await declare(synod, { byStatus });
    const states = await synod.collection('states', { key: ['status'] });
    await states.put(OPEN);
    await orders.insertMany(ORDERS.slice(0, 1));
    await orders.put({ ...ORDERS[0], body: 'new' });
    const version = (await orders.getEntry({ id: 1 }))?.version;
    await falsify(synod, '"cents":10', '"cents":77');
    const query = orders.find(OPEN, { select: ['cents'] });
    const copied = [{ cents: 77 }];
    expect([
      await query.toArray(),
      (await query.page()).records,
      await Array.fromAsync(query),
      [await query.first()],
    ]).toEqual([copied, copied, copied, copied]);
    expect([await openCents(orders), await orders.find({ cents: 77 }).count()]).toEqual([77, 1]);
    const live = query.live()[Symbol.asyncIterator]();
    expect(await live.next()).toMatchObject({ value: { records: copied } });
    const include = {
      all: many(orders, { status: 'status' }, { select: ['cents'] }),
      large: countOf(orders, { status: 'status' }, { where: { cents: 77 } }),
    };
    expect(await states.find({}, { include }).toArray()).toEqual([{ ...OPEN, all: copied, large: 1 }]);
    expect(await Array.fromAsync(query.entries())).toEqual([{ record: { cents: 10 }, version }]);
    await orders.increment({ id: 1 }, { cents: 1 });
    expect(await live.next()).toMatchObject({ value: { records: [{ cents: 11 }] } });
    await live.return?.();
  }),
);

it(
  'a record leaves the totals after its deadline, also without a sweep, and stays if the deadline is removed',
  onCluster(async ({ cluster, synod, sleep }) => {
    const plain = await declare(synod);
    for (const order of ORDERS) await plain.put(order, { ttlMs: 5_000 });
    const orders = await declare(synod, { byStatus });
    await orders.put(ORDERS[0]!);
    expect([await openCents(orders), (await orders.check()).problems]).toEqual([60, []]);
    const hosts = cluster.storage.flatMap(({ host }) => [...(host?.replicas.hosts.values() ?? [])]);
    const sweeps = hosts.map((host) => jest.spyOn(host, 'sweep').mockReturnValue());
    await sleep(8_000);
    expect(await openCents(orders)).toBe(10);
    for (const sweep of sweeps) sweep.mockRestore();
    while ((await orders.check()).records > 1) await sleep(500);
    expect(await orders.check()).toEqual({ records: 1, entries: 1, problems: [] });
  }),
);

it(
  'a total in a transaction conflicts with a change of a stored field, and with no other',
  onCluster(async ({ synod, other }) => {
    const [orders, outside] = [await declare(synod, { byStatus }), await declare(other)];
    await orders.insertMany(ORDERS);
    const totalsBeside = async (change: Record<string, unknown>) => {
      const totals: unknown[] = [];
      await synod.transaction(async (tx) => {
        totals.push(await openCents(orders.in(tx)));
        if (totals.length === 1) await outside.update({ id: 1 }, change);
        await orders.in(tx).put({ id: 9, status: 'report', totals });
      });
      return totals;
    };
    expect(await totalsBeside({ body: 'other' })).toEqual([60]);
    expect(await totalsBeside({ cents: 11 })).toEqual([60, 61]);
  }),
);

it(
  'a build names a record whose fields are too large, and removes the index',
  onCluster(async ({ synod }) => {
    const orders = await declare(synod);
    await orders.insertMany([...ORDERS, { id: 4, title: 'x'.repeat(9_000) }]);
    await expect(declare(synod, { byStatus })).rejects.toThrow(/at most 8192 \(at the record \{"id":4\}\)/);
    expect((await orders.describe()).indexes).toEqual([]);
  }),
);

it(
  'a build and a bulk change get along with many large copies',
  onCluster(async ({ synod }) => {
    const tags = Array.from({ length: 30 }, (_, at) => at);
    const records = Array.from({ length: 50 }, (_, id) => ({ id, tags, title: 'x'.repeat(8_000) }));
    await (await declare(synod)).insertMany(records);
    const orders = await declare(synod, { byTag: { fields: ['tags'], stores: ['title'] } });
    expect(await orders.find({}).updateMany({ title: 'y'.repeat(8_000) })).toMatchObject({ changed: 50 });
    expect(await orders.check()).toEqual({ records: 50, entries: 1_500, problems: [] });
  }),
  60_000,
);

it(
  'a check repairs wrong carried values if it is asked to',
  onCluster(async ({ synod }) => {
    const orders = await declare(synod, { byStatus, byCode: { fields: ['code'], unique: true, stores: ['cents'] } });
    await orders.insertMany(ORDERS);
    expect(await falsify(synod, '"cents":20', '"cents":99')).toBe(2);
    expect((await orders.check()).problems).toHaveLength(2);
    expect(await orders.check({ repair: true })).toEqual({ records: 3, entries: 6, problems: [], repaired: 2 });
    expect([await openCents(orders), (await orders.check()).problems]).toEqual([60, []]);
  }),
);

it(
  'an index with stores waits for the end of an upgrade',
  onCluster(
    async ({ synod, asOperator }) => {
      await (await declare(synod)).insertMany(ORDERS);
      await expect(declare(synod, { byStatus })).rejects.toThrow('synod upgrade finalize');
      await new StoreAdmin(asOperator()).finalizeUpgrade();
      expect(await openCents(await declare(synod, { byStatus }))).toBe(60);
    },
    { initialStoreVersion: OLDEST_STORE_VERSION },
  ),
);

describe('the rows of format 6', () => {
  const sample = path.resolve(__dirname, '../../../models/records/testdata/collection-rows-6.json');
  const frozenRows = (): [string, string][] => JSON.parse(readFileSync(sample, 'utf8')) as [string, string][];
  const indexes = {
    byStatus,
    byTag: { fields: ['tags'], stores: ['lines.cents'] },
    byCode: { fields: ['code'], unique: true, stores: ['at'] },
  };
  const records = [
    { id: 1, ...OPEN, cents: 5, title: null, tags: ['a', 'b'], lines: [{ cents: 2, text: 'unused' }], code: 7n },
    { id: 2, ...OPEN, title: 'Tee für 2', at: new Date(1e12) },
  ];

  it(
    'are those that the SDK writes',
    onCluster(async ({ synod }) => {
      await (await declare(synod, indexes)).insertMany(records);
      expect(await hexRowsOf(synod, layout.prefix)).toEqual(frozenRows());
    }),
  );

  it(
    'open whole, also by their own description',
    onCluster(async ({ synod }) => {
      await synod.store.spans.found(layout.prefix);
      await synod.store.transactions.run(async (tx) => {
        await tx.get(layout.prefix);
        for (const [key, value] of frozenRows()) tx.put(Buffer.from(key, 'hex'), Buffer.from(value, 'hex'));
      });
      const orders = await declare(synod, indexes);
      for (const { name, state, ...index } of (await orders.describe()).indexes) {
        expect(state).toBe('ready');
        await declare(synod, { [name]: index });
      }
      expect(await orders.find(OPEN, { select: ['title'] }).toArray()).toEqual([
        { title: null },
        { title: 'Tee für 2' },
      ]);
      expect(await orders.check()).toEqual({ records: 2, entries: 7, problems: [] });
    }),
  );
});
