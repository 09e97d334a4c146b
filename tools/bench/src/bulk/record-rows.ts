import { lt, oneOf, recordType, type Synod } from '@synod/sdk';
import type { Collection } from 'mongodb';
import { mongoTickets, PAGE, TICKET_INDEXES } from '../collections/ticket-stores';
import { PRIORITIES, type Ticket, type Tickets } from '../collections/tickets';
import type { ReplicaSet } from '../mongodb';
import { fill } from '../store/keys';
import type { Row } from './round';

type Changed = Ticket & { readonly state?: string };

const DECLARATION = { schema: recordType<Changed>(), key: ['_id'], indexes: TICKET_INDEXES } as const;
const BATCH_RECORDS = 250;
const SKIPPED = 10_000;
const VALUES = 1_000;
const CALLS = 50;

/** Calls `write` for one batch of the tickets after another. */
export function inBatches(tickets: Tickets, write: (batch: Ticket[]) => Promise<unknown>): Promise<void> {
  const batchAt = (index: number): Ticket[] =>
    Array.from({ length: BATCH_RECORDS }, (_, at) => tickets.at(index * BATCH_RECORDS + at));
  return fill(tickets.count / BATCH_RECORDS, (index) => write(batchAt(index)), 1);
}

/** Returns the rows that compare the SDK with MongoDB's driver: the one that loads the collection, and those that use it up. */
export async function recordRows(
  synod: Synod,
  mongo: ReplicaSet | undefined,
  tickets: Tickets,
): Promise<{ load: Row; rest: Row[] }> {
  const ours = await synod.collection('tickets', DECLARATION);
  if (mongo !== undefined) await mongoTickets(mongo.client);
  const peer = (work: (theirs: Collection<Changed>) => Promise<number | void>): Row['peer'] =>
    mongo && { name: 'MongoDB', server: mongo, work: () => work(mongo.client.db('bench').collection('tickets')) };
  const all = { count: tickets.count, unit: 'record' } as const;
  const calls = { count: CALLS, unit: 'call', warmsUp: true } as const;
  const slugsOf = (call: number): string[] =>
    Array.from({ length: VALUES }, (_, at) => tickets.slugOf((call * VALUES + 7 * at) % tickets.count));
  const half = PRIORITIES / 2;
  const skip = Math.min(SKIPPED, tickets.count / 2);
  const load: Row = {
    name: 'insertMany of 250',
    ...all,
    isNeeded: true,
    ours: () => inBatches(tickets, (batch) => ours.insertMany(batch)),
    peer: peer((theirs) => inBatches(tickets, (batch) => theirs.insertMany(batch))),
  };
  const rest: Row[] = [
    {
      name: 'skip of 10,000',
      ...calls,
      ours: () =>
        sumOfCalls(async () =>
          hoursOf((await ours.find({}, { sort: { slug: 'asc' } }).page({ skip, limit: PAGE })).records),
        ),
      peer: peer((theirs) =>
        sumOfCalls(async () => hoursOf(await theirs.find({}).sort({ slug: 1 }).skip(skip).limit(PAGE).toArray())),
      ),
    },
    {
      name: 'count with oneOf of 1,000',
      ...calls,
      ours: () => sumOfCalls((call) => ours.find({ slug: oneOf(slugsOf(call)) }).count()),
      peer: peer((theirs) => sumOfCalls((call) => theirs.countDocuments({ slug: { $in: slugsOf(call) } }))),
    },
    {
      name: 'build an index',
      ...all,
      isNeeded: true,
      async ours() {
        await synod.collection('tickets', {
          ...DECLARATION,
          indexes: { ...TICKET_INDEXES, byPriority: ['priority', 'hours'] },
        });
      },
      peer: peer(async (theirs) => void (await theirs.createIndex({ priority: 1, hours: 1 }, { name: 'byPriority' }))),
    },
    {
      name: 'updateMany of a half',
      ...all,
      count: tickets.count / 2,
      ours: async () => (await ours.find({ priority: lt(half) }).updateMany({ state: 'urgent' })).changed,
      peer: peer(
        async (theirs) =>
          (await theirs.updateMany({ priority: { $lt: half } }, { $set: { state: 'urgent' } })).modifiedCount,
      ),
    },
    {
      name: 'migrate',
      ...all,
      ours: async () => (await ours.migrate((ticket) => ({ ...ticket, state: 'open' }), { id: 'state' })).changed,
      peer: peer(async (theirs) => (await theirs.updateMany({}, { $set: { state: 'open' } })).modifiedCount),
    },
    {
      name: 'deleteMany of a half',
      ...all,
      count: tickets.count / 2,
      ours: async () => (await ours.find({ priority: lt(half) }).deleteMany()).changed,
      peer: peer(async (theirs) => (await theirs.deleteMany({ priority: { $lt: half } })).deletedCount),
    },
    {
      name: 'drop an index',
      count: 1,
      unit: 'call',
      ours: async () => void (await ours.dropIndex('byPriority')),
      peer: peer(async (theirs) => void (await theirs.dropIndex('byPriority'))),
    },
    {
      name: 'drop a collection',
      count: 1,
      unit: 'call',
      ours: async () => void (await ours.drop()),
      peer: peer(async (theirs) => void (await theirs.drop())),
    },
  ];
  return { load, rest };
}

async function sumOfCalls(call: (index: number) => Promise<number>): Promise<number> {
  let sum = 0;
  for (let index = 0; index < CALLS; index++) sum += await call(index);
  return sum;
}

function hoursOf(page: readonly Ticket[]): number {
  return page.reduce((sum, { hours }) => sum + hours, 0);
}
