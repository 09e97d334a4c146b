// A program that compiles with the types of release 0.4.0, and so must compile with every later release. It never runs.
import {
  type AggregateOptions,
  allOf,
  anyOf,
  between,
  type CaseOptions,
  type Collection,
  type CollectionInfo,
  type Comparison,
  type ConditionOptions,
  connect,
  contains,
  type CounterEntry,
  endsWith,
  equals,
  type FieldCondition,
  type FieldConditions,
  type FieldName,
  type FindOptions,
  type GroupTotals,
  gt,
  gte,
  type IndexDeclaration,
  type JobCollection,
  type JobQuery,
  type KeyArgument,
  lt,
  lte,
  not,
  type NumberPath,
  oneOf,
  type Operator,
  type Query,
  type QueryPath,
  type QueryPlan,
  type QueryValue,
  type RecordAmounts,
  type RecordCondition,
  type RecordPage,
  type RecordReads,
  recordType,
  type SelectedRecord,
  startsWith,
  type Synod,
  type UniqueValues,
  type UpdateManyOptions,
  type WithoutKey,
} from 'synod';
import { defineJob, gte as atLeast } from 'synod/jobs';
import { shareCluster, type TestCluster, testNamespace, type TestNamespace } from 'synod/testing';

interface Order {
  id: number;
  code: string;
  status: 'new' | 'paid';
  owner: string | null;
  count: number;
  cents: bigint;
  at: Date;
  address?: { zip: string };
  lines: { price: number }[];
}

const ORDERS = {
  schema: recordType<Order>(),
  key: ['id'],
  indexes: {
    byStatus: ['status', 'at'],
    byCode: { fields: ['code'], unique: true, ignoreCase: true, where: { status: 'new' } },
  },
} as const;
type Key = typeof ORDERS.key;
type Indexes = typeof ORDERS.indexes;
type Orders = Collection<Order, Key, Indexes>;

/** Generic helpers, as a library has them. */
export class Repository<T, K extends readonly string[], I> {
  constructor(private readonly records: Collection<T, K, I>) {}

  list(condition: RecordCondition<T>, options?: FindOptions<T, I>): Promise<RecordPage<T>> {
    return this.records.find(condition, options).page();
  }

  one(values: UniqueValues<T, K, I>): Promise<T | undefined> {
    return this.records.findOne(values);
  }

  add(key: KeyArgument<T, K>, amounts: RecordAmounts<T, K>, options?: ConditionOptions<T>): Promise<T> {
    return this.records.increment(key, amounts, options);
  }

  save(key: KeyArgument<T, K>, fields: WithoutKey<T, K>): Promise<T> {
    return this.records.upsert(key, () => fields);
  }
}

export function countIn<T, K extends readonly string[], I>(
  from: RecordReads<T, K, I>,
  condition: RecordCondition<T>,
): Promise<number> {
  return from.find(condition).count();
}

export function totalsBy<T, By extends QueryPath<T>>(
  query: Query<T>,
  options: AggregateOptions<By, never, never, never>,
): Promise<GroupTotals<T, By, never, never, never>[]> {
  return query.aggregate(options);
}

function search(text: string, owner?: string): RecordCondition<Order> {
  const anyCase: CaseOptions = { ignoreCase: true };
  const recent: Comparison<Date> = gte(new Date());
  const known: Operator<Order['status']> = oneOf(['new', 'paid']);
  const code: FieldCondition<string> = anyOf(startsWith(text, anyCase), endsWith(text), contains(text), equals(text));
  const fields: FieldConditions<Order> = { code, status: known, at: recent, ...(owner !== undefined && { owner }) };
  return allOf(fields, not({ owner: null }), anyOf({ cents: between(1n, 9n) }, { 'lines.price': allOf(gt(1), lt(9)) }));
}

