import { placeOfKey } from '@synod/messages';
import { orderSplit } from '@synod/metadata';
import { Layout, RECORDS } from '@synod/records';
import type { Collection } from '@synod/sdk';
import { onCluster, type TestProcess } from '@synod/simulator';

export const INDEXES = { bySeat: { fields: ['seat'], unique: true } } as const;

/** Declares the collection `stock`. In the layout `split`, its records lie apart from their index. */
export async function open({ synod, asOperator, sleep }: TestProcess, layout = 'whole'): Promise<Collection> {
  await synod.collection('stock', { key: ['id'], indexes: INDEXES });
  if (layout === 'split') {
    const { routing } = synod.store;
    const cut = new Layout('stock').keyAt(RECORDS);
    const child = await orderSplit(asOperator(), routing.shardOf(cut), placeOfKey(cut));
    while (routing.map.spanOf(child.shard) === undefined) await sleep(10);
  }
  return synod.collection('stock');
}

/** Returns a test of the stock that ends with a check of its index. */
export function onLayout(
  layout: string,
  test: (stock: Collection, process: TestProcess) => Promise<void>,
): () => Promise<void> {
  return onCluster(async (process) => {
    const stock = await open(process, layout);
    await test(stock, process);
    const { problems } = await stock.check();
    if (problems.length > 0) throw new Error(problems.join('\n'));
  });
}
