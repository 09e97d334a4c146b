// A program that compiles with the types of release 0.5.0, and so must compile with every later release. It never runs.
import {
  type AggregateOptions,
  allOf,
  asc,
  type Collection,
  connectLazily,
  countOf,
  dayOf,
  type DerivedFields,
  type DerivedInput,
  type DerivedRecord,
  desc,
  type EachPath,
  type FieldCondition,
  type FieldOrder,
  type FieldPath,
  type GroupTotals,
  gt,
  hasWords,
  type IncludeOptions,
  type IncludingRecord,
  type InvalidRecord,
  type LazySynod,
  many,
  monthOf,
  not,
  type ObjectElement,
  one,
  type OrderOptions,
  type Period,
  type PeriodField,
  type Query,
  type RecordCondition,
  recordType,
  type RelatedCollection,
  type Relation,
  type RelationFields,
  type RelationOptions,
  type RelationPlan,
  type Relations,
  some,
  type StageProgress,
  type Story,
  type Synod,
  weekOf,
  type WordOptions,
} from 'synod';
import {
  type Aggregate,
  type Aggregators,
  definePipeline,
  type Groups,
  gte,
  type InputColumnType,
  type LocalPipelineOptions,
  type LocalPipelineResult,
  type MatchingKey,
  type Pipeline,
  type PipelineContext,
  type PipelineOutput,
  type RowKey,
  type RowOf,
  type Rows,
  runLocal,
} from 'synod/jobs';

interface Customer {
  id: string;
  name: string;
  city: string | null;
}

interface Line {
  item: string;
  cents: number;
}

interface Order {
  id: number;
  customerId: string;
  title: string;
  note: string;
  at: Date;
  paidAt: Date | null;
  lines: Line[];
  total: number;
}

type Customers = Collection<Customer, readonly ['id']>;
type Orders = Collection<Order, readonly ['id']>;

/** Returns true for two types that are assignable to each other, unless the first is `any`. */
declare function typeOf<A>(value: A): { is<B>(): 0 extends 1 & A ? false : [A, B] extends [B, A] ? true : false };

const totalOf = ({ lines }: Pick<Order, 'lines'>): number => lines.reduce((sum, { cents }) => sum + cents, 0);
const LAST: OrderOptions = { ignoreCase: true, nulls: 'last' };

export async function derived(synod: Synod, order: Omit<Order, 'total'>): Promise<void> {
  const orders = await synod.collection('orders', {
    schema: recordType<Order>(),
    key: ['id'],
    indexes: { byTotal: ['total'] },
    derive: (given, before) => ({ total: before?.paidAt ? before.total : totalOf(given) }),
  });
  typeOf(await orders.insert(order)).is<Order>() satisfies true;
  await synod.transaction(async (tx) => {
    await orders.in(tx).put(order);
    (await orders.in(tx).find({ total: 0 }, { index: 'byTotal' }).updateMany({ note: '' })).changed satisfies number;
    await orders.in(tx).find({ note: 'void' }).deleteMany();
  });
  ({ total: 1 }) satisfies DerivedFields<Order>;
  order satisfies DerivedInput<Order, { total: number }>;
  ({ ...order, total: 1 }) satisfies DerivedRecord<Order, { total: number }>;
  (await orders.check()).invalid satisfies readonly InvalidRecord[] | undefined;

  const notes = await synod.collection('notes', { key: ['id'], derive: (note) => ({ isEmpty: note['text'] === '' }) });
  typeOf((await notes.insert({ id: 1, text: '' })).isEmpty).is<boolean>() satisfies true;
}

export async function lazily(order: Omit<Order, 'total'>): Promise<void> {
  const synod: LazySynod = connectLazily({ name: 'shop' });
  synod satisfies Synod;
  const customers = synod.lazyCollection('customers', { schema: recordType<Customer>(), key: ['id'] });
  typeOf(await customers.get({ id: 'a' })).is<Customer | undefined>() satisfies true;
  const orders = synod.lazyCollection('orders', {
    schema: recordType<Order>(),
    key: ['id'],
    derive: (given) => ({ total: totalOf(given) }),
  });
  typeOf(await synod.trace('order-1', () => orders.insert(order))).is<Order>() satisfies true;
  (await synod.story('order-1')) satisfies Story;
  synod.lazyCollection('any') satisfies Collection;
}

