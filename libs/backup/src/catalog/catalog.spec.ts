import { FollowedFolder } from '../testing/followed-folder';
import { ticksOf } from './names';
import { verifyFollowed } from './verify';
import { recentCoverage } from './windows';

const HOUR = Number(ticksOf(3_600_000));
const DAY = 24 * HOUR;

/** Returns a folder with a full backup for each day, and a segment for each half hour. */
async function aged(days: number) {
  const place = new FollowedFolder();
  for (let day = 0; day < days; day++) await place.full(day * DAY, { last: String(day * DAY) });
  await place.segments(0, days * DAY, HOUR / 2);
  place.now = days * DAY;
  return place;
}

describe('an old folder', () => {
  let young: FollowedFolder, old: FollowedFolder;
  beforeAll(async () => {
    [young, old] = [await aged(2), await aged(420)];
  });
  beforeEach(() => {
    old.folder.listedCount = old.folder.log.length = 0;
    old.now = 420 * DAY;
  });

  it('costs a restore as many requests and names as a young one', async () => {
    expect([await young.at(), await old.at()]).toEqual([{ last: String(2 * DAY) }, { last: String(420 * DAY) }]);
    expect([old.folder.log.length, old.folder.listedCount]).toEqual([
      young.folder.log.length,
      young.folder.listedCount,
    ]);
  });

  it('gives an early moment without listing the later ones', async () => {
    expect(await old.at(100 * DAY + HOUR)).toEqual({ last: String(100 * DAY + HOUR) });
    expect(old.folder.listedCount).toBeLessThan(20);
  });

  it.each([0, 5_000])('gives its latest moment if the clock shows day %i', async (day) => {
    old.now = day * DAY;
    expect(await old.at()).toEqual({ last: String(420 * DAY) });
  });

  it('shows its latest window and its age from one manifest, and on request all windows', async () => {
    expect(await recentCoverage(old.catalog())).toEqual({
      windows: [{ fromTs: BigInt(419 * DAY), throughTs: BigInt(420 * DAY) }],
      endsInGap: false,
      uncheckedFromTs: 0n,
    });
    expect(old.folder.namesOf('read')).toHaveLength(1);
    expect(await old.windows()).toEqual([`0-${420 * DAY}`]);
  });
});

it('a segment of release 0.3.0 that spans days is found', async () => {
  const place = new FollowedFolder();
  await Promise.all([place.segment(DAY, 9 * DAY, { [9 * DAY]: { a: '1' } }), place.full(8 * DAY)]);
  expect(await place.at()).toEqual({ a: '1' });
});

it.each([
  ['000000.rows', 'missing'],
  ['000000.rows', 'cut'],
  ['coordination.snapshot', 'missing'],
  ['manifest.json', 'unreadable'],
] as const)('a full backup whose %s is %s begins no window', async (file, harm) => {
  const place = new FollowedFolder();
  await place.segments(0, 40, 10);
  place.harm((await place.full(10, { a: '1' })) + file, harm);
  expect(await place.windows()).toEqual([]);
  await place.full(25);
  expect(await place.windows()).toEqual(['25-40']);
});

it('an empty segment is a gap', async () => {
  const place = new FollowedFolder();
  await Promise.all([place.full(0), place.segments(0, 40, 10)]);
  place.files.set(place.names('changes')[1]!, Buffer.alloc(0));
  expect(await recentCoverage(place.catalog())).toEqual({ windows: [{ fromTs: 0n, throughTs: 10n }], endsInGap: true });
});

it('a listing that misses a merge shows no gap', async () => {
  const place = new FollowedFolder();
  await Promise.all([place.full(0), place.segments(0, 40, 10)]);
  const list = place.folder.list.bind(place.folder);
  let missCount = 1;
  place.folder.list = async (range) => (await list(range)).toSpliced(1, range.prefix === 'changes-' ? missCount-- : 0);
  expect(await place.at()).toEqual({ last: '40' });
  missCount = 1;
  expect(await place.windows()).toEqual(['0-40']);
});

it('verifying names every bad file, and the moments that remain', async () => {
  const place = new FollowedFolder();
  await Promise.all([place.full(0, { a: '1' }), place.full(10), place.segments(0, 40, 10)]);
  const [catalog, bad] = [place.catalog(), [place.names('.rows')[0]!, place.names('changes')[2]!]];
  for (const file of bad) place.harm(file, 'damaged');
  expect(await verifyFollowed(catalog)).toEqual({ windows: [{ fromTs: 10n, throughTs: 20n }], endsInGap: true });
  expect([...catalog.damage.values()].map(({ file }) => file)).toEqual(bad);
});
