import { MemoryCluster } from '@synod/store-client/testing';
import { verifyFollowed } from '../catalog/verify';
import { Scratch } from '../scratch';
import { FollowedFolder, HARMS, type Writes } from '../testing/followed-folder';
import { MemoryDisk } from '../testing/memory-disk';
import { restoreMoment } from './moment';

it('a moment has the commits up to its timestamp, each whole', async () => {
  const place = new FollowedFolder();
  await place.full(10, { a: '1', b: '1' });
  await place.segment(5, 20, { 8: { a: 'older than the full backup' }, 15: { a: '2', b: undefined } });
  await place.segment(20, 30, { 30: { b: '' } });
  expect(await Promise.all([9, 10, 14, 15, 30, 31].map((ts) => place.at(ts)))).toEqual([
    'refused',
    { a: '1', b: '1' },
    { a: '1', b: '1' },
    { a: '2' },
    { a: '2', b: '' },
    'refused',
  ]);
});

it('a missing segment is a gap until the next full backup', async () => {
  const place = new FollowedFolder();
  await Promise.all([
    place.full(10),
    place.segment(10, 20),
    place.segment(30, 50, { 35: { a: '1' } }),
    place.full(40, { a: '1' }),
  ]);
  expect(await place.windows()).toEqual(['10-20', '40-50']);
  expect([await place.at(21), await place.at(39), await place.at(45)]).toEqual(['refused', 'refused', { a: '1' }]);
});

it('the overlapping segments of two followers apply each change once', async () => {
  const place = new FollowedFolder();
  await Promise.all([
    place.full(10),
    place.segment(10, 30, { 15: { a: '1' }, 25: { a: '2' } }),
    place.segment(10, 20, { 15: { a: '1' } }),
  ]);
  await place.segment(12, 40, { 15: { a: '1' }, 25: { a: '2' }, 35: { b: '1' } });
  expect(await place.at(40)).toEqual({ a: '2', b: '1' });
});

it.each([undefined, 20_000])('random changes give the rows of a map, with %s bytes in memory', async (bucketBytes) => {
  const place = new FollowedFolder();
  let seed = 7;
  const below = (bound: number): number => (seed = (seed * 48_271) % 0x7fff_ffff) % bound;
  const model: Writes = Object.fromEntries(Array.from({ length: 200 }, (_, index) => [`key/${index}`, 'first']));
  await place.full(0, model);
  for (let ts = 0; ts < 1_000; ts += 100) {
    const commits: Record<number, Writes> = {};
    for (let version = ts + 1; version <= ts + 100; version++) {
      commits[version] = { [`key/${below(300)}`]: below(3) === 0 ? undefined : `v${version}` };
      if (version <= 950) Object.assign(model, commits[version]);
    }
    await place.segment(ts, ts + 100, commits);
  }
  expect(await place.at(950, { bucketBytes })).toEqual(model);
  const some = Object.fromEntries(Object.entries(model).filter(([key]) => key.endsWith('7')));
  expect(await place.at(950, { bucketBytes, only: (key) => key.toString().endsWith('7') })).toEqual(some);
});

it.each([
  ['a flipped bit', (bytes: Buffer) => bytes.fill(1, 20, 21), 'has a wrong checksum'],
  ['an end that is cut off', (bytes: Buffer) => bytes.subarray(0, 10), 'has a wrong checksum'],
  ['the contents of another segment', (_: Buffer, other: Buffer) => other, 'has the contents of'],
])('a segment with %s is refused, and earlier moments stay', async (_, change, message) => {
  const place = new FollowedFolder();
  await place.full(10, { a: '1' });
  const [first, second] = [await place.segment(10, 20), await place.segment(20, 30, { 25: { a: '2' } })];
  place.files.set(second, change(place.files.get(second)!, place.files.get(first)!));
  const catalog = place.catalog();
  await verifyFollowed(catalog);
  expect(catalog.damage.get(second)?.message).toContain(message);
  expect([await place.at(25), await place.at()]).toEqual(['refused', 'refused']);
  expect(await place.at(20)).toEqual({ a: '1' });
});

