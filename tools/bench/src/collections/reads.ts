import { openClient } from '@synod/sdk';
import { closedLoop } from '../measure';
import { limitCache, startMongo } from '../mongodb';
import { Comparison } from '../store/comparison';
import { uniform } from '../store/keys';
import { restartStorage, startSynod } from '../store/synod-cluster';
import { untilIdle } from '../store/system';
import { loadTickets, mongoTickets, PAGE, synodTickets, type TicketStore } from './ticket-stores';
import { PRIORITIES, PROJECT_HOURS, PROJECT_TICKETS, Tickets } from './tickets';
import { split } from './writes';

/** Read that begins at a ticket's number, and reports whether its answer is right. */
type Read = (store: TicketStore, tickets: Tickets, number: number) => Promise<boolean>;

interface DataSet {
  readonly name: string;
  readonly jsonBytes: number;
  /** Cache of each server. If absent, the default holds all data. */
  readonly cacheMebibytes?: number;
  /** Whether the collection splits into small shards before it is read. */
  readonly splits?: boolean;
}

const WARM_UP = { inflight: 16, seconds: 1.5 } as const;
const TURNS = { rounds: 3, seconds: 1 } as const;

const READS: Readonly<Record<string, Read>> = {
  'count of 10,000': async (store, tickets, number) =>
    (await store.count(tickets.projectOf(number))) === PROJECT_TICKETS,
  'sum over 10,000': async (store, tickets, number) =>
    (await store.sumHours(tickets.projectOf(number))) === PROJECT_HOURS,
  'filtered page': async (store, tickets, number) => {
    const priority = uniform(PRIORITIES)();
    const page = await store.page({ project: tickets.projectOf(number), priority }, tickets.timeOf(number));
    return page.length === PAGE && page.every((ticket) => ticket.priority === priority);
  },
  'findOne by a unique index': async (store, tickets, number) =>
    (await store.findOne(tickets.slugOf(number)))?.slug === tickets.slugOf(number),
  'page of 20': async (store, tickets, number) => {
    const page = await store.page({ project: tickets.projectOf(number) }, tickets.timeOf(number));
    return page.length === PAGE && page[0]?.slug === tickets.slugOf(number);
  },
};

/**
 * Benchmarks queries against MongoDB after a restart of the storage nodes: with data that fits the cache, with four times the cache, and
 * after the collection has split.
 */
export async function readRows(say: (text: string) => void, only: RegExp, cacheMebibytes: number): Promise<string> {
  const tables = [
    await compare(say, only, { name: 'restarted', jsonBytes: 42e6 }),
    await compare(say, only, { name: 'large', jsonBytes: 4 * cacheMebibytes * 2 ** 20, cacheMebibytes }),
    await compare(say, only, { name: 'split', jsonBytes: 16e6, splits: true }),
  ];
  return tables.filter(Boolean).join('\n\n');
}

async function compare(say: (text: string) => void, only: RegExp, data: DataSet): Promise<string> {
  const rows = Object.entries(READS)
    .flatMap(([title, read]) =>
      [1, 16].map((inflight) => ({ read, inflight, name: `read, ${data.name}, ${title}, ${inflight} in flight` })),
    )
    .filter(({ name }) => only.test(name));
  if (rows.length === 0) return '';
  const { cacheMebibytes } = data;
  const environment: Record<string, string> =
    cacheMebibytes === undefined ? {} : { SYNOD_CACHE_SIZE: `${cacheMebibytes}MiB` };
  const [mongo, cluster] = await Promise.all([startMongo(), startSynod(say, 'plain', { environment })]);
  if (mongo === undefined) say('without MongoDB: needs mongod');
  try {
    const ours = { name: 'synod', system: cluster, store: await synodTickets(cluster.synod) };
    const sides = mongo ? [{ name: 'MongoDB', system: mongo, store: await mongoTickets(mongo.client) }, ours] : [ours];
    const tickets = Tickets.ofSize(data.jsonBytes);
    const size = await loadTickets(
      say,
      tickets,
      sides.map(({ store }) => store),
    );
    if (mongo !== undefined && cacheMebibytes !== undefined) await limitCache(mongo, cacheMebibytes);
    if (data.splits === true) say(`the collection has split ${await splitOn(cluster.endpoints)} times`);
    await restartStorage(cluster);
    await Promise.all(sides.map(({ system }) => untilIdle(system)));

    // A page that began among the last tickets would not be full.
    const anyTicket = uniform(tickets.count - PAGE * PRIORITIES * tickets.projectCount);
    const comparison = new Comparison(say, only, TURNS);
    for (const [index, { name, read, inflight }] of rows.entries()) {
      const loads = sides.map((side) => ({
        ...side,
        operation: async (): Promise<void> => {
          if (!(await read(side.store, tickets, anyTicket())))
            throw new Error(`${side.name} has a wrong answer in "${name}"`);
        },
      }));
      if (read !== rows[index - 1]?.read)
        for (const { operation } of loads) await closedLoop(WARM_UP.inflight, WARM_UP.seconds, operation);
      await comparison.run(name, inflight, loads);
    }
    return `${size}${cacheMebibytes === undefined ? '' : `, caches of ${cacheMebibytes} MiB`}\n${comparison.toString()}`;
  } finally {
    await Promise.all([cluster.remove(), mongo?.remove()]);
  }
}

async function splitOn(endpoints: readonly string[]): Promise<number> {
  const client = await openClient({ endpoints });
  try {
    return await split(client);
  } finally {
    await client.close();
  }
}
