import { randomBytes } from 'node:crypto';
import { globSync, statSync } from 'node:fs';
import path from 'node:path';
import { eventually } from '@synod/harness';
import { connect, type Synod } from '@synod/sdk';
import { Place } from './test-cluster';

const MIB = 2 ** 20;
const [BATCHES, BATCH_ROWS] = [40, 200];

let place: Place;
beforeAll(async () => {
  place = await Place.find();
  await place.start(['--single', '--shards=4']);
  expect(await place.synod(['settings', '--retention', '2s'])).toMatchObject({ code: 0 });
});
afterAll(() => place.remove());

/** Returns the size of the table files. The log is cut on a schedule of its own. */
function tableBytes(): number {
  const files = globSync('**/*.table', { cwd: place.data });
  return files.reduce(
    (sum, file) => sum + (statSync(path.join(place.data, file), { throwIfNoEntry: false })?.size ?? 0),
    0,
  );
}

/** Writes 8,000 values that compress to about 8 KB each. */
async function fill(put: (id: number, text: string) => Promise<unknown>): Promise<void> {
  for (let first = 0; first < BATCHES * BATCH_ROWS; first += BATCH_ROWS)
    await Promise.all(
      Array.from({ length: BATCH_ROWS }, (_, at) => put(first + at, randomBytes(8_000).toString('base64'))),
    );
  await eventually('the data in table files', () => tableBytes() > 40 * MIB);
}

const spaceReturns = (): Promise<unknown> => eventually('the free space', () => tableBytes() < 10 * MIB);

it('the space of a dropped collection returns, while its name is in use again', async () => {
  await using synod: Synod = await connect({ endpoints: [place.endpoint] });
  const declaration = { key: ['id'], indexes: { byLevel: ['level'] } };
  const logs = await synod.collection('logs', declaration);
  await fill((id, text) => logs.put({ id, level: id % 5, text }));
  await logs.drop();
  const again = await synod.collection('logs', declaration);
  await again.put({ id: 7, level: 1 });
  await spaceReturns();
  expect(await again.find({}, { index: 'byLevel' }).toArray()).toEqual([{ id: 7, level: 1 }]);
});

it('the space of a dropped namespace returns, while its name is in use again', async () => {
  await using staging = await connect({ endpoints: [place.endpoint], namespace: 'staging' });
  await fill((id, text) => staging.kv.put(`log/${id}`, text));
  const { output } = await place.synod(['namespace', 'drop', 'staging', '--yes']);
  expect(output).toContain('0 collections, all keys, 0 coordination keys');
  await staging.kv.put('log/7', 'again');
  await spaceReturns();
  expect(await staging.kv.entries('').toArray()).toMatchObject([{ key: 'log/7', value: 'again' }]);
});
