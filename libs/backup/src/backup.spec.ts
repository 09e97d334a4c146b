import { collectionPrefix, encodeDependents } from '@synod/messages';
import { LOGICAL_BITS } from '@synod/metadata';
import type { StoreClient } from '@synod/store-client';
import { MemoryCluster } from '@synod/store-client/testing';
import { readManifest, writeManifest } from './manifest';
import { PartWriter, readRows } from './part';
import type { OnProgress } from './progress';
import { restoreBackup } from './restore';
import { MARKER_KEY, RestoreMarker } from './restore-marker';
import { saveBackup, saveRows } from './save';
import { FaultyFolder } from './testing/faulty-folder';
import { MemoryFolder } from './testing/memory-folder';

const pairs = (count: number): Record<string, string> =>
  Object.fromEntries(Array.from({ length: count }, (_, index) => [`key/${index}`, 'v'.repeat(index % 5)]));

function storeOf(shardCount: number) {
  const cluster = new MemoryCluster(shardCount);
  const client = cluster.client();
  const { time } = cluster;
  return {
    cluster,
    client,
    put: (values: Record<string, string>) =>
      time.until(Promise.all(Object.entries(values).map(([key, value]) => client.kv.put(key, value)))),
    save: async (folder = new MemoryFolder(), onProgress: OnProgress = () => undefined) => {
      await time.until(saveBackup(client, folder, { partBytes: 1, onProgress }));
      return folder;
    },
    restore: (folder: MemoryFolder, onProgress?: OnProgress) =>
      time.until(restoreBackup(client, folder, { onProgress })),
    contents: async () => {
      const { rows } = await time.until(client.kv.scan({ limit: 10_000 }));
      return Object.fromEntries(rows.map(({ key, value }) => [key.toString(), value.toString()]));
    },
  };
}

async function backupOf(values: Record<string, string>, shardCount = 4): Promise<MemoryFolder> {
  const source = storeOf(shardCount);
  await source.put(values);
  return source.save();
}

/** Returns a store in which the restore of `folder` has stopped halfway. */
async function halfRestored(folder: MemoryFolder) {
  const target = storeOf(2);
  const stop: OnProgress = ({ phase, fraction }) => {
    if (phase === 'restoring' && fraction >= 0.5) throw new Error('stopped');
  };
  await expect(target.restore(folder, stop)).rejects.toThrow('stopped');
  return target;
}

/** Answers a client's inserts of rows without sending them, and records their times to live. */
function spyOnInserts({ direct }: StoreClient, inserted?: () => void): { readonly ttlsMs: (number | undefined)[] } {
  const ttlsMs: (number | undefined)[] = [];
  const mutate = direct.mutate.bind(direct);
  jest.spyOn(direct, 'mutate').mockImplementation(async (mutation) => {
    if (mutation.key.toString() === MARKER_KEY) return mutate(mutation);
    ttlsMs.push(mutation.ttlMs);
    inserted?.();
    return { outcome: 'written', number: 0, ts: 0n };
  });
  return { ttlsMs };
}

/**
 * Runs a restore that dies while an update of its marker is on the way.
 * @param picks chooses the update by its new value
 * @returns the function that lets the update arrive
 */
async function dieDuringUpdate(cluster: MemoryCluster, folder: MemoryFolder, picks: (value?: string) => boolean) {
  const client = cluster.client();
  const mutate = client.direct.mutate.bind(client.direct);
  let deliver = (): Promise<unknown> => Promise.reject(new Error('no update was picked'));
  jest.spyOn(client.direct, 'mutate').mockImplementation((mutation) => {
    const isUpdate = mutation.kind === 'compare-and-set' && mutation.key.toString() === MARKER_KEY;
    if (!isUpdate || !picks(mutation.value?.toString())) return mutate(mutation);
    deliver = () => mutate(mutation);
    return Promise.reject(new Error('died'));
  });
  await expect(cluster.time.until(restoreBackup(client, folder))).rejects.toThrow('died');
  return deliver;
}

describe('saving', () => {
  it('ignores the writes during the backup', async () => {
    const [source, target] = [storeOf(16), storeOf(1)];
    await source.put(pairs(40));
    const overwrite = (): void => {
      for (const { state } of source.cluster.shards)
        for (const key of state.keys()) state.write(key, source.cluster.nextTs(), undefined);
    };
    await target.restore(await source.save(undefined, overwrite));
    expect(await source.contents()).toEqual({});
    expect(await target.contents()).toEqual(pairs(40));
  });

  it('writes no manifest after a failed read', async () => {
    const [source, folder] = [storeOf(8), new MemoryFolder()];
    await source.put(pairs(40));
    await expect(source.save(folder, () => source.client.router.close())).rejects.toMatchObject({
      kind: 'unavailable',
    });
    await expect(storeOf(1).restore(folder)).rejects.toThrow('the backup was cut short');
  });

  it('refuses a folder that is not empty, and a partly restored store', async () => {
    const folder = await backupOf(pairs(40));
    await expect(storeOf(1).save(folder)).rejects.toMatchObject({ kind: 'already-exists' });
    await expect((await halfRestored(folder)).save()).rejects.toThrow('only partly restored');
  });
});

