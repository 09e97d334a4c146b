import { compare, Decimal, definePipeline } from 'synod/jobs';

const money = 'decimal(15,2)';
const amounts = { quantity: money, price: money, discount: money, tax: money } as const;
const lastDay = Temporal.PlainDate.from('1998-09-02');
const one = Decimal.from('1.00');
export default definePipeline({ params: { items: 'lineitem.csv', output: 'q1' } }, ({ read, params }) => {
  read({ files: params.items, columns: { flag: 'string', status: 'string', shipped: 'date', ...amounts } })
    .filter((item) => compare(item.shipped, lastDay) <= 0)
    .groupBy((item) => [item.flag, item.status])
    .aggregate(({ sum, avg, count }) => ({
      quantity: sum((item) => item.quantity),
      price: sum((item) => item.price),
      discounted: sum((item) => item.price.times(one.minus(item.discount))),
      charge: sum((item) => item.price.times(one.minus(item.discount)).times(one.plus(item.tax))),
      meanQuantity: avg((item) => item.quantity),
      meanPrice: avg((item) => item.price),
      meanDiscount: avg((item) => item.discount),
      items: count(),
    }))
    .write({ folder: params.output });
});
