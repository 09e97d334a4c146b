import { readFileSync } from 'node:fs';
import path from 'node:path';
import { gunzipSync } from 'node:zlib';
import type { Entry } from '@synod/runtime';
import { LmdbRows } from '../lmdb/lmdb-rows';
import type { KeyOrder } from '../lmdb/tree-reader';

/** Returns a file that LMDB has written. The library's README describes each. */
export function frozenFile(name: 'no-rows' | 'sizes' | 'deep' | 'churned'): Buffer {
  return gunzipSync(readFileSync(path.join(__dirname, `../../testdata/${name}.mdb.gz`)));
}

/** Returns all rows of the LMDB store in a folder. */
export async function rowsIn(folder: string, order: KeyOrder = 'ascending'): Promise<Entry[]> {
  return [...(await LmdbRows.open(folder, order))];
}