describe('a restore', () => {
  it.each([
    [0, 2, 2],
    [1_001, 1, 8],
    [40, 8, 1],
  ])('copies %i keys from %i to %i shards', async (count, from, to) => {
    const target = storeOf(to);
    expect(await target.restore(await backupOf(pairs(count), from))).toMatchObject({ written: count });
    expect(await target.contents()).toEqual(pairs(count));
  });

  it.each<[string, string, (text: string) => string | undefined]>([
    ['000003.rows', 'is missing', () => undefined],
    ['000003.rows', 'has 9 bytes', (text) => text.slice(0, 9)],
    ['000003.rows', 'has a wrong checksum', (text) => text.replace('key', 'kez')],
    ['manifest.json', 'is malformed', (text) => text.slice(0, -9)],
    ['manifest.json', 'has a wrong checksum', (text) => text.replace(/\{\s*"file"[^}]*\},/, '')],
    ['manifest.json', 'has format 4', (text) => text.replace('"format": 3', '"format": 4')],
  ])('writes nothing if %s %s', async (name, reason, damage) => {
    const [folder, target] = [await backupOf(pairs(40)), storeOf(2)];
    const text = damage(folder.contentsOf(name).toString('latin1'));
    if (text === undefined) folder.files.delete(name);
    else folder.files.set(name, Buffer.from(text, 'latin1'));
    const filesOf = () => Array.from(folder.files.keys(), (file) => [file, folder.contentsOf(file).toString('hex')]);
    const before = filesOf();
    await expect(target.restore(folder)).rejects.toThrow(reason);
    expect(await target.contents()).toEqual({});
    expect(filesOf()).toEqual(before);
  });

  it('leaves a store with keys unchanged', async () => {
    const target = storeOf(2);
    await target.put({ own: '1' });
    await expect(target.restore(await backupOf(pairs(4)))).rejects.toThrow('the store is not empty');
    expect(await target.contents()).toEqual({ own: '1' });
  });

  it('continues after an interruption, but only with the same backup', async () => {
    const folder = await backupOf(pairs(40));
    const target = await halfRestored(folder);
    await expect(target.restore(await backupOf(pairs(4)))).rejects.toThrow('another backup is unfinished');
    const { earlier, written } = await target.restore(folder);
    expect(earlier).toBeGreaterThan(0);
    expect(earlier + written).toBe(40);
    expect(await target.contents()).toEqual(pairs(40));
  });

  it('keeps and counts the values that other clients have written meanwhile', async () => {
    const folder = await backupOf(pairs(40));
    const target = await halfRestored(folder);
    const restored = await target.contents();
    const [changed = '', same = ''] = Object.keys(pairs(40)).filter((key) => !(key in restored));
    await target.put({ [changed]: 'newer', [same]: pairs(40)[same] ?? '' });
    expect(await target.restore(folder)).toMatchObject({ conflicting: 1 });
    expect(await target.contents()).toEqual({ ...pairs(40), [changed]: 'newer' });
  });

  it('yields to a concurrent restore', async () => {
    const [folder, { cluster, client, contents }] = [await backupOf(pairs(40)), storeOf(2)];
    const both = await cluster.time.until(
      Promise.allSettled([restoreBackup(client, folder), restoreBackup(client, folder)]),
    );
    expect(both).toMatchObject([{ status: 'fulfilled' }, { reason: { kind: 'conflict' } }]);
    expect(await contents()).toEqual(pairs(40));
  });

  it.each<[string, (value?: string) => boolean]>([
    ['first', (value) => value?.endsWith('part 0') === true],
    ['third', (value) => value?.endsWith('part 2') === true],
    ['last', (value) => value === undefined],
  ])('finishes if the %s update of an interrupted restore arrives after it has read the marker', async (_, picks) => {
    const [folder, { cluster, client, restore, contents }] = [await backupOf(pairs(40)), storeOf(2)];
    const deliver = await dieDuringUpdate(cluster, folder, picks);
    const get = client.direct.get.bind(client.direct);
    jest.spyOn(client.direct, 'get').mockImplementationOnce(async (key) => {
      const found = await get(key);
      expect(await deliver()).toMatchObject({ outcome: 'written' });
      return found;
    });
    const { earlier, written } = await restore(folder);
    expect(earlier + written).toBe(40);
    expect(await contents()).toEqual(pairs(40));
  });

  it('takes over despite a late update of an interrupted restore that read the same moment from other files', async () => {
    const [manifest, { cluster, client }] = [await readManifest(await backupOf(pairs(4))), storeOf(2)];
    const markerOf = (digest: string) => new RestoreMarker(client, manifest, { timestamp: 9n, digest });
    const [interrupted, next] = [markerOf('a'), markerOf('b')];
    await cluster.time.until(interrupted.claim());
    await cluster.time.until(interrupted.advance(9));
    expect(await cluster.time.until(next.claim())).toBe(0);
    await cluster.time.until(interrupted.advance(10));
    await cluster.time.until(next.advance(1));
    expect(await cluster.time.until(markerOf('b').claim())).toBe(1);
  });

  it('stops after one part if another restore has finished meanwhile', async () => {
    const folder = await backupOf(pairs(40));
    const { cluster, client, restore, contents } = await halfRestored(folder);
    const get = client.direct.get.bind(client.direct);
    jest.spyOn(client.direct, 'get').mockImplementationOnce(async (key) => {
      const found = await get(key);
      await restoreBackup(cluster.client(), folder);
      return found;
    });
    const onProgress = jest.fn();
    await expect(restore(folder, onProgress)).rejects.toMatchObject({ kind: 'conflict' });
    expect(onProgress.mock.calls.filter(([{ phase }]) => phase === 'restoring')).toHaveLength(1);
    expect(await contents()).toEqual(pairs(40));
  });

  it('subtracts the time that the earlier rows of a part have taken from a time to live', async () => {
    const [folder, { cluster, client, restore }] = [new MemoryFolder(), storeOf(1)];
    const writer = new PartWriter(folder, 1);
    const row = { key: Buffer.of(1), value: Buffer.of(), deadline: undefined };
    await writer.add([...Array<typeof row>(5_000).fill(row), { ...row, deadline: 6_000n << LOGICAL_BITS }]);
    await writeManifest(folder, { clusterId: 'old', timestamp: 1n, parts: writer.parts });
    const insert = spyOnInserts(client, () => {
      cluster.nextTs(1 << Number(LOGICAL_BITS)); // Each insert takes 1 ms.
    });
    await restore(folder);
    expect(insert.ttlsMs.at(-1)).toBe(1_000);
  });

  it.each([
    { clockMs: 250, ttlsMs: [50] },
    { clockMs: 0, ttlsMs: [100, 200] },
  ])('keeps the deadlines of a backup from 100 ms if the new clock shows $clockMs ms', async ({ clockMs, ttlsMs }) => {
    const [folder, target] = [new MemoryFolder(), storeOf(1)];
    const writer = new PartWriter(folder, 1);
    await writer.add(
      [200n, 300n].map((ms) => ({ key: Buffer.from(`${ms}`), value: Buffer.of(), deadline: ms << LOGICAL_BITS })),
    );
    await writeManifest(folder, { clusterId: 'old', timestamp: 100n << LOGICAL_BITS, parts: writer.parts });
    target.cluster.nextTs(clockMs << Number(LOGICAL_BITS));
    const insert = spyOnInserts(target.client);
    expect(await target.restore(folder)).toMatchObject({ expired: 2 - ttlsMs.length });
    expect(insert.ttlsMs).toEqual(ttlsMs);
  });
});

