import { LOGICAL_BITS } from '@synod/metadata';
import { MemoryCluster } from '@synod/routing/testing';
import { withPrefix } from '../files';
import { writeManifest } from '../manifest';
import { PartWriter } from '../part';
import { MemoryFolder } from '../testing/memory-folder';
import { Catalog, fullPrefix } from './catalog';
import { followBackup } from './follower';
import { openMoment } from './moment-rows';
import { prune } from './prune';
import { restoreMoment } from './restore';
import { encodeChanges, fileOf, writeSegment } from './segment';
import { verifyFollowed } from './verify';

type Writes = Record<string, string | undefined>;

/** Builds a followed folder by hand. */
function aFolder(clusterId = 'one') {
  const folder = new MemoryFolder();
  const full = async (ts: number, values: Writes = {}) => {
    const into = withPrefix(folder, fullPrefix(BigInt(ts)));
    const writer = new PartWriter(into, 1_000);
    for (const [key, value = ''] of Object.entries(values))
      await writer.add([{ key: Buffer.from(key), value: Buffer.from(value) }]);
    await writer.flush();
    await writeManifest(into, { clusterId, timestamp: BigInt(ts), parts: writer.parts });
  };
  const segment = async (after: number, through: number, commits: Record<number, Writes> = {}) => {
    const changes = Object.entries(commits).flatMap(([ts, writes]) =>
      Object.entries(writes).map(([key, value]) => ({
        key: Buffer.from(key),
        value: value === undefined ? undefined : Buffer.from(value),
        version: BigInt(ts),
      })),
    );
    const span = { afterTs: BigInt(after), throughTs: BigInt(through) };
    await writeSegment(folder, clusterId, span, [encodeChanges(changes)]);
    return fileOf(span);
  };
  const at = async (ts: number, bucketBytes?: number) => {
    const moment = (await Catalog.read(folder)).moment(BigInt(ts));
    if (moment === undefined) return 'refused';
    const [scratch, rows] = [new MemoryFolder(), [] as [string, string][]];
    for await (const page of (await openMoment(folder, moment, { scratch, bucketBytes }))())
      for (const { key, value } of page.rows) rows.push([key.toString(), value.toString()]);
    expect([scratch.files.size, new Map(rows).size]).toEqual([0, rows.length]);
    return Object.fromEntries(rows);
  };
  const windows = async () =>
    (await Catalog.read(folder)).windows().map(({ fromTs, throughTs }) => `${fromTs}-${throughTs}`);
  return { folder, full, segment, at, windows };
}

it('a moment has the commits up to its timestamp, each whole', async () => {
  const { full, segment, at } = aFolder();
  await full(10, { a: '1', b: '1' });
  await segment(5, 20, { 8: { a: 'older than the full backup' }, 15: { a: '2', b: undefined } });
  await segment(20, 30, { 30: { b: '' } });
  expect(await Promise.all([9, 10, 14, 15, 30, 31].map((ts) => at(ts)))).toEqual([
    'refused',
    { a: '1', b: '1' },
    { a: '1', b: '1' },
    { a: '2' },
    { a: '2', b: '' },
    'refused',
  ]);
});

it('a missing segment is a gap until the next full backup', async () => {
  const { full, segment, at, windows } = aFolder();
  await Promise.all([full(10), segment(10, 20), segment(30, 50, { 35: { a: '1' } }), full(40, { a: '1' })]);
  expect(await windows()).toEqual(['10-20', '40-50']);
  expect([await at(21), await at(39), await at(45)]).toEqual(['refused', 'refused', { a: '1' }]);
});

it('the overlapping segments of two followers apply each change once', async () => {
  const { full, segment, at } = aFolder();
  await Promise.all([
    full(10),
    segment(10, 30, { 15: { a: '1' }, 25: { a: '2' } }),
    segment(10, 20, { 15: { a: '1' } }),
  ]);
  await segment(12, 40, { 15: { a: '1' }, 25: { a: '2' }, 35: { b: '1' } });
  expect(await at(40)).toEqual({ a: '2', b: '1' });
});

it.each([undefined, 20_000])('random changes give the rows of a map, with %s bytes in memory', async (bucketBytes) => {
  const { full, segment, at } = aFolder();
  let seed = 7;
  const below = (bound: number): number => (seed = (seed * 48_271) % 0x7fff_ffff) % bound;
  const model: Writes = Object.fromEntries(Array.from({ length: 200 }, (_, index) => [`key/${index}`, 'first']));
  await full(0, model);
  for (let ts = 0; ts < 1_000; ts += 100) {
    const commits: Record<number, Writes> = {};
    for (let version = ts + 1; version <= ts + 100; version++) {
      commits[version] = { [`key/${below(300)}`]: below(3) === 0 ? undefined : `v${version}` };
      if (version <= 950) Object.assign(model, commits[version]);
    }
    await segment(ts, ts + 100, commits);
  }
  expect(await at(950, bucketBytes)).toEqual(model);
});

