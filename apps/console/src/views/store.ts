import { Namespace, type Row, serviceDefinition } from '@synod/messages';
import { LOGICAL_BITS } from '@synod/metadata';
import { rangeOf } from '@synod/routing';
import { successor } from '@synod/runtime';
import type { Client } from '@synod/sdk';
import { readableText } from '@synod/service-kit';
import type { StoreClient } from '@synod/store-client';
import { type Listing, PAGE_ROWS, type RequestOf, type ResultOf, type StoreRow } from '../api';
import { bytesOf, draftOf, shownKey, shownValue, valueOfDraft } from '../byte-text';
import type { Observer } from '../cluster/observer';
import { indentedJson } from '../json-text';
import { askEachNode } from './each-node';

const STORAGE = serviceDefinition('synod.storage.v1.Storage');

/** Maximum number of bytes shown per value: `listed` for a value in a list, and `chosen` for the value that the user has selected. */
export const SHOWN_BYTES = { listed: 120, chosen: 16_384 };
const HOT_KEYS_MAX = 10;

/** Returns a reader of the keys of the client's namespace. */
export function keysOf({ store, namespace: { keys } }: Client): Pick<StoreClient, 'firstPage'> {
  return {
    async firstPage(range, options) {
      const page = await store.firstPage(keys.range(range), { ...options, hidden: keys.hidden });
      return { ...page, rows: page.rows.map((row) => ({ ...row, key: keys.remove(row.key) })) };
    },
  };
}

export async function listRows(synod: Client, { prefix, from }: Listing): Promise<ResultOf<'rows'>> {
  synod.namespace.keys.checkPrefix(bytesOf(prefix), 'the prefix');
  const range = { prefix: bytesOf(prefix), ...(from !== '' && { after: bytesOf(from) }) };
  const { rows, more, readTs } = await keysOf(synod).firstPage(rangeOf(range), {
    limit: PAGE_ROWS,
  });
  const last = rows.at(-1);
  return {
    rows: rows.map((row) => shownRow(synod, row, readTs, SHOWN_BYTES.listed)),
    next: more && last !== undefined ? readableText(last.key) : undefined,
  };
}

/** Reads one value. Uses a scan instead of a get, so that the console's page refreshes do not make the key show up as a hot key. */
export async function readRow(synod: Client, text: string): Promise<ResultOf<'row'>> {
  const key = bytesOf(text);
  synod.namespace.keys.checkKey(key, 'the key');
  const { rows, readTs } = await keysOf(synod).firstPage(rangeOf({ start: key, end: successor(key) }), { limit: 1 });
  const [row] = rows;
  if (row === undefined) return {};
  const shown = shownRow(synod, row, readTs, SHOWN_BYTES.chosen);
  const whole = !shown.value.cut && { json: indentedJson(row.value), draft: draftOf(row.value) };
  return { row: { ...shown, version: String(row.version), ...whole } };
}

export function saveRow(synod: Client, request: RequestOf<'saveRow'>): Promise<ResultOf<'saveRow'>> {
  const [key, value] = [bytesOf(request.key), valueOfDraft(request)];
  return synod.transaction(async (tx) => {
    const entry = await tx.getEntry(key);
    if (entry === undefined) return { done: false };
    // An earlier save may have lost only its answer.
    if (entry.version !== BigInt(request.version)) return { done: Buffer.from(value).equals(Buffer.from(entry.value)) };
    tx.put(key, value, { expiresAt: entry.expiresAt });
    return { done: true };
  });
}

export async function addRow(synod: Client, { key, text }: RequestOf<'addRow'>): Promise<ResultOf<'addRow'>> {
  const [name, value] = [bytesOf(key), valueOfDraft({ text, escaped: false })];
  return synod.transaction(async (tx) => {
    if ((await tx.getEntry(name)) !== undefined) return { done: false };
    tx.put(name, value);
    return { done: true };
  });
}

export async function deleteRow(synod: Client, request: RequestOf<'deleteRow'>): Promise<ResultOf<'deleteRow'>> {
  const [key, version] = [bytesOf(request.key), BigInt(request.version)];
  // oxlint-disable-next-line no-thenable
  const { succeeded } = await synod.execute({ conditions: [{ key, version }], then: [{ delete: key }] });
  return { done: succeeded };
}

function shownRow(synod: Client, { key, value, version, deadline }: Row, now: bigint, bytesMax: number): StoreRow {
  const msOf = (ts: bigint): number => Number(ts >> LOGICAL_BITS);
  return {
    key: shownKey(key),
    value: shownValue(value, bytesMax),
    shard: synod.store.routing.shardOf(synod.namespace.keys.add(key)),
    writtenMs: msOf(version),
    expiry: deadline === undefined ? undefined : { atMs: msOf(deadline), leftMs: Math.max(0, msOf(deadline - now)) },
  };
}

/** Returns the hot keys of one namespace, and the transactions in doubt of all. */
export async function readActivity(observer: Observer, { name, keys }: Namespace): Promise<ResultOf<'activity'>> {
  const { answers, missing } = await askEachNode(observer, 'storage-shard', STORAGE.Activity);
  const isOwn = (key: Buffer): boolean => Namespace.ofKey(key).name === name && !keys.hides(key);
  return {
    hotKeys: answers
      .flatMap(({ node, answer }) => answer.hotKeys.map((hot) => ({ ...hot, node })))
      .filter(({ key }) => isOwn(key))
      .sort((a, b) => b.readsPerSecond + b.writesPerSecond - a.readsPerSecond - a.writesPerSecond)
      .slice(0, HOT_KEYS_MAX)
      .map((hot) => ({ ...hot, key: shownKey(keys.remove(hot.key)) })),
    inDoubt: answers
      .flatMap(({ answer }) => answer.inDoubt.map((doubt) => ({ ...doubt, ageMs: Number(doubt.ageMs) })))
      .sort((a, b) => b.ageMs - a.ageMs)
      .slice(0, PAGE_ROWS),
    inDoubtCount: answers.reduce((sum, { answer }) => sum + answer.inDoubtCount, 0),
    missing,
  };
}