export async function wordsAndDirections(synod: Synod, text: string): Promise<void> {
  const orders = await synod.collection('orders', {
    schema: recordType<Order>(),
    key: ['id'],
    indexes: {
      byText: { words: ['title', 'note'] },
      byCustomerText: { fields: ['customerId'], words: ['title'], where: { lines: some({ cents: gt(0) }) } },
      byTitle: [asc('title', LAST), desc('at')],
      byItem: { fields: ['lines.item', desc('lines.cents')] },
    },
  });
  const typing: WordOptions = { prefix: true };
  const line: FieldCondition<never, ObjectElement<Order, 'lines'>> = some({ item: hasWords(text), cents: gt(5) });
  const anywhere: RecordCondition<Order> = hasWords(text, { ...typing, fields: ['title', 'note'] });
  const found = orders.find(allOf(anywhere, not({ lines: line }), { title: hasWords(text, typing) }), {
    sort: { title: asc(LAST), paidAt: desc({ nulls: 'first' }), id: 'desc' },
    index: 'byText',
  });
  typeOf((await found.page({ skip: 20 })).records).is<Order[]>() satisfies true;
  desc('at') satisfies FieldOrder<'at'>;
  asc() satisfies FieldOrder;
  'lines.item' satisfies FieldPath<Order>;
}

/** Generic helper, as a library has it. */
export function relatedTo<T>(
  related: RelatedCollection<T>,
  on: RelationFields<T, object>,
  options: RelationOptions<T>,
): Relation<T[]> {
  return many(related, on, options);
}

export async function relations(customers: Customers, orders: Orders): Promise<void> {
  const customer: Relation<Customer | null, 'customerId'> = one(customers, { id: 'customerId' });
  const include = { customer } satisfies Relations<Order>;
  const options: IncludeOptions<typeof include> = { include };
  orders.find({}, options) satisfies Query<Order & { customer: Customer | null }, Order, Order>;
  const order = await orders.findOne({ id: 1 }, { include });
  typeOf(order).is<(Order & { customer: Customer | null }) | undefined>() satisfies true;
  order satisfies IncludingRecord<Order, typeof include> | undefined;

  const latest = many(orders, { customerId: 'id' }, { sort: { at: 'desc' }, limit: 3, select: ['id'], include });
  const unpaid = countOf(orders, { customerId: 'id' }, { where: { paidAt: null } });
  const query = customers.find({}, { select: ['name'], include: { latest, unpaid } });
  type Shown = { name: string; latest: { id: number; customer: Customer | null }[]; unpaid: number };
  typeOf(await query.toArray()).is<Shown[]>() satisfies true;
  (await query.explain()).include?.['latest'] satisfies RelationPlan | undefined;
}

export async function reports(query: Query<Order>): Promise<void> {
  const month: Period<'at'> = monthOf('at', 'Asia/Shanghai');
  const options: AggregateOptions<'lines.item' | typeof month, 'lines.cents', never, never, 'lines.cents', 'lines'> = {
    each: 'lines',
    by: ['lines.item', month],
    sum: ['lines.cents'],
    avg: ['lines.cents'],
    sort: { 'group.at': 'asc', 'sum.lines.cents': 'desc', count: 'desc' },
    limit: 10,
  };
  for (const total of await query.aggregate(options)) {
    total satisfies GroupTotals<Order, 'lines.item', 'lines.cents', never, never, 'lines.cents', 'at'>;
    total satisfies { group: { at: string }; sum: { 'lines.cents': number }; avg: { 'lines.cents': number | null } };
  }
  for (const { group } of await query.aggregate({ by: [dayOf('paidAt'), weekOf('at', '+08:00')] }))
    typeOf(group).is<{ paidAt: string | null; at: string }>() satisfies true;
  'lines' satisfies EachPath<Order>;
  'at' satisfies PeriodField<typeof month>;
}

