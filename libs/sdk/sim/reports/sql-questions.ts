// A random shop, and random questions about it. Each question exists as a call of the SDK and as a statement of SQLite.
import { type AnyRecord, type Collection, countOf, gte, many, one, type Relation } from '@synod/sdk';
import type { Draws } from '@synod/simulation';
import { flattened, PERIODS, randomOrder, randomTime } from './random-reports';

export type Table = 'customers' | 'orders' | 'products';
export type Shop = Record<Table, Collection>;

export interface Question {
  /** Statement that prints the answer as one line of JSON. */
  readonly sql: string;
  /** @param reads gives the collection in a transaction, or as it is */
  readonly ask: (reads: (table: Table) => Pick<ReturnType<Collection['in']>, 'find'>) => Promise<unknown>;
}

interface Link {
  readonly to: Table;
  readonly on: Record<string, string>;
  /** Condition on the related row `$r` and the parent `$p`, if it is not the equality of the fields in `on`. */
  readonly sql?: string;
}

/** Rules of Europe/Berlin since 1996, for the variable TZ. They need no files, and owe nothing to ICU. */
export const BERLIN = 'CET-1CEST,M3.5.0,M10.5.0/3';
export const INDEXES: Record<Table, Record<string, string[]>> = {
  customers: { byReferrer: ['referrer'], byShop: ['shop', 'rank'] },
  orders: { byCustomer: ['customer'], byRank: ['customer', 'rank'], byShop: ['shop', 'customer'] },
  products: { byName: ['name'] },
};

const LINKS: Record<Table, readonly Link[]> = {
  customers: [
    { to: 'orders', on: { customer: 'id' } },
    { to: 'orders', on: { shop: 'shop', customer: 'id' } },
    { to: 'customers', on: { id: 'referrer' } },
    { to: 'customers', on: { referrer: 'referrer' } },
  ],
  orders: [
    { to: 'customers', on: { id: 'customer' } },
    { to: 'customers', on: { shop: 'shop', rank: 'rank' } },
    {
      to: 'products',
      on: { name: 'lines.product' },
      sql: '$r.name IN (SELECT product FROM lines WHERE owner = $p.id)',
    },
  ],
  products: [
    {
      to: 'orders',
      on: { 'lines.product': 'name' },
      sql: '$r.id IN (SELECT owner FROM lines WHERE product = $p.name)',
    },
  ],
};

/** Returns records whose references may be null, or name nobody. */
export function randomShop(draws: Draws): Record<Table, AnyRecord[]> {
  const below = (bound: number): number | null => (draws.chance(1, 6) ? null : draws.below(bound));
  // SQLite knows local time only from 1970 to 2037.
  const recent = (): Date => new Date(Math.max(Date.UTC(2000, 0), randomTime(draws).getTime()));
  return {
    customers: Array.from({ length: 12 }, (_, id) => ({
      id,
      rank: below(4),
      shop: draws.pick(['a', 'b']),
      referrer: below(14),
    })),
    orders: Array.from({ length: 40 }, (_, id) => ({
      ...randomOrder(draws, id),
      rank: below(4),
      customer: below(14),
      paidAt: recent(),
    })),
    products: ['ink', 'pen', 'pin', 'pen'].map((name, id) => ({ id, rank: below(4), name })),
  };
}

/** Returns the statements that create the tables. The lines of the orders become a table of their own. */
export function tablesOf(records: Record<Table, AnyRecord[]>): string[] {
  const lines = records.orders.flatMap((order) =>
    (order['lines'] as AnyRecord[]).map((line) => ({ ...line, owner: order['id'] })),
  );
  return Object.entries({ ...records, lines }).map(([table, rows]) => {
    const columns = Object.keys(rows[0] ?? {}).map((name) => `json_extract(value, '$.${name}') AS ${name}`);
    return `CREATE TABLE ${table} AS SELECT ${columns.join()} FROM json_each('${JSON.stringify(rows)}')`;
  });
}

export function randomJoin(draws: Draws, shop: Shop): Question {
  const table = draws.pick(['customers', 'orders', 'products'] as const);
  const { options, select, order } = randomRows(draws, shop, table, 0);
  const page = { skip: draws.below(4), limit: 1 + draws.below(12) };
  return {
    sql: arrayOf(`${select} ${order} LIMIT ${page.limit} OFFSET ${page.skip}`),
    ask: async (reads) => (await reads(table).find({}, options).page(page)).records,
  };
}

