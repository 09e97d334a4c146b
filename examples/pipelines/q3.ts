import { definePipeline } from 'synod/jobs';

const day = Date.parse('1995-03-15');
const params = { customers: 'customer.csv', orders: 'orders.csv', items: 'lineitem.csv', output: 'q3' };
export default definePipeline({ params }, ({ read, params: { customers, orders, items, output } }) => {
  const people = read({ files: customers, columns: { id: 'integer', segment: 'string' } });
  const builders = people.filter((c) => c.segment === 'BUILDING');
  const open = read({ files: orders, columns: { id: 'integer', customer: 'integer', placed: 'date', rank: 'integer' } })
    .filter((o) => o.placed.getTime() < day)
    .join(builders, (o) => o.customer, (c) => c.id);
  read({ files: items, columns: { order: 'integer', shipped: 'date', price: 'number', discount: 'number' } })
    .filter((i) => i.shipped.getTime() > day)
    .map((i) => ({ order: i.order, revenue: i.price * (1 - i.discount) }))
    .join(open, (i) => i.order, ([o]) => o.id)
    .groupBy(([, [o]]) => [o.id, o.placed, o.rank])
    .aggregate(({ sum }) => ({ revenue: sum(([i]) => i.revenue) }))
    .top(10, ({ key: [, placed], revenue }) => [-revenue, placed])
    .write({ folder: output });
});
