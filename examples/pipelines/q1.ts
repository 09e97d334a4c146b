import { definePipeline } from 'synod/jobs';

const amounts = { quantity: 'number', price: 'number', discount: 'number', tax: 'number' } as const;
const lastDay = Date.parse('1998-09-02');
export default definePipeline({ params: { items: 'lineitem.csv', output: 'q1' } }, ({ read, params }) => {
  read({ files: params.items, columns: { flag: 'string', status: 'string', shipped: 'date', ...amounts } })
    .filter((item) => item.shipped.getTime() <= lastDay)
    .groupBy((item) => [item.flag, item.status])
    .aggregate(({ sum, avg, count }) => ({
      quantity: sum((item) => item.quantity),
      price: sum((item) => item.price),
      discounted: sum((item) => item.price * (1 - item.discount)),
      charge: sum((item) => item.price * (1 - item.discount) * (1 + item.tax)),
      meanQuantity: avg((item) => item.quantity),
      meanPrice: avg((item) => item.price),
      meanDiscount: avg((item) => item.discount),
      items: count(),
    }))
    .write({ folder: params.output });
});
