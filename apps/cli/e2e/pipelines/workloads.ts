// Inputs of the example pipelines, and their results by plain programs.
import { writeFileSync } from 'node:fs';
import path from 'node:path';

export interface Workload {
  /** Paths of the inputs, by the example's parameter. */
  readonly params: Record<string, string>;
  /** Rows of the output, as JSON has them. Sums of fractions may differ in their last digits. */
  readonly expected: unknown[];
}

const DAY_MS = 86_400_000;

/** Writes the inputs into a folder, and returns the workload of each example by its name. */
export function writeWorkloads(folder: string): Record<string, Workload> {
  let seed = 1;
  const below = (bound: number): number => (seed = (seed * 48_271) % 2_147_483_647) % bound;
  const rows = <T>(count: number, make: (id: number) => T): T[] => Array.from({ length: count }, (_, id) => make(id));
  const day = (first: string, days: number): string =>
    new Date(Date.parse(first) + below(days) * DAY_MS).toISOString().slice(0, 10);
  const csv = (name: string, table: readonly object[]): string => {
    const lines = [Object.keys(table[0]!), ...table.map((row): unknown[] => Object.values(row))];
    writeFileSync(path.join(folder, name), lines.map((cells) => `${cells.join()}\n`).join(''));
    return path.join(folder, name);
  };
  const customers = rows(200, (id) => ({ id, segment: ['BUILDING', 'MACHINERY'][below(2)]! }));
  const orders = rows(2_000, (id) => ({ id, customer: below(200), placed: day('1995-01-01', 120), rank: below(3) }));
  const items = rows(8_000, () => ({
    ...{ order: below(2_000), flag: 'ANR'[below(3)]!, status: 'FO'[below(2)]!, shipped: day('1995-01-01', 1_400) },
    ...{ quantity: 1 + below(50), price: below(1e7) / 100, discount: below(11) / 100, tax: below(9) / 100 },
  }));
  const clicks = rows(5_000, () => ({
    user: below(120),
    at: new Date(1e12 + (below(2e5) - 1e5) * 1_000).toISOString(),
  }));
  const sales = rows(5_000, () => ({
    city: ['Oslo', '北京', 'Ísafjörður'][below(3)]!,
    product: below(150),
    cents: below(20),
  }));
  const links = rows(2_000, () => ({ from: below(300), to: below(1 + below(320)) }));
  const files = {
    customers: csv('customer.csv', customers),
    orders: csv('orders.csv', orders),
    items: csv('lineitem.csv', items),
  };

  const discounted = (item: (typeof items)[number]): number => item.price * (1 - item.discount);
  const q1 = groups(
    items.filter(({ shipped }) => shipped <= '1998-09-02'),
    ({ flag, status }) => flag + status,
  ).map((all) => ({
    key: [all[0]!.flag, all[0]!.status],
    quantity: sum(all, ({ quantity }) => quantity),
    price: sum(all, ({ price }) => price),
    discounted: sum(all, discounted),
    charge: sum(all, (item) => discounted(item) * (1 + item.tax)),
    meanQuantity: sum(all, ({ quantity }) => quantity) / all.length,
    meanPrice: sum(all, ({ price }) => price) / all.length,
    meanDiscount: sum(all, ({ discount }) => discount) / all.length,
    items: all.length,
  }));
  const q3 = groups(
    items.filter(({ shipped }) => shipped > '1995-03-15'),
    ({ order }) => order,
  )
    .map((all) => ({ ...orders[all[0]!.order]!, revenue: sum(all, discounted) }))
    .filter(({ customer, placed }) => placed < '1995-03-15' && customers[customer]!.segment === 'BUILDING')
    .sort((a, b) => b.revenue - a.revenue)
    .slice(0, 10)
    .map(({ id, placed, rank, revenue }) => ({ key: [id, placed, rank], revenue }));
  const topTen = groups(sales, ({ city }) => city).flatMap((all) =>
    groups(all, ({ product }) => product)
      .map((same) => ({ ...same[0]!, cents: sum(same, ({ cents }) => cents) }))
      .sort((a, b) => b.cents - a.cents || a.product - b.product)
      .slice(0, 10),
  );
  return {
    q1: { params: { items: files.items }, expected: q1 },
    q3: { params: files, expected: q3 },
    sessions: { params: { clicks: csv('clicks.csv', clicks) }, expected: sessionsOf(clicks) },
    'top-ten': { params: { sales: csv('sales.csv', sales) }, expected: topTen },
    'page-rank': { params: { links: csv('links.csv', links) }, expected: ranksOf(links) },
  };
}

function sessionsOf(clicks: readonly { user: number; at: string }[]): unknown[] {
  return groups(clicks, ({ user }) => user).flatMap((own) => {
    const times = own.map(({ at }) => at).sort();
    const starts = [...times.keys()].filter(
      (at) => at === 0 || Date.parse(times[at]!) - Date.parse(times[at - 1]!) > 1_800_000,
    );
    return starts.map((first, at) => {
      const next = starts[at + 1] ?? times.length;
      return { user: own[0]!.user, start: times[first], end: times[next - 1], clicks: next - first };
    });
  });
}

function ranksOf(links: readonly { from: number; to: number }[]): unknown[] {
  const pages = groups(links, ({ from }) => from);
  let ranks = new Map(pages.map((own) => [own[0]!.from, 1]));
  for (let round = 0; round < 5; round++) {
    const next = new Map(links.flatMap(({ from, to }) => [from, to].map((page) => [page, 0.15])));
    for (const own of pages)
      for (const { from, to } of own) next.set(to, next.get(to)! + (0.85 * ranks.get(from)!) / own.length);
    ranks = next;
  }
  return [...ranks].map(([key, rank]) => ({ key, rank }));
}

function groups<T>(rows: readonly T[], keyOf: (row: T) => string | number): T[][] {
  const byKey = new Map<unknown, T[]>();
  for (const row of rows) byKey.set(keyOf(row), [...(byKey.get(keyOf(row)) ?? []), row]);
  return [...byKey.values()];
}

function sum<T>(rows: readonly T[], valueOf: (row: T) => number): number {
  return rows.reduce((total, row) => total + valueOf(row), 0);
}