export async function read(orders: Orders): Promise<void> {
  const query = orders.find(search('a'), { sort: { at: 'desc' }, index: 'byStatus', scan: true });
  query satisfies Query<Order>;
  const { previous } = await query.page({ limit: 20 });
  (await query.page({ before: previous })) satisfies RecordPage<Order>;
  (await query.explain()) satisfies QueryPlan;
  query.liveCount({ limit: 100 }) satisfies AsyncIterable<number>;

  const short = await orders.find({ count: lte(3) }, { select: ['id', 'code'] }).toArray();
  short satisfies SelectedRecord<Order, 'id' | 'code'>[];
  short satisfies { id: number; code: string }[];
  for (const total of await query.aggregate({ by: ['status'], sum: ['count', 'cents'], min: ['at'], max: ['code'] })) {
    total satisfies { group: { status: Order['status'] }; count: number; min: { at: Date | null } };
    total satisfies { sum: { count: number; cents: bigint | number }; max: { code: string | null } };
  }
  (await totalsBy(query, { by: ['owner'] })) satisfies { group: { owner: string | null } }[];
  (await orders.findOne({ code: 'a' })) satisfies Order | undefined;
  (await orders.getMany([{ id: 1 }, { id: 2 }])) satisfies (Order | undefined)[];
  'address' satisfies FieldName<Order>;
  'lines.price' satisfies QueryPath<Order, number>;
  'cents' satisfies NumberPath<Order, bigint>;
  null satisfies QueryValue<Order, 'address.zip'>;
}

export async function write(synod: Synod, order: Order): Promise<void> {
  const orders: Orders = await synod.collection('orders', ORDERS);
  (await orders.insertMany([order], { ttlMs: 1_000 })) satisfies Order[];
  await orders.update({ id: 1 }, { status: 'paid' }, { if: { status: 'new' } });
  await orders.find({ status: 'new' }).updateMany((each) => each, { concurrency: 4 } satisfies UpdateManyOptions);
  await new Repository(orders).add({ id: 1 }, { count: -1, cents: 5n }, { if: { count: gte(1) } });
  await synod.transaction(async (tx) => {
    await orders.in(tx).upsert({ id: 1 }, (stored) => stored ?? order);
    if ((await countIn(orders.in(tx), { owner: 'ada' })) > 1) await orders.in(tx).delete(order, { if: { count: 0 } });
  });

  const byOwner: IndexDeclaration<'owner', RecordCondition<Order>> = { fields: ['owner'], where: { count: gt(0) } };
  const typed = await synod.collection<Order>('typed', { key: ['id'], indexes: { byOwner } });
  (await typed.increment({ id: 1 }, { count: 1 })) satisfies Order;
  const { key, indexes, restoring }: CollectionInfo = await typed.describe();
  restoring satisfies true | undefined;
  const copy = await synod.collection('copy', {
    key,
    indexes: Object.fromEntries(indexes.map(({ name, state: _state, ...index }) => [name, index])),
  });
  await copy.find({ 'any.field': oneOf([1, 'a']) }).deleteMany();

  const expiresAt = new Date();
  await synod.kv.put('a', 'b', { expiresAt });
  (await synod.kv.renew('a', { expiresAt })) satisfies boolean;
  (await synod.kv.deleteIfExists('a')) satisfies boolean;
  (await synod.kv.incrementEntry('hits', 1, { expiresAt })) satisfies CounterEntry;
}

export const spending = defineJob<Order>({
  input: { collection: 'orders', where: { status: 'paid', at: atLeast(new Date()) } },
  map: ({ data, emit }) => emit(data.code, data.count),
  reduce: 'sum',
  output: { collection: 'spending', fields: ['code', 'count'] },
});

export async function test(): Promise<void> {
  (await shareCluster()) satisfies TestCluster;
  const place: TestNamespace = testNamespace();
  const synod = await connect(place);
  const input: JobQuery = { collection: 'orders', where: { count: gt(0) } };
  const output: JobCollection = { collection: 'spending', fields: ['code', 'count'] };
  await synod.jobs.run('spending.ts', { input, output });
  await connect({ namespace: null, tunnel: true });
}
