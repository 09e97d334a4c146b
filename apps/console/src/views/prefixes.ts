import { rangeOf } from '@synod/routing';
import { prefixEnd, successor } from '@synod/runtime';
import { readableText } from '@synod/service-kit';
import type { Level, Listing, ResultOf } from '../api';
import { bytesOf } from '../byte-text';

/** Bytes that end a level of a key. */
const SEPARATORS = Buffer.from('/:');
const PREFIXES_MAX = 12;
/** Bounds on the work of one call. Every scan asks all shards. */
const SCANS_MAX = 16;
const KEYS_PER_SCAN = 100;

/** Part of the store's client that reads keys in order. */
export interface KeyReader {
  firstPage(
    range: { readonly start: Buffer; readonly end: Buffer },
    options: { readonly limit: number; readonly keysOnly: boolean },
  ): Promise<{ readonly rows: readonly { readonly key: Buffer }[]; readonly more: boolean }>;
}

/** Lists the prefixes one level below a prefix. Skips the keys of each prefix that it finds, so their number does not matter. */
export async function listPrefixes(store: KeyReader, listing: Listing): Promise<ResultOf<'prefixes'>> {
  const prefix = bytesOf(listing.prefix);
  const { end } = rangeOf({ prefix });
  const rows: Level[] = [];
  const result = (next?: Buffer) => ({ above: levelsOf(prefix), rows, next: next && readableText(next) });
  let start = bytesOf(listing.from);
  if (start.compare(prefix) < 0) start = prefix;
  for (let scans = 0; end.length === 0 || start.compare(end) < 0; scans++) {
    if (scans === SCANS_MAX) return result(start);
    const page = await store.firstPage({ start, end }, { limit: KEYS_PER_SCAN, keysOnly: true });
    for (const { key } of page.rows) {
      if (key.compare(start) < 0) continue;
      const length = levelEnd(key, prefix.length);
      if (length === undefined) {
        start = successor(key);
        continue;
      }
      if (rows.length === PREFIXES_MAX) return result(start);
      rows.push(levelOf(key, prefix.length, length));
      // The prefix ends with a separator, so a next prefix exists.
      start = prefixEnd(key.subarray(0, length)) ?? start;
    }
    if (!page.more) break;
  }
  return result();
}

/** Splits a prefix into its levels. The last level may lack a separator. */
function levelsOf(prefix: Buffer): Level[] {
  const levels: Level[] = [];
  for (let from = 0; from < prefix.length;) {
    const to = levelEnd(prefix, from) ?? prefix.length;
    levels.push(levelOf(prefix, from, to));
    from = to;
  }
  return levels;
}

/** Returns the offset after the first separator at or after `from`; undefined if there is none. */
function levelEnd(key: Buffer, from: number): number | undefined {
  const at = key.subarray(from).findIndex((byte) => SEPARATORS.includes(byte));
  return at < 0 ? undefined : from + at + 1;
}

function levelOf(key: Buffer, from: number, to: number): Level {
  return { prefix: readableText(key.subarray(0, to)), name: readableText(key.subarray(from, to)) };
}