const VISIT = { customer: 'string', at: 'timestamp', bytes: 'bigint', rating: 'number?' } as const;
VISIT satisfies Record<string, InputColumnType>;
type Visit = RowOf<typeof VISIT>;

/** Generic helper, as a library has it. */
function countsBy<T>(rows: Rows<T>, key: (row: T) => string): Rows<{ key: string; rows: number }> {
  const groups: Groups<string, T> = rows.groupBy(key);
  return groups.aggregate(({ count }: Aggregators<T>) => ({ rows: count() satisfies Aggregate<number> }));
}

function visits({ read }: Pick<PipelineContext, 'read'>): void {
  const all = read({ files: 'visits/*.csv', columns: VISIT });
  all satisfies Rows<Visit>;
  all.map((row) => {
    return typeOf(row).is<{ customer: string; at: Date; bytes: bigint; rating: number | null }>() satisfies true;
  });
  all
    .groupBy((visit) => [visit.customer, visit.at])
    .aggregate(({ sum, avg, max }) => ({
      bytes: sum((visit) => visit.bytes),
      rating: avg((visit) => visit.rating),
      last: max((visit) => visit.at),
    }))
    .map((row) => {
      typeOf(row).is<{ key: [string, Date]; bytes: bigint; rating: number | null; last: Date }>() satisfies true;
      return { key: row.key[0], value: row.bytes };
    })
    .write({ store: 'bytes/' });
  all.aggregate(({ min }) => ({ first: min((visit) => visit.at) })) satisfies Rows<{ first: Date | null }>;
  all.filter((visit): visit is Visit & { rating: number } => visit.rating !== null).top(3, (visit) => -visit.rating);
  all
    .groupBy((visit) => visit.customer)
    .sorted(
      (visit): RowKey => visit.at,
      (rows, customer) => [`${customer} ${[...rows].length}`],
    )
    .union(read({ files: 'more.txt', format: 'text' }))
    .distinct()
    .write({ folder: 'lines', format: 'text' });
  read<number>({ store: 'limits/' }) satisfies Rows<{ key: string; value: number }>;
  1n satisfies MatchingKey<number>;
}

export const ranking = definePipeline({ params: { count: 10 }, onError: 'skip' }, ({ read, sql, params, time }) => {
  visits({ read });
  const orders = read<Order>({ collection: 'orders', where: { at: gte(time) } });
  const customers = read<Customer>({ collection: 'customers' });
  const [ofOrder, ofCustomer] = [(order: Order): string => order.customerId, ({ id }: Customer): string => id];
  orders.join(customers, ofOrder, ofCustomer) satisfies Rows<[Order, Customer]>;
  orders
    .leftJoin(customers, ofOrder, ofCustomer)
    .map((pair) => typeOf(pair).is<[Order, Customer | null]>() satisfies true);
  const table: PipelineOutput<{ key: string; rows: number }> = {
    folder: 'items-{time}',
    format: 'parquet',
    columns: { key: 'string', rows: 'integer' },
  };
  const lines = orders.flatMap((order) => order.lines);
  countsBy(lines, (line) => line.item)
    .top(params.count, (item) => -item.rows)
    .write(table);

  const text = 'select city, count(*) as orders from orders join customers c on c.id = customerId where at < $time';
  sql<{ city: string; orders: number }>({ orders, customers }, `${text} group by city`, { time })
    .filter((row) => row.orders > 1)
    .write({ folder: 'cities', format: 'csv', columns: ['city', 'orders'] });
  const untyped = sql({ lines }, 'select * from lines');
  typeOf(untyped).is<Rows<Record<string, unknown>>>() satisfies true;
  untyped.write({ collection: 'lines' });
});

export async function run(synod: Synod, order: Order): Promise<void> {
  ranking satisfies Pipeline<{ count: number }>;
  const options: LocalPipelineOptions<{ count: number }> = { params: { count: 3 }, time: new Date() };
  typeOf(await runLocal(ranking, { orders: [order] }, options)).is<LocalPipelineResult>() satisfies true;
  const job = await synod.jobs.run('ranking.ts', { params: { count: 3 }, time: new Date(), requestId: 'a' });
  (await job.done()).stages satisfies readonly StageProgress[] | undefined;
}
