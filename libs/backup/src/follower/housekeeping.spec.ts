import { fullPrefix, SLICE_NAMES } from '../catalog/names';
import { SPAN_MAX } from '../catalog/segment';
import { verifyFollowed } from '../catalog/verify';
import { FollowedFolder, HARMS } from '../testing/followed-folder';
import { mergeSegments } from './merge';
import { oldestNeeded, prune, removeUnfinishedFulls } from './prune';
import { Removals } from './removals';

describe('merging', () => {
  const moments = Array.from({ length: 21 }, (_, index) => 5 * index);
  const expected = moments.map((ts) => ({ last: String(ts - (ts % 10)) }));

  async function aFolder(step = 10) {
    const place = new FollowedFolder();
    await Promise.all([place.full(0, { last: '0' }), place.segments(0, 10 * step, step)]);
    const merge = (beforeTs = 10 * step, catalog = place.catalog()) =>
      mergeSegments(
        { catalog, removals: new Removals(place.folder), clusterId: 'one', mergeCount: 2 },
        0n,
        BigInt(beforeTs),
      );
    return { place, merge, stores: () => Promise.all(moments.map((ts) => place.at(ts))) };
  }

  it('keeps every moment, also if it stops at any operation and runs again', async () => {
    for (let allowed = 0; allowed <= 22; allowed++) {
      const { place, merge, stores } = await aFolder();
      place.folder.before = () => place.folder.log.length > allowed && 'EIO';
      await Promise.allSettled([merge()]);
      place.folder.before = undefined;
      expect(await stores()).toEqual(expected);
      await merge();
      expect([await stores(), place.names('changes').length]).toEqual([expected, 2]);
    }
  });

  it('removes nothing if the merged segment arrives damaged', async () => {
    const { place, merge, stores } = await aFolder();
    const write = place.folder.write.bind(place.folder);
    place.folder.write = (name) => write(name, Buffer.from('garbled'));
    await expect(merge()).rejects.toThrow('wrong checksum');
    expect(await stores()).toEqual(expected);
  });

  it('does not overwrite a merged segment that is the only copy', async () => {
    const { place, merge } = await aFolder();
    await merge();
    await place.segments(40, 90, 10);
    await merge();
    expect([place.folder.namesOf('write').length, place.names('changes').length]).toEqual([1, 2]);
  });

  it('has more to do after an hour with more segments than one slice', async () => {
    const { place, merge } = await aFolder();
    await place.segments(100, SLICE_NAMES + 200, 1);
    expect(await merge(SLICE_NAMES + 200)).toEqual({ nextTs: 0n, hasMore: true });
  });

  it('never hides a bad segment inside a merged one', async () => {
    for (const harm of HARMS) {
      const { place, merge } = await aFolder();
      const catalog = place.catalog();
      place.harm(place.names('changes')[4]!, harm);
      await merge(100, catalog);
      await merge(100, catalog);
      expect([await place.at(40), await place.at(50)]).toEqual([{ last: '40' }, 'refused']);
      expect(place.names('changes').length).toBeLessThanOrEqual(4);
    }
  });

  it('by two followers at once keeps every moment', async () => {
    const { merge, stores } = await aFolder();
    await Promise.allSettled([merge(70), merge(100)]);
    expect(await stores()).toEqual(expected);
  });

  it('makes no segment longer than an hour', async () => {
    const { place, merge } = await aFolder(Number(SPAN_MAX / 4n));
    expect(await merge()).toEqual({ nextTs: 2n * SPAN_MAX, hasMore: false });
    expect(place.names('changes')).toHaveLength(4);
  });

  it('removes the temporary files of the past, but not the one being written', async () => {
    const { place, merge } = await aFolder();
    const temporary = [await place.segment(90, 95), await place.segment(100, 110)].map((name) => `${name}.tmp`);
    for (const name of temporary) place.files.set(name, Buffer.alloc(0));
    await merge();
    expect(place.names('.tmp')).toEqual(temporary.slice(1));
  });

  it.each(['restore', 'verification'])('does not disturb a %s that has listed the small segments', async (reader) => {
    const [{ place }, merged] = [await aFolder(), await aFolder()];
    await merged.merge();
    place.folder.before = (operation, name) => {
      if (operation !== 'read' || !name.endsWith('50')) return false;
      place.files.clear();
      for (const file of merged.place.files) place.files.set(...file);
      return false;
    };
    const catalog = place.catalog();
    const result = reader === 'restore' ? await place.at() : (await verifyFollowed(catalog)).windows;
    expect(result).toEqual(reader === 'restore' ? { last: '100' } : [{ fromTs: 0n, throughTs: 100n }]);
    expect(catalog.damage.size).toBe(0);
    expect(place.folder.namesOf('read')).toContain(merged.place.names('changes')[0]);
  });
});

describe('pruning', () => {
  async function aFolder() {
    const place = new FollowedFolder();
    await Promise.all([place.full(10, { a: '1' }), place.full(25, { a: '1' }), place.full(45, { a: '2' })]);
    await Promise.all([place.segment(10, 20), place.segment(20, 40, { 30: { a: '2' } }), place.segment(40, 50)]);
    const removals = new Removals(place.folder);
    const keepSince = async (ts: bigint) =>
      prune(place.catalog(), removals, (await oldestNeeded(place.catalog(), ts))!);
    return { place, removals, keepSince };
  }

  it('keeps every moment since its limit and the files of others, and removes the rest', async () => {
    const { place, removals, keepSince } = await aFolder();
    const others = ['changes-0.txt', 'full-0.txt', 'notes.txt'];
    for (const file of [`${fullPrefix(48n)}000000.rows`, ...others]) place.files.set(file, Buffer.alloc(0));
    await removeUnfinishedFulls(place.catalog(), removals);
    await keepSince(28n);
    expect([await place.windows(), await place.at(28), await place.at(50)]).toEqual([
      ['25-50'],
      { a: '1' },
      { a: '2' },
    ]);
    expect([place.names('.txt'), place.files.size]).toEqual([others, 2 * 3 + 2 + others.length]);
  });

  it('keeps the last intact full backup, however old it is', async () => {
    for (const harm of HARMS) {
      const { place, keepSince } = await aFolder();
      place.harm(place.names('.rows')[2]!, harm);
      await keepSince(1_000n);
      expect([await place.at(), await place.at(15)]).toEqual([{ a: '2' }, 'refused']);
    }
  });

  it('goes on after a file that cannot be removed', async () => {
    const { place, removals, keepSince } = await aFolder();
    const stuck = place.names('manifest')[0];
    place.folder.before = (operation, name) => operation === 'remove' && name === stuck && 'EPERM';
    await keepSince(1_000n);
    expect(place.files.size).toBe(3 + 1 + 1);
    expect(() => removals.finish()).toThrow('EPERM');
  });
});
