import { randomInt } from 'node:crypto';
import { recordType, type Synod } from '@synod/sdk';
import type { MongoClient } from 'mongodb';
import { fill } from '../store/keys';

/** Writes of a web application. Two indexes begin with the tenant, as the key does; the unique one does not. */
export interface Shop {
  readonly insert: () => Promise<unknown>;
  /** Changes an indexed field of any issue. */
  readonly update: () => Promise<unknown>;
  /** Counts a view of the first issue. */
  readonly view: () => Promise<unknown>;
  /** Takes five items from the stock and inserts an issue, in one transaction. */
  readonly order: () => Promise<unknown>;
}

interface Issue {
  readonly tenant: number;
  readonly id: number;
  readonly status: number;
  readonly owner: number;
  readonly slug: string;
  readonly views: number;
  readonly text: string;
}

interface Item {
  readonly id: number;
  readonly left: number;
}

const ISSUES = 40_000;
const ITEMS = 2_000;
const TENANTS = 20;
const OWNERS = 50;
const FILL_BATCH = 1_000;

export async function synodShop(synod: Synod): Promise<Shop> {
  const issues = await synod.collection('issues', {
    schema: recordType<Issue>(),
    key: ['tenant', 'id'],
    indexes: {
      byStatus: ['tenant', 'status'],
      byOwner: ['tenant', 'owner'],
      bySlug: { fields: ['slug'], unique: true },
    },
  });
  const stock = await synod.collection('stock', { schema: recordType<Item>(), key: ['id'] });
  await load(ISSUES, (ids) => Promise.all(ids.map((id) => issues.insert(issueOf(id)))));
  await load(ITEMS, (ids) => Promise.all(ids.map((id) => stock.insert(itemOf(id)))));
  let nextId = ISSUES;
  return {
    insert: () => issues.insert(issueOf(nextId++)),
    update: () => issues.update(keyOf(randomInt(ISSUES)), { owner: randomInt(OWNERS) }),
    view: () => issues.update(keyOf(0), (issue) => ({ ...issue, views: issue.views + 1 })),
    order: (cart = anyCart()) =>
      synod.transaction(async (tx) => {
        await Promise.all(cart.map((id) => stock.in(tx).update({ id }, (item) => ({ ...item, left: item.left - 1 }))));
        await issues.in(tx).insert(issueOf(nextId++));
      }),
  };
}

export async function mongoShop(client: MongoClient): Promise<Shop> {
  const withId = <T extends { id: number }>(record: T): T & { _id: number } => ({ ...record, _id: record.id });
  const issues = client.db('bench').collection<Issue & { _id: number }>('issues');
  const stock = client.db('bench').collection<Item & { _id: number }>('stock');
  await issues.createIndexes([
    { key: { tenant: 1, status: 1, _id: 1 } },
    { key: { tenant: 1, owner: 1, _id: 1 } },
    { key: { slug: 1 }, unique: true },
  ]);
  await load(ISSUES, (ids) => issues.insertMany(ids.map(issueOf).map(withId)));
  await load(ITEMS, (ids) => stock.insertMany(ids.map(itemOf).map(withId)));
  let nextId = ISSUES;
  return {
    insert: () => issues.insertOne(withId(issueOf(nextId++))),
    update: () => issues.findOneAndUpdate({ _id: randomInt(ISSUES) }, { $set: { owner: randomInt(OWNERS) } }),
    view: () => issues.findOneAndUpdate({ _id: 0 }, { $inc: { views: 1 } }),
    order: (cart = anyCart()) =>
      client.withSession((session) =>
        session.withTransaction(
          async () => {
            await stock.updateMany({ _id: { $in: cart } }, { $inc: { left: -1 } }, { session });
            await issues.insertOne(withId(issueOf(nextId++)), { session });
          },
          { readConcern: 'snapshot' },
        ),
      ),
  };
}

function keyOf(id: number): Pick<Issue, 'tenant' | 'id'> {
  return { tenant: id % TENANTS, id };
}

function issueOf(id: number): Issue {
  const slug = `${randomInt(1e9)}-${id}`;
  return { ...keyOf(id), status: randomInt(3), owner: randomInt(OWNERS), slug, views: 0, text: 'x'.repeat(300) };
}

function itemOf(id: number): Item {
  return { id, left: 1e6 };
}

function anyCart(): number[] {
  const first = randomInt(ITEMS);
  return Array.from({ length: 5 }, (_, at) => (first + at * 97) % ITEMS);
}

function load(count: number, insert: (ids: number[]) => Promise<unknown>): Promise<void> {
  const idsOf = (batch: number): number[] => Array.from({ length: FILL_BATCH }, (_, at) => batch * FILL_BATCH + at);
  return fill(count / FILL_BATCH, (batch) => insert(idsOf(batch)), 1);
}