export function randomTotals(draws: Draws): Question {
  const isOfLines = draws.chance(1, 2);
  const [field, column] = isOfLines ? ['lines.price', 'price'] : ['fee', 'fee'];
  const groups = [
    randomPeriod(draws),
    { field: 'shop', by: 'shop', sql: 'shop' },
    ...(isOfLines ? [{ field: 'lines.product', by: 'lines.product', sql: 'product' }] : []),
  ].filter(() => draws.chance(2, 3));
  // SQLite adds doubles, which is exact for whole cents. It prints 15 digits, unless `quote` asks for all.
  const cents = `total(round(100 * ${column}))`;
  const measures = Object.entries({
    count: 'count(*)',
    [`sum.${field}`]: `${cents} / 100`,
    [`avg.${field}`]: `${cents} / (100 * count(${column}))`,
    [`min.${field}`]: `min(${column})`,
    [`max.${field}`]: `max(${column})`,
    [`distinct.${field}`]: `count(DISTINCT ${column})`,
  });
  const values = [
    ...groups.map((group) => `'group.${group.field}', ${group.sql}`),
    ...measures.map(([name, sql]) => `'${name}', json(lower(quote(${sql})))`),
  ];
  const keys = groups.map(({ sql }) => sql);
  const [[sorted, sortedSql], direction] = [draws.pick(measures), draws.pick(['asc', 'desc'])];
  const [first, limit] = [draws.below(14), draws.pick([3, 1_000])];
  const options: AnyRecord = {
    each: isOfLines ? 'lines' : undefined,
    by: groups.map(({ by }) => by),
    sum: [field],
    avg: [field],
    min: [field],
    max: [field],
    distinct: [field],
    sort: { [sorted]: direction },
    limit,
  };
  return {
    sql: arrayOf(
      `SELECT json_object(${values.join()}) AS item FROM orders ${isOfLines ? 'JOIN lines ON owner = id' : ''} WHERE customer >= ${first} ` +
        (keys.length === 0
          ? ''
          : `GROUP BY ${keys.join()} ORDER BY ${sortedSql} ${direction}, ${keys.join()} LIMIT ${limit}`),
    ),
    ask: async (reads) =>
      (
        await reads('orders')
          .find({ customer: gte(first) })
          .aggregate(options)
      ).map(flattened),
  };
}

function randomPeriod(draws: Draws): { field: string; by: unknown; sql: string } {
  const [field, zone, shift] = draws.pick([
    ['paidAt', 'Europe/Berlin', 'localtime'],
    ['at', '-03:30', '-210 minutes'],
    ['at', 'UTC', '+0 minutes'],
  ] as const);
  const day = `date(substr(${field}, 1, 19), '${shift}')`;
  const thursday = `${day}, '-3 days', 'weekday 4'`;
  const week = `strftime('%Y-W', ${thursday}) || printf('%02d', (strftime('%j', ${thursday}) + 6) / 7)`;
  const unit = draws.pick(['day', 'week', 'month', 'year'] as const);
  return {
    field,
    by: PERIODS[unit](field, zone),
    sql: { day, week, month: `substr(${day}, 1, 7)`, year: `substr(${day}, 1, 4)` }[unit],
  };
}

/** Draws the order and the relations of a table's rows. In SQL, the table is named by its depth, as in `t0`. */
function randomRows(
  draws: Draws,
  shop: Shop,
  table: Table,
  depth: number,
): { options: AnyRecord; select: string; order: string } {
  const sort = draws.pick([['id'], ['rank', 'id']]).map((field) => [field, draws.pick(['asc', 'desc'])] as const);
  const length = depth === 0 ? 1 + draws.below(3) : draws.below(4 - depth);
  const relations = Array.from({ length }, () => randomRelation(draws, shop, draws.pick(LINKS[table]), depth + 1));
  const include = Object.fromEntries(relations.map(({ relation }, at) => [`r${at}`, relation]));
  const values = [`'id', id`, ...relations.map(({ sql }, at) => `'r${at}', json((${sql}))`)];
  return {
    options: { select: ['id'], sort: Object.fromEntries(sort), include },
    select: `SELECT json_object(${values.join()}) AS item FROM ${table} t${depth}`,
    order: `ORDER BY ${sort.map((pair) => pair.join(' ')).join()}`,
  };
}

function randomRelation(
  draws: Draws,
  shop: Shop,
  { to, on, sql }: Link,
  depth: number,
): { relation: Relation; sql: string } {
  const tests = sql === undefined ? Object.entries(on).map(([own, parent]) => `$r.${own} = $p.${parent}`) : [sql];
  const rank = draws.chance(1, 3) ? draws.below(4) : undefined;
  if (rank !== undefined) tests.push(`$r.rank >= ${rank}`);
  const where = rank === undefined ? {} : { where: { rank: gte(rank) } };
  const filter = `WHERE ${tests
    .join(' AND ')
    .replaceAll('$r', `t${depth}`)
    .replaceAll('$p', `t${depth - 1}`)}`;
  const limit = draws.chance(1, 2) ? 1 + draws.below(3) : undefined;
  if (draws.chance(1, 3))
    return {
      relation: countOf(shop[to], on, { ...where, limit }),
      sql: `SELECT count(*) FROM (SELECT 1 FROM ${to} t${depth} ${filter} LIMIT ${limit ?? -1})`,
    };
  const { options, select, order } = randomRows(draws, shop, to, depth);
  const rows = `${select} ${filter} ${order}`;
  if (draws.chance(1, 2)) return { relation: one(shop[to], on, { ...options, ...where }), sql: `${rows} LIMIT 1` };
  return {
    relation: many(shop[to], on, { ...options, ...where, limit }),
    sql: arrayOf(`${rows} LIMIT ${limit ?? -1}`),
  };
}

function arrayOf(select: string): string {
  return `SELECT json_group_array(json(item)) FROM (${select})`;
}