/** Returns a folder with full backups at 0, 25 and 45, and segments of length 10 up to 60. */
async function withThreeFulls() {
  const place = new FollowedFolder();
  for (const ts of [0, 25, 45]) await place.full(ts, storeAt(ts), 1);
  await place.segments(0, 60, 10);
  return place;
}

const storeAt = (ts: number) => ({ kept: 'old', last: String(ts - (ts % 10)) });

it.each(HARMS)('any one file that is %s costs only the moments that need it', async (harm) => {
  for (const file of (await withThreeFulls()).names()) {
    const place = await withThreeFulls();
    place.harm(file, harm);
    const begin = Number(file.split('-')[1]);
    for (let ts = 0; ts <= 60; ts += 5) {
      const fullTs = [45, 25, 0].find((each) => each <= ts)!;
      const isNeeded = file.startsWith('full')
        ? begin === 0 && fullTs === 0
        : begin < ts && fullTs < Math.min(ts, begin + 10);
      expect([file, ts, await place.at(ts)]).toEqual([file, ts, isNeeded ? 'refused' : storeAt(ts)]);
    }
  }
});

it.each(['manifest', '.rows'])('a damaged %s after a gap does not make an earlier moment the latest', async (part) => {
  const place = new FollowedFolder();
  await Promise.all([place.full(10, { a: 'old' }), place.segment(10, 20), place.full(50, { a: 'new' })]);
  place.harm(place.names(part)[1]!, 'damaged');
  expect([await place.at(), await place.at(20)]).toEqual(['refused', { a: 'old' }]);
});

it('a segment of another cluster is refused', async () => {
  const [place, other] = [await withThreeFulls(), new FollowedFolder('other')];
  const name = await other.segment(50, 60);
  place.files.set(name, other.files.get(name)!);
  expect(await place.at(60)).toBe('refused');
});

it('a restore reads ahead, and reads each file once', async () => {
  const place = new FollowedFolder();
  await Promise.all([place.full(0, storeAt(0), 1), place.segments(0, 2_000, 10)]);
  let [waiting, mostWaiting] = [0, 0];
  place.folder.before = async () => {
    mostWaiting = Math.max(mostWaiting, ++waiting);
    await new Promise((resolve) => void setImmediate(resolve));
    waiting--;
    return false as const;
  };
  expect(await place.at()).toEqual(storeAt(2_000));
  expect([place.folder.namesOf('read').toSorted(), mostWaiting]).toEqual([place.names(), 64]);
});

it('a restore without room for copies reads the parts again', async () => {
  const [place, disk] = [await withThreeFulls(), new MemoryDisk()];
  expect([await place.at(60, { scratch: new Scratch(disk, 0) }), disk.files.size]).toEqual([storeAt(60), 0]);
});

it.each([undefined, 1_000])(
  'changes larger than a temporary file keep their order, with %s bytes for keys',
  async (bucketBytes) => {
    const [place, model] = [new FollowedFolder(), {} as Writes];
    await place.full(0);
    for (let ts = 1; ts <= 100; ts++) {
      const writes = { [`key/${ts % 37}`]: String(ts).padEnd(250_000) };
      Object.assign(model, writes);
      await place.segment(ts - 1, ts, { [ts]: writes });
    }
    expect(await place.at(100, { bucketBytes })).toEqual(model);
  },
);

it('an interrupted restore continues from another full backup, but not to another moment', async () => {
  const [place, cluster] = [await withThreeFulls(), new MemoryCluster(2)];
  const client = cluster.client();
  const restore = async (ts: number, restoreRest?: () => Promise<void>) =>
    cluster.time.until(restoreMoment(client, { ...(await place.open(ts))!, restoreRest }));
  await expect(restore(60, () => Promise.reject(new Error('stopped')))).rejects.toThrow('stopped');
  place.harm(place.names('.rows').at(-1)!, 'damaged');
  await expect(restore(6)).rejects.toThrow('another backup is unfinished');
  expect(await restore(60)).toMatchObject({ earlier: 0, written: 2, conflicting: 0 });
});
