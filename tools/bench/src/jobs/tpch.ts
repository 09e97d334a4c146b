// Tables and queries after TPC-H, with shorter names. The values have the specification's ranges, but not its generator.
import { existsSync } from 'node:fs';
import path from 'node:path';
import type { Peers } from './peers';

/** Number of orders for each byte of the data as text. Scale factor 1 is 1 GB, with four items in the average order. */
const ORDERS_PER_BYTE = 1_500_000 / 1e9;

/** Paths of the Parquet files. */
export type Tables = Readonly<Record<'customers' | 'orders' | 'items', string>>;

export const Q1 = `
  SELECT flag, status, sum(quantity) AS quantity, sum(price) AS price, sum(price * (1 - discount)) AS discounted,
    sum(price * (1 - discount) * (1 + tax)) AS charge, avg(quantity) AS meanQuantity, avg(price) AS meanPrice,
    avg(discount) AS meanDiscount, count(*) AS items
  FROM items WHERE shipped <= DATE '1998-09-02' GROUP BY flag, status ORDER BY flag, status`;

export const Q3 = `
  SELECT orders.id, placed::VARCHAR AS placed, rank, sum(price * (1 - discount)) AS revenue
  FROM customers JOIN orders ON customer = customers.id JOIN items ON "order" = orders.id
  WHERE segment = 'BUILDING' AND placed < DATE '1995-03-15' AND shipped > DATE '1995-03-15'
  GROUP BY ALL ORDER BY revenue DESC, placed LIMIT 10`;

/** Writes the tables on first use. Returns undefined if DuckDB is not installed. */
export async function tpchTables(peers: Peers, folder: string, bytes: number): Promise<Tables | undefined> {
  const orderCount = Math.ceil(bytes * ORDERS_PER_BYTE);
  const customerCount = Math.ceil(orderCount / 10);
  const below = (bound: number, ...seeds: (string | number)[]): string => `(hash(${seeds.join()}) % ${bound})::INT`;
  const placed = `DATE '1992-01-01' + ${below(2_406, 'i', 1)}`;
  const queries: Tables = {
    customers: `
      SELECT i AS id, 'Customer#' || i AS name, md5(i::TEXT) AS address,
        ['AUTOMOBILE', 'BUILDING', 'FURNITURE', 'MACHINERY', 'HOUSEHOLD'][1 + ${below(5, 'i', 2)}] AS segment
      FROM range(${customerCount}) t(i)`,
    orders: `
      SELECT i AS id, ${below(customerCount, 'i', 3)} AS customer, ${placed} AS placed, 0 AS rank,
        'Clerk#' || ${below(1_000, 'i', 4)} AS clerk, md5(i::TEXT) AS comment
      FROM range(${orderCount}) t(i)`,
    items: `
      SELECT *, CASE WHEN shipped > DATE '1995-06-17' THEN 'O' ELSE 'F' END AS status,
        CASE WHEN received > DATE '1995-06-17' THEN 'N' WHEN part % 2 = 0 THEN 'R' ELSE 'A' END AS flag
      FROM (
        SELECT i AS "order", line, ${below(200_000, 'n', 5)} AS part, (1 + ${below(50, 'n', 6)})::DECIMAL(15, 2) AS quantity,
          (quantity * (900 + part % 120_000 / 100))::DECIMAL(15, 2) AS price, (${below(11, 'n', 7)} / 100)::DECIMAL(15, 2) AS discount,
          (${below(9, 'n', 8)} / 100)::DECIMAL(15, 2) AS tax, ${placed} + 1 + ${below(121, 'n', 9)} AS shipped,
          shipped + 1 + ${below(30, 'n', 10)} AS received, md5(n::TEXT)[:26] AS comment
        FROM (SELECT n, n // 7 AS i, n % 7 AS line FROM range(${7 * orderCount}) t(n)) WHERE line <= ${below(7, 'i', 11)})`,
  };
  const fileOf = (name: string): string => path.join(folder, `tpch-${name}.parquet`);
  for (const [name, query] of Object.entries(queries))
    if (!existsSync(fileOf(name)) && !(await peers.writeParquet(query, fileOf(name)))) return undefined;
  return { customers: fileOf('customers'), orders: fileOf('orders'), items: fileOf('items') };
}

/** Returns a query that finds its tables in their files. */
export function overFiles(query: string, tables: Tables): string {
  const views = Object.entries(tables).map(([name, file]) => `${name} AS NOT MATERIALIZED (FROM '${file}')`);
  return `WITH ${views.join()} ${query}`;
}

/**
 * Returns the values of a JSON line, with days for Dates and nine digits of each number, because systems round a sum differently.
 * The factor keeps a sum of cents from lying exactly between two roundings.
 */
export function roundedValues(line: string): string {
  if (line === '') return line;
  const rounded = (value: unknown): unknown =>
    Number.isFinite(Number(value))
      ? (Number(value) * Math.PI).toPrecision(9)
      : String(value).replace('T00:00:00.000Z', '');
  return Object.values(JSON.parse(line) as object)
    .flat()
    .map(rounded)
    .join();
}
