import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { readRange, silentLog } from '@synod/runtime';
import { NodeStorage } from '../disk/node-storage';
import { keptSamples, sha256, unpack } from '../../testing/kept-samples';

let root = '';

beforeEach(() => {
  root = mkdtempSync(path.join(tmpdir(), 'synod-kept-'));
});
afterEach(() => rmSync(root, { recursive: true }));

async function storedRows(nodeId: string) {
  const storage = await NodeStorage.open({ folder: path.join(root, nodeId), nodeId, reserveBytes: 0, log: silentLog });
  try {
    const store = await storage.openStore((corruption) => Promise.reject(corruption));
    const rows = await readRange(store, { start: Buffer.alloc(0), end: Buffer.of(0xff) });
    const missed = rows.filter(({ key, value }) => store.get(key)?.equals(value) !== true);
    const lines = rows.map(({ key, value }) => `${key.toString('hex')} ${value.toString('hex')}`);
    await store.close();
    expect(missed).toEqual([]);
    return { nodeId, count: lines.length, sha256: sha256(lines.join('\n')) };
  } finally {
    await storage.data.release();
  }
}

it.each(keptSamples().filter(({ stores }) => stores.length > 0))(
  'the stores of $name have every row that their own engine read, at the first start and at the second',
  async ({ name, stores }) => {
    unpack(name, root);
    for (const expected of [...stores, ...stores]) expect(await storedRows(expected.nodeId)).toEqual(expected);
  },
);
