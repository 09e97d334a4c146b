import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { PRIVATE_FILE, PRIVATE_FOLDER, SynodError } from '@synod/runtime';
import type { OutputOrder, SplitOrder } from '../attempt/orders';
import type { RowPage, StorePort } from '../attempt/store-port';

/** Names and contents of files, or keys and values of the store. */
export type Documents = readonly (readonly [string, Buffer])[];

/** Placeholder split that covers all rows of a local store. */
export const ALL_ROWS: SplitOrder = { kind: 'store', readTs: 0n, ranges: [], bytes: 0 };

/** Placeholder output for results that go to a local store. */
export const INTO_STORE: OutputOrder = { kind: 'store', prefix: new Uint8Array() };

/** Writes documents into a folder, and returns the split that covers all of them. */
export function writeFiles(folder: string, documents: Documents): SplitOrder & { kind: 'files' } {
  const ranges = documents.map(([name, bytes]) => {
    const file = path.join(folder, name);
    if (!file.startsWith(folder + path.sep))
      throw new SynodError('invalid-argument', `${name} is not a name below a folder`);
    mkdirSync(path.dirname(file), PRIVATE_FOLDER);
    writeFileSync(file, bytes, PRIVATE_FILE);
    return { document: Buffer.from(name), start: 0, end: bytes.length };
  });
  return { kind: 'files', folder: Buffer.from(folder + path.sep), ranges: ranges.filter(({ end }) => end > 0) };
}

export async function* pagesOf(documents: Documents): AsyncGenerator<RowPage> {
  for (const [name, value] of documents) {
    const key = Buffer.from(name);
    yield { bytes: Buffer.concat([key, value]), bounds: [0, key.length, key.length, key.length + value.length] };
  }
}

/** Returns the lookups of a store that holds the given rows. */
export function lookupsIn(documents: Documents): Pick<StorePort, 'read' | 'scan'> {
  const rows = documents.map(([key, value]) => ({ key: Buffer.from(key), value })).sort((a, b) => a.key.compare(b.key));
  const values = new Map(rows.map(({ key, value }) => [key.toString('latin1'), value]));
  return {
    read: async (keys) => keys.map((key) => values.get(key.toString('latin1'))),
    scan: async (prefix) => ({
      rows: rows.filter(({ key }) => prefix.equals(key.subarray(0, prefix.length))),
      more: false,
    }),
  };
}
