import { readFileSync } from 'node:fs';
import path from 'node:path';
import { FollowedFolder } from '../testing/followed-folder';

/** Files of a folder whose merge has stopped before it removed all small segments, in hex. Release 0.4.0 wrote them. */
const SAMPLE = path.join(__dirname, '../../testdata/merged-1.json');

it('a frozen folder with a merged segment has every moment', async () => {
  const place = new FollowedFolder();
  for (const [name, hex] of Object.entries(JSON.parse(readFileSync(SAMPLE, 'utf8')) as Record<string, string>))
    place.files.set(name, Buffer.from(hex, 'hex'));
  expect(await place.windows()).toEqual(['0-50']);
  expect(await Promise.all([5, 10, 20, 30, 40, 50].map((ts) => place.at(ts)))).toEqual([
    { a: '0' },
    { a: '1', b: '1' },
    { b: '1' },
    { a: '', b: '1' },
    { a: '', b: '4' },
    { a: '5', b: '4' },
  ]);
});
