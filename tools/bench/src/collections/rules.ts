import { randomUUID } from 'node:crypto';
import { collectionPrefix } from '@synod/messages';
import { rangeOf } from '@synod/routing';
import { type Client, type Collection, gte, oneOf, openClient, ref } from '@synod/sdk';
import { z } from 'zod';
import { closedLoop } from '../measure';
import { Comparison } from '../store/comparison';
import { fill, uniform } from '../store/keys';
import { startSynod } from '../store/synod-cluster';
import { split } from './writes';

type Orders = Pick<Collection, 'insert' | 'insertMany'>;

/** Collections by their names in the table. The first is the baseline. */
type Sides = Readonly<Record<string, Orders>>;

interface Row {
  readonly name: string;
  readonly sides: (client: Client) => Promise<Sides>;
  readonly customerId: () => number;
}

const INFLIGHT = 16;
const WARM_UP_SECONDS = 2;
const CUSTOMERS = 10_000;
/** Number of orders in each collection before the splits. They fill about three shards. */
const LOADED_ORDERS = 30_000;
const FILL_BATCH = 500;
const STATUSES = ['open', 'paid', 'sent'] as const;

const key = ['id'] as const;
const indexes = { byCustomer: ['customerId'] } as const;
const checks = { notNegative: { cents: gte(0) }, knownStatus: { status: oneOf(STATUSES) } };
const schema = z.object({
  id: z.string(),
  customerId: z.int(),
  status: z.enum(STATUSES),
  cents: z.int(),
  placedAt: z.date(),
  note: z.string().max(500),
});
const anyCustomer = uniform(CUSTOMERS);

/**
 * Benchmarks inserts under a rule against the same inserts without it: on one shard, with only the parents on other shards, and after all
 * collections have split.
 */
export async function ruleRows(say: (text: string) => void, only: RegExp): Promise<string> {
  const comparison = new Comparison(say, only, { rounds: 5, seconds: 2 });
  const layouts = ['whole', 'apart', 'split'].filter((layout) => rowsOf(layout, only).length > 0);
  for (const layout of layouts) {
    const cluster = await startSynod(say);
    const client = await openClient({ endpoints: cluster.endpoints });
    try {
      await load(await client.collection('customers', { key }), CUSTOMERS, (id) => ({ id, name: 'x'.repeat(1_000) }));
      if (layout !== 'whole') {
        // The orders sort after the customers, whose key index stays on the first shard.
        for (const orders of layout === 'split' ? Object.values(await referenceSides(client)) : [])
          await load(orders, LOADED_ORDERS, () => orderOf(anyCustomer()));
        // On a busy machine, the splits can pause for longer than `split` waits.
        while ((await shardCounts(client)).includes(1)) await split(client);
        say(`the collections lie on ${(await shardCounts(client)).join(', ')} shards`);
      }
      for (const { name, sides, customerId } of rowsOf(layout, only)) {
        const loads = Object.entries(await sides(client)).map(([side, orders]) => ({
          name: side,
          system: cluster,
          operation: () => orders.insert(orderOf(customerId())),
        }));
        for (const { operation } of loads) await closedLoop(INFLIGHT, WARM_UP_SECONDS, operation);
        await comparison.run(name, INFLIGHT, loads);
      }
    } finally {
      await client.close();
      await cluster.remove();
    }
  }
  return layouts.length === 0 ? '' : comparison.toString();
}

async function shardCounts(client: Client): Promise<number[]> {
  const ranges = (await client.collections()).map(({ name }) => rangeOf({ prefix: collectionPrefix(name) }));
  return ranges.map((range) => client.store.routing.map.shardsOf(range).length);
}

function rowsOf(layout: string, only: RegExp): Row[] {
  const shapes = [
    { name: 'shape and two checks, handle with the schema', sides: schemaSides, customerId: anyCustomer },
    { name: 'shape and two checks, handle without it', sides: shapeSides, customerId: anyCustomer },
  ];
  const references = [
    { name: 'reference, one parent', sides: referenceSides, customerId: () => 0 },
    { name: 'reference, many parents', sides: referenceSides, customerId: anyCustomer },
  ];
  return [...(layout === 'whole' ? shapes : []), ...references]
    .map((row) => ({ ...row, name: `rules, ${layout}, ${row.name}` }))
    .filter(({ name }) => only.test(name));
}

/** A handle with the schema never uses the stored shape, so only the checks differ. */
async function schemaSides(client: Client): Promise<Sides> {
  return {
    'schema alone': (await client.collection('typed', { key, schema })) as unknown as Orders,
    'with checks': (await client.collection('typed-checked', { key, schema, checks })) as unknown as Orders,
  };
}

async function shapeSides(client: Client): Promise<Sides> {
  await client.collection('shaped', { key, schema, checks });
  return { 'no rule': await client.collection('unshaped', { key }), 'with rules': await client.collection('shaped') };
}

/** A reference needs an index of the children, so the baseline has that index too. The last side shows its cost. */
async function referenceSides(client: Client): Promise<Sides> {
  const references = { customer: ref('customers', { id: 'customerId' }) };
  return {
    'index alone': await client.collection('orders-indexed', { key, indexes }),
    'index and reference': await client.collection('orders-referring', { key, indexes, references }),
    neither: await client.collection('orders-plain', { key }),
  };
}

function orderOf(customerId: number): z.infer<typeof schema> {
  return { id: randomUUID(), customerId, status: 'open', cents: 1_999, placedAt: new Date(), note: 'x'.repeat(150) };
}

function load(collection: Orders, count: number, recordAt: (at: number) => Record<string, unknown>): Promise<void> {
  const batchOf = (batch: number): Record<string, unknown>[] =>
    Array.from({ length: FILL_BATCH }, (_, at) => recordAt(batch * FILL_BATCH + at));
  return fill(count / FILL_BATCH, (batch) => collection.insertMany(batchOf(batch)), 3);
}