describe('saving rows without a cluster', () => {
  const origin = { clusterId: 'c1', timestamp: 7n, fromFolders: { missingShards: [3] } };

  async function* pagesOf(...keys: string[]): AsyncGenerator<{ key: Buffer; value: Buffer }[]> {
    for (const key of keys) yield [{ key: Buffer.from(key), value: Buffer.from('v') }];
  }

  it('the rows make an ordinary backup, which remembers the missing shards', async () => {
    const [folder, target] = [new MemoryFolder(), storeOf(2)];
    await saveRows(folder, origin, pagesOf('a', 'b'));
    expect(await readManifest(folder)).toMatchObject(origin);
    await target.restore(folder);
    expect(await target.contents()).toEqual({ a: 'v', b: 'v' });
  });

  it('the rows of a partly restored store are refused', async () => {
    const folder = new MemoryFolder();
    await expect(saveRows(folder, origin, pagesOf('a', MARKER_KEY))).rejects.toThrow('only partly restored');
    expect(await folder.list({})).toEqual([]);
  });

  it('a restore does not continue with other rows of the same timestamp', async () => {
    const [first, second, target] = [new MemoryFolder(), new MemoryFolder(), storeOf(2)];
    await saveRows(first, origin, pagesOf('a'));
    await saveRows(second, origin, pagesOf('b'));
    const stop: OnProgress = ({ phase }) => {
      if (phase === 'restoring') throw new Error('stopped');
    };
    await expect(target.restore(first, stop)).rejects.toThrow('stopped');
    await expect(target.restore(second)).rejects.toThrow('the restore of another backup is unfinished');
  });
});

