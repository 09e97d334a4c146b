import { placeOfKey } from '@synod/messages';
import { orderSplit } from '@synod/metadata';
import { Layout, RECORDS } from '@synod/records';
import { onCluster, type TestProcess } from '@synod/simulator';

const DECLARATION = { key: ['id'], indexes: { byGroup: ['group'], byName: { fields: ['name'], unique: true } } };
const COUNT = 30;
const ROUND_TRIP_MS = 20;
const layout = new Layout('things');
const placeOf = (id: number): string => layout.recordPlace(['id'], { id });

async function splitAt({ synod, asOperator, sleep }: TestProcess, place: string): Promise<void> {
  const { routing } = synod.store;
  const cut = layout.keyAt(place);
  const child = await orderSplit(asOperator(), routing.shardOf(cut), placeOfKey(cut));
  while (routing.map.spanOf(child.shard) === undefined) await sleep(10);
}

async function splitThings(process: TestProcess) {
  const things = await process.synod.collection('things', DECLARATION);
  await things.insertMany(
    Array.from({ length: COUNT }, (_, id) => ({ id, name: `n${id}`, group: id % 2, rank: id % 10 })),
  );
  for (const place of [RECORDS, placeOf(10), placeOf(20)]) await splitAt(process, place);
  return things;
}

it(
  'a look-up asks the oracle only for a while after it has met a newer record',
  onCluster(
    async (process) => {
      const things = await splitThings(process);
      const lookUp = async () => {
        process.requests.length = 0;
        const found = await things.findOne({ name: 'n10' });
        return [found?.['rank'], ...process.requests.filter((kind) => kind === 'query' || kind === 'timestamps')];
      };
      expect(await lookUp()).toEqual([0, 'query']);
      await (await process.other.collection('things')).update({ id: 10 }, { rank: 7 });
      expect(await lookUp()).toEqual([7, 'query', 'timestamps', 'query']);
      for (let count = 0; count < 16; count++) expect(await lookUp()).toEqual([7, 'timestamps', 'query']);
      expect(await lookUp()).toEqual([7, 'query']);
    },
    { storage: 3 },
  ),
);

it.each([7, 8])('queries stay right across a split and a crash, in store version %i', (version) =>
  onCluster(
    async (process) => {
      const things = await splitThings(process);
      const check = async (): Promise<void> => {
        const sum = things.find({}, { index: 'byGroup' }).aggregate({ sum: ['rank'] });
        const page = things.find({ group: 1, rank: 3 }, { select: ['id'] }).toArray();
        expect(await Promise.all([sum, page])).toEqual([
          [{ group: {}, count: COUNT, sum: { rank: 135 } }],
          [{ id: 3 }, { id: 13 }, { id: 23 }],
        ]);
      };
      let hasSplit = false;
      const split = splitAt(process, placeOf(15)).then(() => (hasSplit = true));
      while (!hasSplit) await check();
      await split;
      const checked = check();
      // The steps have begun, and wait for their records.
      await process.sleep(1.75 * ROUND_TRIP_MS);
      process.cluster.storage[1]?.kill('process');
      await checked;
      await check();
    },
    { storage: 3, initialStoreVersion: version, roundTripUs: 1_000 * ROUND_TRIP_MS },
  )(),
);
