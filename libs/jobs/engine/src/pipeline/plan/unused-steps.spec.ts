import { definePipeline, type PipelineContext, type PipelineOptions, type Rows } from '../../api/pipeline';
import { runLocal } from '../../local/run-local';

type Order = { tenant: string };
type Aside = (orders: Rows<Order>, read: PipelineContext['read']) => unknown;

const ORDERS = [{ tenant: 'a' }, { tenant: 'b' }];
const tenantOf = ({ tenant }: Order): string => tenant;

/** Runs a pipeline that writes all orders, and discards the result of `aside`. */
async function exported(aside: Aside, options: PipelineOptions = {}): Promise<unknown> {
  const pipeline = definePipeline(options, ({ read }) => {
    const orders = read<Order>({ collection: 'orders' });
    aside(orders, read);
    orders.write({ folder: 'out' });
  });
  return (await runLocal(pipeline, { orders: ORDERS })).outputs['out'];
}

it.each<[string, Aside]>([
  ['filter', (orders) => orders.filter(({ tenant }) => tenant === 'a')],
  ['map', (orders) => orders.map(tenantOf).distinct()],
  ['join', (orders, read) => read<Order>({ collection: 'orders' }).join(orders, tenantOf, tenantOf)],
  ['groupBy', (orders) => orders.groupBy(tenantOf)],
  ['top', (orders) => orders.groupBy(tenantOf).top(1, tenantOf)],
])('a discarded result of %s is refused with its line, unless the pipeline allows it', async (method, aside) => {
  await expect(exported(aside)).rejects.toThrow(
    new RegExp(`result of ${method} leads to no write.*unused-steps\\.spec\\.ts:\\d+`),
  );
  expect(await exported(aside, { allowUnusedSteps: true })).toEqual(ORDERS);
});

it('an input that no output needs is no mistake', async () => {
  expect(await exported((_, read) => read({ collection: 'orders' }).distinct())).toEqual(ORDERS);
});
