/// <reference lib="esnext.temporal" />
import { compare, Decimal, definePipeline } from 'synod/jobs';

const [money, one, lastDay] = ['decimal(15,2)', Decimal.from('1.00'), Temporal.PlainDate.from('1998-09-02')] as const;
const amounts = { quantity: money, price: money, discount: money, tax: money } as const;
export default definePipeline({ params: { items: 'lineitem.csv', output: 'q1' } }, ({ read, params }) => {
  read({ files: params.items, columns: { flag: 'string', status: 'string', shipped: 'date', ...amounts } })
    .filter((i) => compare(i.shipped, lastDay) <= 0)
    .groupBy((i) => [i.flag, i.status])
    .aggregate(({ sum, avg, count }) => ({
      quantity: sum((i) => i.quantity),
      price: sum((i) => i.price),
      discounted: sum((i) => i.price.times(one.minus(i.discount))),
      charge: sum((i) => i.price.times(one.minus(i.discount)).times(one.plus(i.tax))),
      meanQuantity: avg((i) => i.quantity), meanPrice: avg((i) => i.price), meanDiscount: avg((i) => i.discount),
      items: count(),
    }))
    .write({ folder: params.output });
});
