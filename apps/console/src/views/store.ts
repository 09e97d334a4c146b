import type { Client } from '@synod/client';
import { serviceDefinition } from '@synod/messages';
import { LOGICAL_BITS } from '@synod/metadata';
import { rangeOf } from '@synod/routing';
import { successor } from '@synod/runtime';
import { readableText } from '@synod/service-kit';
import { type Listing, PAGE_ROWS, type ResultOf } from '../api';
import { bytesOf, shownKey, shownValue } from '../byte-text';
import type { Observer } from '../cluster/observer';
import { askEachNode } from './each-node';

const STORAGE = serviceDefinition('synod.storage.v1.Storage');

/** Maximum number of bytes shown per value: `listed` for a value in a list, and `chosen` for the value that the user has selected. */
const SHOWN_BYTES = { listed: 120, chosen: 16_384 };
const HOT_KEYS_MAX = 10;

export async function listRows(synod: Client, { prefix, from }: Listing): Promise<ResultOf<'rows'>> {
  const range = { prefix: bytesOf(prefix), ...(from !== '' && { after: bytesOf(from) }) };
  const { rows, more } = await synod.store.firstPage(rangeOf(range), { limit: PAGE_ROWS });
  const last = rows.at(-1);
  return {
    rows: rows.map(({ key, value, version }) => ({
      key: shownKey(key),
      value: shownValue(value, SHOWN_BYTES.listed),
      shard: synod.store.routing.shardOf(key),
      writtenMs: Number(version >> LOGICAL_BITS),
    })),
    next: more && last !== undefined ? readableText(last.key) : undefined,
  };
}

/** Reads one value. Uses a scan instead of a get, so that the console's page refreshes do not make the key show up as a hot key. */
export async function readRow(synod: Client, text: string): Promise<ResultOf<'row'>> {
  const key = bytesOf(text);
  const [row] = (await synod.store.firstPage(rangeOf({ start: key, end: successor(key) }), { limit: 1 })).rows;
  return row === undefined ? {} : { value: shownValue(row.value, SHOWN_BYTES.chosen) };
}

export async function readActivity(observer: Observer): Promise<ResultOf<'activity'>> {
  const { answers, missing } = await askEachNode(observer, 'storage-shard', STORAGE.Activity);
  return {
    hotKeys: answers
      .flatMap(({ node, answer }) => answer.hotKeys.map((hot) => ({ ...hot, node })))
      .sort((a, b) => b.readsPerSecond + b.writesPerSecond - a.readsPerSecond - a.writesPerSecond)
      .slice(0, HOT_KEYS_MAX)
      .map((hot) => ({ ...hot, key: shownKey(hot.key) })),
    inDoubt: answers
      .flatMap(({ answer }) => answer.inDoubt.map((doubt) => ({ ...doubt, ageMs: Number(doubt.ageMs) })))
      .sort((a, b) => b.ageMs - a.ageMs)
      .slice(0, PAGE_ROWS),
    inDoubtCount: answers.reduce((sum, { answer }) => sum + answer.inDoubtCount, 0),
    missing,
  };
}
