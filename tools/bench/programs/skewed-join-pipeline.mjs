// @ts-check
// Join in which nine of ten items belong to one order. `side` is the side of the items.
import { definePipeline } from 'synod/jobs';

export default definePipeline({ params: { items: '', orders: '', side: '', output: '' } }, ({ read, params }) => {
  const orders = read({ files: params.orders, columns: { id: 'integer', customer: 'integer' } });
  const items = read({ files: params.items, columns: { order: 'integer', part: 'integer', price: 'number' } });
  const keyOf = (/** @type {{ order: number }} */ { order }) => (order % 10 === 0 ? order : 1);
  const pairs =
    params.side === 'left'
      ? items.join(orders, keyOf, (order) => order.id).map(([item]) => item.price)
      : orders.join(items, (order) => order.id, keyOf).map(([, item]) => item.price);
  pairs.aggregate(({ count, sum }) => ({ items: count(), price: sum(Number) })).write({ folder: params.output });
});