it.each([
  ['a flipped bit', (bytes: Buffer) => bytes.fill(1, 20, 21), 'has a wrong checksum'],
  ['an end that is cut off', (bytes: Buffer) => bytes.subarray(0, 10), 'has a wrong checksum'],
  ['the contents of another segment', (_: Buffer, other: Buffer) => other, 'has the contents of'],
])('a segment with %s is refused, and earlier moments stay', async (_, change, message) => {
  const { folder, full, segment, at } = aFolder();
  await full(10, { a: '1' });
  const [first, second] = [await segment(10, 20), await segment(20, 30, { 25: { a: '2' } })];
  folder.files.set(second, change(folder.contentsOf(second), folder.contentsOf(first)));
  await expect(at(25)).rejects.toThrow(message);
  await expect(verifyFollowed(folder)).rejects.toMatchObject({ kind: 'corrupt' });
  expect(await at(20)).toEqual({ a: '1' });
});

it('an earlier full backup stands in for one whose manifest is damaged', async () => {
  const { folder, full, segment, at } = aFolder();
  await Promise.all([full(10), full(20, { a: '1' }), segment(10, 30, { 15: { a: '1' } })]);
  folder.files.set(`${fullPrefix(20n)}manifest.json`, Buffer.from('{'));
  expect(await at(25)).toEqual({ a: '1' });
  await expect(verifyFollowed(folder)).rejects.toThrow(fullPrefix(20n));
});

it('pruning keeps every moment since its limit, and removes the rest', async () => {
  const { folder, full, segment, at, windows } = aFolder();
  await Promise.all([full(10, { a: '1' }), full(25, { a: '1' }), full(45, { a: '2' })]);
  await Promise.all([segment(10, 20), segment(20, 40, { 30: { a: '2' } }), segment(40, 50)]);
  const unfinished = [`${fullPrefix(30n)}000000.rows`, `${fileOf({ afterTs: 40n, throughTs: 44n })}.tmp`];
  const inProgress = [`${fileOf({ afterTs: 50n, throughTs: 60n })}.tmp`, 'notes.txt'];
  for (const file of [...unfinished, ...inProgress]) folder.files.set(file, Buffer.alloc(0));
  await prune(folder, 28n);
  expect([await windows(), await at(28), await at(50)]).toEqual([['25-50'], { a: '1' }, { a: '2' }]);
  expect([...unfinished, ...inProgress].filter((file) => folder.files.has(file))).toEqual(inProgress);
  expect(folder.files.size).toBe(2 * 2 + 2 + inProgress.length);
});

describe('a follower', () => {
  function aStore() {
    const cluster = new MemoryCluster(4);
    cluster.finalizeUpgrade();
    const [client, { time }] = [cluster.client(), cluster];
    /** Follows a folder while `work` runs, until all its changes are saved. */
    const following = async (folder: MemoryFolder, work: () => Promise<unknown>) => {
      const stop = new AbortController();
      let [currentTs, wake] = [0n, (): void => undefined];
      const reach = async () => {
        const ts = await client.timestamps.next();
        while (currentTs < ts) await new Promise<void>((resolve) => (wake = resolve));
      };
      const ended = followBackup(client, cluster.ports('follower:1'), folder, {
        intervalMs: 100,
        fullEveryMs: 3_600_000,
        signal: stop.signal,
        report: (event) => {
          if (event.kind === 'current') currentTs = event.ts;
          wake();
        },
      });
      const worked = reach().then(work).then(reach);
      await time.until(Promise.all([ended, worked.then(() => stop.abort())]));
    };
    return { client, time, following };
  }

  it('continues where it has stopped, and a restore gives the moment before a deletion', async () => {
    const [source, target, folder] = [aStore(), aStore(), new MemoryFolder()];
    const { kv, timestamps } = source.client;
    await source.following(folder, () => kv.put('a', '1'));
    await source.time.until(kv.put('b', 'while nobody followed'));
    let beforeTs = 0n;
    await source.following(folder, async () => {
      beforeTs = await timestamps.next();
      await Promise.all([kv.delete('a'), kv.delete('b')]);
    });
    const catalog = await verifyFollowed(folder);
    expect([catalog.fulls.length, catalog.windows().length]).toEqual([1, 1]);
    const moment = catalog.moment(beforeTs)!;
    await target.time.until(restoreMoment(target.client, folder, moment, { scratch: new MemoryFolder() }));
    const { rows } = await target.time.until(target.client.kv.scan());
    expect(rows.map(({ value }) => value.toString())).toEqual(['1', 'while nobody followed']);
  });

  it('refuses a folder with other files, and that of another cluster', async () => {
    const [{ following }, foreign, other] = [aStore(), new MemoryFolder(), aFolder('other')];
    foreign.files.set('manifest.json', Buffer.alloc(0));
    await other.segment(0, 1 << Number(LOGICAL_BITS));
    await expect(following(foreign, async () => undefined)).rejects.toMatchObject({ kind: 'already-exists' });
    await expect(following(other.folder, async () => undefined)).rejects.toThrow('follows cluster other');
  });
});
