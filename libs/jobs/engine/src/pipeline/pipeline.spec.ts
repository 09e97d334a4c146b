import { definePipeline } from '../api/pipeline';
import { runLocal } from '../local/run-local';

type Order = { id: number; customer: number; cents: number; at: Date };
type Customer = { id: number; country: string };

const day = (date: number) => new Date(Date.UTC(2026, 0, date));

it('a report joins totals with customers, and ranks them for each country', async () => {
  const report = definePipeline(({ read, time }) => {
    const totals = read<Order>({ collection: 'orders' })
      .filter((order) => order.at < time)
      .groupBy((order) => order.customer)
      .aggregate(({ sum, max }) => ({ cents: sum((order) => order.cents), last: max((order) => order.at) }))
      .join(
        read<Customer>({ collection: 'customers' }),
        (total) => total.key,
        (customer) => customer.id,
      )
      .map(([{ cents, last }, customer]) => ({ ...customer, cents, last }));
    totals.write({ collection: 'report' });
    totals
      .groupBy((total) => total.country)
      .top(1, (total) => -total.cents)
      .write({ folder: 'top/{time}', format: 'jsonl' });
  });
  const orders = [
    [9, 5, 1],
    [10, 7, 2],
    [9, 4, 3],
    [100, 1, 4],
    [100, 50, 9],
  ].map(([customer, cents, date], id) => ({ id, customer, cents, at: day(date!) }));
  const customers = [
    { id: 9, country: 'no' },
    { id: 10, country: 'no' },
    { id: 100, country: 'de' },
    { id: 2, country: 'fr' },
  ];
  const { outputs } = await runLocal(report, { orders, customers }, { time: day(5) });
  const [nine, ten, hundred] = [
    { id: 9, country: 'no', cents: 9, last: day(3) },
    { id: 10, country: 'no', cents: 7, last: day(2) },
    { id: 100, country: 'de', cents: 1, last: day(4) },
  ];
  expect(outputs).toEqual({ report: [nine, ten, hundred], 'top/{time}': [hundred, nine] });
});
