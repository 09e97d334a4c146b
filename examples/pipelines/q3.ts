/// <reference lib="esnext.temporal" />
import { compare, Decimal, definePipeline } from 'synod/jobs';

const [money, one, day] = ['decimal(15,2)', Decimal.from('1.00'), Temporal.PlainDate.from('1995-03-15')] as const;
const params = { customers: 'customer.csv', orders: 'orders.csv', items: 'lineitem.csv', output: 'q3' };
export default definePipeline({ params }, ({ read, params: { customers, orders, items, output } }) => {
  const people = read({ files: customers, columns: { id: 'integer', segment: 'string' } });
  const builders = people.filter((c) => c.segment === 'BUILDING');
  const open = read({ files: orders, columns: { id: 'integer', customer: 'integer', placed: 'date', rank: 'integer' } })
    .filter((o) => compare(o.placed, day) < 0)
    .join(builders, (o) => o.customer, (c) => c.id);
  read({ files: items, columns: { order: 'integer', shipped: 'date', price: money, discount: money } })
    .filter((i) => compare(i.shipped, day) > 0)
    .map((i) => ({ order: i.order, revenue: i.price.times(one.minus(i.discount)) }))
    .join(open, (i) => i.order, ([o]) => o.id)
    .groupBy(([, [o]]) => [o.id, o.placed, o.rank])
    .aggregate(({ sum }) => ({ revenue: sum(([i]) => i.revenue) }))
    .top(10, ({ key: [, placed], revenue }) => [revenue.negated(), placed])
    .write({ folder: output });
});
