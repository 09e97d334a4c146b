import { gte, recordType, type Synod } from '@synod/sdk';
import type { MongoClient } from 'mongodb';
import { whole } from '../measure';
import { fill } from '../store/keys';
import type { Ticket, Tickets } from './tickets';

/** Collection of tickets with three indexes, one of them unique. */
export interface TicketStore {
  insertMany(batch: Ticket[]): Promise<unknown>;
  count(project: string): Promise<number>;
  sumHours(project: string): Promise<number | undefined>;
  page(fields: Pick<Ticket, 'project'> & Partial<Pick<Ticket, 'priority'>>, from: Date): Promise<Ticket[]>;
  findOne(slug: string): Promise<Ticket | null | undefined>;
}

export const PAGE = 20;
export const TICKET_INDEXES = {
  byProject: ['project', 'createdAt'],
  byAssignee: ['assignee'],
  bySlug: { fields: ['slug'], unique: true },
} as const;
const FILL = { batch: 500, inflight: 4, reportCount: 250_000 } as const;

export async function synodTickets(synod: Synod): Promise<TicketStore> {
  const tickets = await synod.collection('tickets', {
    schema: recordType<Ticket>(),
    key: ['_id'],
    indexes: TICKET_INDEXES,
  });
  return {
    insertMany: (batch) => Promise.all(batch.map((ticket) => tickets.insert(ticket))),
    count: (project) => tickets.find({ project }).count(),
    sumHours: async (project) => (await tickets.find({ project }).aggregate({ sum: ['hours'] }))[0]?.sum.hours,
    page: async (fields, from) => {
      const query = tickets.find({ ...fields, createdAt: gte(from) }, { sort: { createdAt: 'asc' } });
      return (await query.page({ limit: PAGE })).records;
    },
    findOne: (slug) => tickets.findOne({ slug }),
  };
}

export async function mongoTickets(client: MongoClient): Promise<TicketStore> {
  const tickets = client.db('bench').collection<Ticket>('tickets');
  await tickets.createIndexes([
    { key: { project: 1, createdAt: 1 } },
    { key: { assignee: 1 } },
    { key: { slug: 1 }, unique: true },
  ]);
  const total = { $group: { _id: null, hours: { $sum: '$hours' } } };
  return {
    insertMany: (batch) => tickets.insertMany(batch),
    count: (project) => tickets.countDocuments({ project }),
    sumHours: async (project) =>
      (await tickets.aggregate<Pick<Ticket, 'hours'>>([{ $match: { project } }, total]).next())?.hours,
    page: (fields, from) =>
      tickets
        .find({ ...fields, createdAt: { $gte: from } })
        .sort({ createdAt: 1 })
        .limit(PAGE)
        .toArray(),
    findOne: (slug) => tickets.findOne({ slug }),
  };
}

/** Inserts the tickets into all stores at the same time. Returns a line about their size. */
export async function loadTickets(
  say: (text: string) => void,
  tickets: Tickets,
  stores: readonly TicketStore[],
): Promise<string> {
  const startMs = performance.now();
  let [count, jsonBytes] = [0, 0];
  const insert = async (index: number): Promise<void> => {
    const batch = Array.from({ length: FILL.batch }, (_, at) => tickets.at(index * FILL.batch + at));
    jsonBytes += JSON.stringify(batch).length - batch.length - 1;
    await Promise.all(stores.map((store) => store.insertMany(batch)));
    count += batch.length;
    if (count % FILL.reportCount === 0 || count === tickets.count)
      say(
        `loaded ${whole(count)} of ${whole(tickets.count)} records in ${whole((performance.now() - startMs) / 1_000)} s`,
      );
  };
  await fill(tickets.count / FILL.batch, insert, FILL.inflight);
  return `${whole(count)} records of ${whole(jsonBytes / count)} bytes, ${whole(jsonBytes / 1e6)} MB of JSON`;
}
