import { placeOfKey } from '@synod/messages';
import { orderSplit } from '@synod/metadata';
import { Layout } from '@synod/records';
import type { Draws } from '@synod/simulation';
import type { TestProcess } from '@synod/simulator';

/** Cuts a collection at some of its rows, in the indexes and among the records. */
export async function splitAtRandom(
  { synod, asOperator, sleep }: TestProcess,
  collection: string,
  draws: Draws,
): Promise<void> {
  const { routing } = synod.store;
  const rows = (await synod.stored.kv.entries({ prefix: new Layout(collection).prefix }).toArray()).slice(1);
  for (const at of new Set([1, 2, 3, 4].map(() => draws.below(rows.length)))) {
    const cut = Buffer.from(rows[at]?.keyBytes ?? []);
    const child = await orderSplit(asOperator(), routing.shardOf(cut), placeOfKey(cut));
    while (routing.map.spanOf(child.shard) === undefined) await sleep(10);
  }
}