describe('a backup with collections', () => {
  const definition = collectionPrefix('c');
  const [record, entry] = ['a', 'z'].map((name) => Buffer.concat([definition, Buffer.from(name)])) as [Buffer, Buffer];
  const rows = [
    { key: record, value: encodeDependents([entry]), deadline: 1n },
    { key: definition, value: Buffer.from('definition') },
    { key: entry, value: record },
  ];
  async function saved(): Promise<MemoryFolder> {
    const folder = new MemoryFolder();
    const writer = new PartWriter(folder, 1);
    for (const row of rows) await writer.add([row]);
    await writeManifest(folder, { clusterId: 'c1', timestamp: 1n, parts: writer.parts });
    return folder;
  }

  it('restores an expired row after its dependents, also after an interruption', async () => {
    const [folder, target] = [await saved(), storeOf(2)];
    const stop: OnProgress = ({ phase, fraction }) => {
      if (phase === 'restoring' && fraction > 0.5) throw new Error('stopped');
    };
    await expect(target.restore(folder, stop)).rejects.toThrow('stopped');
    expect(await target.restore(folder)).toEqual({ earlier: 1, written: 1, expired: 1, conflicting: 0 });
    const found = await target.cluster.time.until(target.client.kv.scan({ prefix: definition }));
    expect(found.rows.toSorted((a, b) => Number(a.version - b.version)).map(({ key }) => key)).toEqual([
      definition,
      entry,
      record,
    ]);
    await expect(target.restore(folder)).rejects.toThrow('not empty');
  });

  async function savedInOnePart(count: number): Promise<MemoryFolder> {
    const names = ['c', 'd'].map(collectionPrefix);
    const keys = Array.from({ length: count }, (_, at) => Buffer.concat([names[at % 2]!, Buffer.from(`r${at}`)]));
    const folder = new MemoryFolder();
    const writer = new PartWriter(folder, 1);
    await writer.add([...keys, ...names].map((key) => ({ key, value: Buffer.from('saved') })));
    await writeManifest(folder, { clusterId: 'c1', timestamp: 1n, parts: writer.parts });
    return folder;
  }

  it('writes rows in any order as batches, and needs a transaction only for each definition', async () => {
    const target = storeOf(1);
    const [send, run] = [jest.spyOn(target.client.writes, 'send'), jest.spyOn(target.client.transactions, 'run')];
    expect(await target.restore(await savedInOnePart(40))).toMatchObject({ written: 42, conflicting: 0 });
    expect([send.mock.calls.length, run.mock.calls.length]).toEqual([2, 2]);
  });

  it('keeps a row that another client has written, and restores the rest of its batch', async () => {
    const [folder, { cluster, client, restore }] = [await savedInOnePart(4), storeOf(1)];
    const key = Buffer.concat([definition, Buffer.from('r0')]);
    const send = client.writes.send.bind(client.writes);
    jest.spyOn(client.writes, 'send').mockImplementationOnce(async (plan, call) => {
      await client.transactions.run(async (tx) => {
        await tx.get(definition);
        tx.write({ key, value: Buffer.from('newer') });
      });
      return send(plan, call);
    });
    expect(await restore(folder)).toMatchObject({ written: 5, conflicting: 1 });
    const { rows: found } = await cluster.time.until(client.kv.scan({ prefix: definition }));
    expect(found.map(({ value }) => String(value))).toEqual(['saved', 'newer', 'saved']);
  });
});

it('a part keeps its rows while later parts are collected and written', async () => {
  const folder = new FaultyFolder(new MemoryFolder());
  const writer = new PartWriter(folder, 100);
  const slow = Promise.withResolvers<false>();
  folder.before = (operation, name) => operation === 'write' && name === '000001.rows' && slow.promise;
  const rows = [60, 60, 120, 10, 500, 120, 5].map((size, at) => ({
    key: Buffer.from([at]),
    value: Buffer.alloc(size, at),
    deadline: undefined,
  }));
  await writer.add(rows.slice(0, 2));
  const delayed = writer.add(rows.slice(2, 3));
  for (const row of rows.slice(3)) await writer.add([row]);
  await writer.flush();
  slow.resolve(false);
  await delayed;
  expect((await Array.fromAsync(readRows(folder, writer.parts))).flat()).toEqual(rows);
});
