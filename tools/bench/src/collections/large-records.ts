import { recordType, type Synod } from '@synod/sdk';
import type { MongoClient } from 'mongodb';
import { closedLoop } from '../measure';
import { startMongo } from '../mongodb';
import { Comparison } from '../store/comparison';
import { fill, uniform } from '../store/keys';
import { startSynod } from '../store/synod-cluster';
import { untilIdle } from '../store/system';
import { Tickets } from './tickets';

/** Record of about 10 KB of JSON. */
interface Invoice {
  readonly _id: number;
  readonly status: number;
  readonly region: number;
  readonly lines: readonly { readonly sku: string; readonly note: string; readonly hours: number }[];
  readonly cents: number;
}

/** Collection with an index on `region` alone, and an index on `status` that carries `cents`. */
interface Invoices {
  insert(invoice: Invoice): Promise<unknown>;
  sumCents(where: Pick<Invoice, 'status'> | Pick<Invoice, 'region'>): Promise<number | undefined>;
}

const GROUPS = 5;
const GROUP_INVOICES = 1_000;
const LINES = 47;
const CENTS = 1_999;
const FILL_INFLIGHT = 32;
const WARM_UP = { inflight: 16, seconds: 1.5 } as const;
const SUMS = [
  { title: 'sum with stores', where: (group: number) => ({ status: group }) },
  { title: 'sum without stores', where: (group: number) => ({ region: group }) },
] as const;

/** Benchmarks sums over large records against MongoDB: by an index that carries the summed field, and by one that does not. */
export async function largeRecordRows(say: (text: string) => void, only: RegExp): Promise<string> {
  const rows = SUMS.flatMap(({ title, where }) =>
    [1, 16].map((inflight) => ({ where, inflight, name: `invoices, ${title}, ${inflight} in flight` })),
  ).filter(({ name }) => only.test(name));
  if (rows.length === 0) return '';
  const [mongo, cluster] = await Promise.all([startMongo(), startSynod(say)]);
  if (mongo === undefined) say('without MongoDB: needs mongod');
  try {
    const ours = { name: 'synod', system: cluster, invoices: await synodInvoices(cluster.synod) };
    const sides = mongo
      ? [{ name: 'MongoDB', system: mongo, invoices: await mongoInvoices(mongo.client) }, ours]
      : [ours];
    await load(sides.map(({ invoices }) => invoices));
    await Promise.all(sides.map(({ system }) => untilIdle(system)));

    const anyGroup = uniform(GROUPS);
    const comparison = new Comparison(say, only, { rounds: 3, seconds: 1 });
    for (const { name, where, inflight } of rows) {
      const loads = sides.map((side) => ({
        ...side,
        operation: async (): Promise<void> => {
          if ((await side.invoices.sumCents(where(anyGroup()))) !== CENTS * GROUP_INVOICES)
            throw new Error(`${side.name} has a wrong answer in "${name}"`);
        },
      }));
      for (const { operation } of loads) await closedLoop(WARM_UP.inflight, WARM_UP.seconds, operation);
      await comparison.run(name, inflight, loads);
    }
    return comparison.toString();
  } finally {
    await Promise.all([cluster.remove(), mongo?.remove()]);
  }
}

async function synodInvoices(synod: Synod): Promise<Invoices> {
  const invoices = await synod.collection('invoices', {
    schema: recordType<Invoice>(),
    key: ['_id'],
    indexes: { byStatus: { fields: ['status'], stores: ['cents'] }, byRegion: ['region'] },
  });
  return {
    insert: (invoice) => invoices.insert(invoice),
    sumCents: async (where) => (await invoices.find(where).aggregate({ sum: ['cents'] }))[0]?.sum.cents,
  };
}

async function mongoInvoices(client: MongoClient): Promise<Invoices> {
  const invoices = client.db('bench').collection<Invoice>('invoices');
  await invoices.createIndexes([{ key: { status: 1, cents: 1 } }, { key: { region: 1 } }]);
  const total = { $group: { _id: null, cents: { $sum: '$cents' } } };
  return {
    insert: (invoice) => invoices.insertOne(invoice),
    sumCents: async (where) =>
      (await invoices.aggregate<Pick<Invoice, 'cents'>>([{ $match: where }, total]).next())?.cents,
  };
}

function load(collections: readonly Invoices[]): Promise<void> {
  const count = GROUPS * GROUP_INVOICES;
  const tickets = new Tickets(count * LINES);
  const insert = (_id: number): Promise<unknown> => {
    const lines = Array.from({ length: LINES }, (_, at) => {
      const { _id: sku, text: note, hours } = tickets.at(_id * LINES + at);
      return { sku, note, hours };
    });
    const invoice = { _id, status: _id % GROUPS, region: _id % GROUPS, lines, cents: CENTS };
    return Promise.all(collections.map((invoices) => invoices.insert(invoice)));
  };
  return fill(count, insert, FILL_INFLIGHT);
}
