import { definePipeline } from 'synod/jobs';

export default definePipeline({ params: { sales: 'sales.csv', output: 'top-ten' } }, ({ read, params }) => {
  read({ files: params.sales, columns: { city: 'string', product: 'integer', cents: 'integer' } })
    .groupBy((sale) => [sale.city, sale.product])
    .aggregate(({ sum }) => ({ cents: sum((sale) => sale.cents) }))
    .map(({ key: [city, product], cents }) => ({ city, product, cents }))
    .groupBy((total) => total.city)
    .top(10, (total) => [-total.cents, total.product])
    .write({ folder: params.output });
});
