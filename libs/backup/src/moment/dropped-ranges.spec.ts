import { readFileSync } from 'node:fs';
import path from 'node:path';
import { type Change, spanOfRoot, spanOwns } from '@synod/messages';
import { FollowedFolder } from '../testing/followed-folder';

/** Files of the folder that `aFolder` builds, in hex, as the first release with drops wrote them. */
const SAMPLE = path.join(__dirname, '../../testdata/dropped-2.json');
const [LOW, HIGH] = [spanOfRoot(0, 2), spanOfRoot(1, 2)];
const keyIn = (span: typeof LOW, prefix: string): string =>
  [...'0123456789'].map((digit) => prefix + digit).find((key) => spanOwns(span, Buffer.from(key))) as string;
const [low, high, newLow] = [keyIn(LOW, 'b/'), keyIn(HIGH, 'b/'), keyIn(LOW, 'b/new')];

function dropOf(ts: number, start: string, end: string, span: typeof LOW): Change {
  const [key, version] = [Buffer.from(start), BigInt(ts)];
  return { key, value: undefined, version, dropped: { start: key, end: Buffer.from(end), span, upTo: version - 1n } };
}

async function aFolder(): Promise<FollowedFolder> {
  const place = new FollowedFolder();
  await place.full(10, { a: '0', [low]: '0', [high]: '0', b0: '0' });
  await place.segment(10, 20, { 15: { [newLow]: '1' } });
  // The write at 30 stands for a row that the drop has spared.
  await place.segment(20, 30, { 30: { [high]: 'spared' } }, [
    dropOf(25, 'b/', 'b0', LOW),
    dropOf(30, 'b/', 'b0', HIGH),
  ]);
  await place.segment(30, 50, { 35: { [low]: 'again' } }, [dropOf(45, 'a', 'c', LOW), dropOf(45, 'a', 'c', HIGH)]);
  return place;
}

const MOMENTS = {
  24: { a: '0', [low]: '0', [newLow]: '1', [high]: '0', b0: '0' },
  25: { a: '0', [high]: '0', b0: '0' },
  30: { a: '0', [high]: 'spared', b0: '0' },
  44: { a: '0', [low]: 'again', [high]: 'spared', b0: '0' },
  45: {},
};

it.each([undefined, 50])(
  'a drop deletes the earlier rows of its range and span, with %s bytes in memory',
  async (bucketBytes) => {
    const place = await aFolder();
    for (const [ts, rows] of Object.entries(MOMENTS)) expect(await place.at(Number(ts), { bucketBytes })).toEqual(rows);
  },
);

it('only a segment with a drop has format 2', async () => {
  const place = await aFolder();
  expect(place.names('changes-').map((name) => place.files.get(name)?.[0])).toEqual([1, 2, 2]);
});

it('a frozen folder with drops has every moment', async () => {
  const place = new FollowedFolder();
  for (const [name, hex] of Object.entries(JSON.parse(readFileSync(SAMPLE, 'utf8')) as Record<string, string>))
    place.files.set(name, Buffer.from(hex, 'hex'));
  for (const [ts, rows] of Object.entries(MOMENTS)) expect(await place.at(Number(ts))).toEqual(rows);
});
