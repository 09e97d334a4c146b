import { placeOfKey } from '@synod/messages';
import { orderSplit } from '@synod/metadata';
import { Layout } from '@synod/records';
import type { Draws } from '@synod/simulation';
import type { TestProcess } from '@synod/simulator';

/** Splits a collection at up to two of its rows. */
export async function splitAtRandom(
  { synod, asOperator, sleep }: TestProcess,
  draws: Draws,
  name: string,
): Promise<void> {
  const { routing } = synod.store;
  const rows = (await synod.stored.kv.entries({ prefix: new Layout(name).prefix }).toArray()).slice(1);
  for (const at of new Set([1, 2].map(() => draws.below(rows.length)))) {
    const cut = Buffer.from(rows[at]?.keyBytes ?? []);
    const child = await orderSplit(asOperator(), routing.shardOf(cut), placeOfKey(cut));
    while (routing.map.spanOf(child.shard) === undefined) await sleep(10);
  }
}
