import { bySpan, outlineShards, readStoreState, type ShardOutline } from '@synod/metadata';
import { spanText } from '@synod/records';
import { systemClock } from '@synod/runtime';
import { type Client, locate, type NodeClient } from '@synod/sdk';
import { definitionsAt } from '@synod/store-client';
import { pageOf, type RequestOf, type ResultOf, type ShardOrder, type Sought } from '../api';
import { bytesOf, shownValue } from '../byte-text';

const RANKS: Record<ShardOrder, (shard: ShardOutline) => number> = {
  // Among a thousand shards, nobody would find a split at its place.
  span: ({ splitsFrom }) => Number(splitsFrom !== undefined),
  size: ({ report }) => report.bytes,
  load: ({ report }) => report.load ?? 0,
};

export async function listShards(synod: Client, { order, skip }: RequestOf<'shards'>): Promise<ResultOf<'shards'>> {
  const rank = RANKS[order];
  const all = outlineShards(await readStoreState(synod.etcd)).sort((a, b) => rank(b) - rank(a) || bySpan(a, b));
  const page = pageOf(all, skip);
  const spans = page.rows.map(({ span }) => span);
  const definitions = await definitionsAt(synod.store, spans, systemClock);
  const rows = page.rows.map(({ shard, span, slots, splitsFrom, report: { leader, bytes, load } }) => {
    const { text } = shownValue(Buffer.from(spanText(span, definitions)), Infinity);
    return { shard, span: text, hashed: slots !== undefined, leader, bytes, load, splitsFrom };
  });
  return { ...page, rows };
}

export function locateSought(
  synod: Client,
  nodes: NodeClient,
  { kind, name, scope }: Sought,
): Promise<ResultOf<'locate'>> {
  switch (kind) {
    case 'key':
      return locate(synod, nodes, { rawKey: bytesOf(name) });
    case 'record':
      return locate(synod, nodes, { record: { collection: scope, key: name } });
    case 'queue':
      return locate(synod, nodes, { queue: name, ...(scope !== '' && { group: scope }) });
  }
}
