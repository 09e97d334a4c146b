import { rangeOf } from '@synod/routing';
import type { StoreClient } from '@synod/store-client';
import { OWN_PREFIXES } from '../api';
import { bytesOf } from '../byte-text';

type Reader = Pick<StoreClient, 'firstPage'>;

/** Returns a reader that skips the store's own rows, unless the listed prefix lies among them. Each kind of them costs one more read. */
export function withoutOwnRows(reader: Reader, listed: string): Reader {
  const prefixes = Object.values(OWN_PREFIXES).map(bytesOf);
  const ownPrefixOf = (key: Buffer): Buffer | undefined =>
    prefixes.find((prefix) => prefix.equals(key.subarray(0, prefix.length)));
  if (ownPrefixOf(bytesOf(listed)) !== undefined) return reader;
  const firstPage: Reader['firstPage'] = async (range, options) => {
    const page = await reader.firstPage(range, options);
    const rows = page.rows.filter(({ key }) => ownPrefixOf(key) === undefined);
    const last = page.rows.at(-1);
    const prefix = page.more && last !== undefined ? ownPrefixOf(last.key) : undefined;
    if (prefix === undefined) return { ...page, rows };
    const rest = await firstPage(
      { ...range, start: rangeOf({ prefix }).end },
      { ...options, limit: options.limit - rows.length },
    );
    return { ...rest, rows: [...rows, ...rest.rows] };
  };
  return { firstPage };
}
